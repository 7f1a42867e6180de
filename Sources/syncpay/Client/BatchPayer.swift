import CommandKit
import PlainText

/// A payment of a file.
struct FilePayment: Sendable {
  /// The line on which it begins, from 1.
  let line: Int
  /// The request, a JSON object in one line.
  let body: [UInt8]
  /// Its id, as the request has it.
  var id: [UInt8] = []
  /// Its outcome, if it need not be sent.
  var outcome: FileOutcome?
}

/// What became of a payment of a file.
enum FileOutcome: Sendable {
  /// It was made. `isRepeated`: it had been made before; nil if an earlier request of this command,
  /// whose answer was lost, may have made it.
  case made(isRepeated: Bool?)
  /// It was refused for good, before it reached the log.
  case refused(reason: String)
  /// It is in the log, and the ledger has not applied it.
  case rejected(reason: String)
  /// There was no definite answer in time. `mayBeMade`: whether a node may have recorded it.
  case undecided(reason: String, mayBeMade: Bool)
}

/// Sends many payments in one request, until each has a definite outcome or the time is up.
struct BatchPayer: Sendable {
  let client: NodeClient
  /// Invariant: not empty.
  let nodes: [NodeAddress]
  /// `total` is the time for each batch.
  let policy: RetryPolicy
  /// Whether the payments are operations.
  var sendsOperations = false
  private let silent = SilentNodes()

  init(client: NodeClient, nodes: [NodeAddress], policy: RetryPolicy) {
    (self.client, self.nodes, self.policy) = (client, nodes, policy)
  }

  /// A payment on its way.
  private struct Open {
    let payment: FilePayment
    /// What is known if there will be no definite answer.
    var reason = "no node answered"
    /// Nil until there is a definite answer.
    var outcome: FileOutcome?
    var isDone: Bool { outcome != nil }
    /// Whether a request may have made it whose answer is not known. Then only an answer that
    /// concerns its id is definite: other refusals say nothing about that request.
    var mayBeMade = false

    /// It was refused. `isDefinite`: the answer holds for earlier requests too.
    mutating func refuse(because reason: String, isDefinite: Bool = false) {
      outcome =
        isDefinite || !mayBeMade
        ? .refused(reason: reason) : .undecided(reason: reason, mayBeMade: true)
    }

    /// The outcome as far as it is known.
    var known: FileOutcome { outcome ?? .undecided(reason: reason, mayBeMade: mayBeMade) }
  }

  /// - Parameter first: position in `nodes` of the node that is tried first.
  /// - Returns: the outcome of each payment, and why the nodes refuse the request as a whole; nil
  ///   if they do not.
  func pay(
    _ payments: [FilePayment], startingAt first: Int
  ) async -> ([FileOutcome], refusal: CommandFailure?) {
    var all = payments.map { Open(payment: $0, outcome: $0.outcome) }
    // A node may accept fewer payments in a request than others.
    var countMax = max(payments.count, 1)
    var rounds = NodeRounds(nodes, startingAt: first, policy, silent: silent)
    while !all.allSatisfy(\.isDone), let attempt = await rounds.next() {
      let places = Array(all.indices.filter { !all[$0].isDone }.prefix(countMax))
      var body: [UInt8] = []
      for place in places {
        body += all[place].payment.body
        body.append(UInt8(ascii: "\n"))
      }
      var request = NodeRequest(
        method: "POST", path: sendsOperations ? "/v1/operations" : "/v1/payments", body: body,
        contentType: "application/x-ndjson")
      request.reading = .bytes
      /// Marks the payments of the request as undecided.
      func fail(_ reason: String, mayBeMade: Bool) {
        for place in places {
          all[place].reason = "\(attempt.node.name): \(reason)"
          all[place].mayBeMade = all[place].mayBeMade || mayBeMade
        }
      }
      let answer: Answer
      do throws(NoAnswer) { answer = try await rounds.send(request, attempt, with: client) } catch {
        fail(error.reason, mayBeMade: !error.isUnsent)
        continue
      }
      let lines = answer.bytes.split(separator: UInt8(ascii: "\n"))
      if answer.isSuccess, lines.count == places.count {
        for (place, line) in zip(places, lines) { Self.take(line, &all[place]) }
        // The next part goes to the same node, unless this one must be sent again.
        if places.allSatisfy({ all[$0].isDone }) { rounds.stay(at: attempt) }
      } else if answer.status == 413, let place = places.first {
        if places.count == 1 { all[place].refuse(because: answer.sentence) }
        // If a single payment was too long, the others may fit together.
        countMax = places.count == 1 ? payments.count : (places.count + 1) / 2
        rounds.stay(at: attempt)
      } else if answer.isWorthRetrying || !answer.isOfNode {
        fail(
          answer.isOfNode ? answer.sentence : "no syncpay node answers there",
          mayBeMade: answer.mayHaveRecorded)
      } else {
        return (
          all.map(\.known), CommandFailure(.refused, "\(attempt.node.name): \(answer.sentence)")
        )
      }
    }
    return (all.map(\.known), nil)
  }

  private static let successStart = Array(#"{"status":"success","transaction_id":""#.utf8)
  private static let successEnd = Array(#","duplicate":false}}"#.utf8)

  /// Reads the outcome of one payment.
  private static func take(_ line: ArraySlice<UInt8>, _ open: inout Open) {
    // The usual answer needs no parser.
    let (id, rest) = (open.payment.id, line.dropFirst(successStart.count))
    if line.starts(with: successStart), rest.starts(with: id),
      rest.dropFirst(id.count).first == 0x22,
      line.suffix(successEnd.count).elementsEqual(successEnd)
    {
      return open.outcome = .made(isRepeated: false)
    }
    let answer = try? JSONDocument(parsing: Array(line))
    let isMade = ["success", "applied"].contains(answer?["status"]?.text)
    guard let answer,
      !isMade || id.isEmpty || answer["transaction_id"]?.text?.utf8.elementsEqual(id) == true
    else {
      open.reason = "the node's answer is not JSON, or is about another payment"
      open.mayBeMade = true
      return
    }
    if isMade {
      let isRepeated = (answer["duplicate"] ?? answer["event"]?["duplicate"])?.bool == true
      open.outcome = .made(isRepeated: isRepeated && open.mayBeMade ? nil : isRepeated)
      return
    }
    let code = answer["code"]?.text ?? ""
    let reason = (answer["error"]?.text ?? "the node gives no reason") + " (\(code))"
    let status = answer["http_status"]?.integer ?? (answer["status"] == "rejected" ? 409 : 500)
    if status == 429 || status >= 500 {
      open.reason = reason
      open.mayBeMade = open.mayBeMade || code == "outcome_unknown" || status == 500
    } else if status == 409 {
      // Without the node's own first words, which say the same.
      let cause = reason.firstRange(of: ": ").map { String(reason[$0.upperBound...]) }
      open.outcome = .rejected(reason: reason.contains(" rejected") ? cause ?? reason : reason)
    } else {
      open.refuse(because: reason, isDefinite: code == "transaction_id_reused")
    }
  }
}
