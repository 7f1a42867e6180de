// Drives the Swift client for test_clients.py, which describes the lines.

import Glibc
import SyncpayClient

func word(_ error: ClientError) -> String {
  switch error {
  case .rejected(let event): "rejected:\(event.code)"
  case .refused(_, let code, _): "refused:\(code)"
  case .inDoubt: "in_doubt"
  case .unavailable: "unavailable"
  case .invalidOptions: "invalid"
  }
}

func drive(_ client: LedgerClient) async {
  var events = client.events().makeAsyncIterator()
  while let words = readLine()?.split(separator: " ").map(String.init) {
    var answer: [String] = []
    do throws(ClientError) {
      switch words[0] {
      case "send":
        let payments = words.dropFirst().map { $0.split(separator: ",").map(String.init) }.map {
          LedgerOperation.payment(
            ExactAmount($0[2]), from: $0[1], to: "shop",
            reference: String(repeating: "x", count: Int($0[3]) ?? 0)
          ).with(id: $0[0])
        }
        for result in await client.send(payments) {
          switch result {
          case .success(let event): answer.append(event.isDuplicate ? "again" : "applied")
          case .failure(let error): answer.append(word(error))
          }
        }
      case "hurry":
        let paying = Task { await client.send([.payment(1, from: "ann", to: "shop")]) }
        Task {
          try await Task.sleep(for: .seconds(1))
          paying.cancel()
        }
        answer = [try await paying.value[0].get().code]
      case "movements":
        let found = try await client.movements(of: words[1], from: words[2], through: words[3])
        let last = found.movements.last?.date ?? ""
        answer = ["\(found.opening) \(found.movements.count) \(last) \(found.closing)"]
      case "account":
        answer =
          try await client.account(words[1]).map { [$0.currency, "\($0.sums.balance)"] } ?? ["none"]
      case "operation": answer = [try await client.operation(words[1])?.code ?? "none"]
      case "read", "follow":
        events = client.events(from: words[1], follows: words[0] == "follow").makeAsyncIterator()
      default:
        answer =
          try await events.next().map { [$0.transactionID, $0.type, $0.position ?? ""] } ?? ["end"]
      }
    } catch { answer = [word(error)] }
    print(answer.joined(separator: " "))
    fflush(nil)
  }
}

var options = LedgerClient.Options(nodes: Array(CommandLine.arguments[2...]))
options.timeout = .seconds(Double(CommandLine.arguments[1]) ?? 0)
try await LedgerClient.with(options) { await drive($0) }
