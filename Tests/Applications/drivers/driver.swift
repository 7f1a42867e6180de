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

func word(_ result: Result<LedgerEvent, ClientError>) -> String {
  switch result {
  case .success(let event): event.isDuplicate ? "again" : "applied"
  case .failure(let error): word(error)
  }
}

func operation(_ fields: [String]) -> LedgerOperation {
  guard fields[1] != "-" else {
    return .annotate(fields[2], metadata: [fields[0]: "x"]).with(id: fields[0])
  }
  let reference = String(repeating: "x", count: Int(fields[3]) ?? 0)
  return .payment(ExactAmount(fields[2]), from: fields[1], to: "shop", reference: reference)
    .with(id: fields[0])
}

func call(_ fields: [String], _ client: LedgerClient) async -> String {
  try? await Task.sleep(for: .milliseconds(Int(fields[4]) ?? 0))
  let sending = Task {
    do throws(ClientError) { return word(.success(try await client.send(operation(fields)))) } catch
    {
      return word(error)
    }
  }
  if let limit = Int(fields[5]), limit > 0 {
    Task {
      try await Task.sleep(for: .milliseconds(limit))
      sending.cancel()
    }
  }
  return await sending.value
}

func drive(_ client: LedgerClient) async {
  var events = client.events().makeAsyncIterator()
  while let words = readLine()?.split(separator: " ").map(String.init) {
    let items = words.dropFirst().map { $0.split(separator: ",").map(String.init) }
    var answer: [String] = []
    do throws(ClientError) {
      switch words[0] {
      case "send":
        answer = await client.send(items.map(operation)).map(word)
      case "together":
        let calls = items.map { fields in Task { await call(fields, client) } }
        for call in calls { answer.append(await call.value) }
      case "close":
        // Swift cannot count its tasks.
        await client.close()
        answer = ["0"]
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
let key = getenv("KEY").map { String(cString: $0) }
let given = getenv("OPTIONS").map { String(cString: $0).split(separator: " ") } ?? []
options.key = key
if given.contains("key-function") { options.makeKey = { key ?? "none" } }
if given.contains("on") || given.contains("off") { options.batching = given.contains("on") }
try await LedgerClient.with(options) { await drive($0) }
