import TerminalKit
import SyncpayClient
import LedgerRecords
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
  /// It was refused for good, before it reached the log. `isIDReused`: its id has other contents.
  case refused(reason: String, isIDReused: Bool = false)
  /// It is in the log, and the ledger has not applied it.
  case rejected(reason: String)
  /// There was no definite answer in time. `mayBeMade`: whether a node may have recorded it.
  case undecided(reason: String, mayBeMade: Bool)

  /// Precedes the reason of a refusal that says nothing of an earlier run.
  static let unchecked = "an earlier run may have paid it, but this one did not: "
  /// Precedes the reason of a rejection that only repeats an earlier one.
  static let usedUp = "an earlier rejection has used up this id, so it needs a new id: "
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
    var reason = "no node responded"
    /// Nil until there is a definite answer.
    var outcome: FileOutcome?
    var isDone: Bool { outcome != nil }
    var tries = OutcomeClassifier()
    /// What precedes the reason of a rejection that the response has not explained.
    var unexplainedPrefix: String?

    mutating func follow(
      _ verdict: OutcomeClassifier.Verdict, because reason: String, code: String? = nil
    ) {
      self.reason = reason
      switch verdict {
      case .retry: break
      case .rejected: outcome = .rejected(reason: reason)
      case .refused:
        outcome = .refused(reason: reason, isIDReused: code == OutcomeCode.idReused.name)
      case .inDoubt: outcome = .undecided(reason: reason, mayBeMade: true)
      }
    }

    /// The outcome as far as it is known.
    var known: FileOutcome { outcome ?? .undecided(reason: reason, mayBeMade: tries.isInDoubt) }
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
      let bodies: [[UInt8]] = places.map { all[$0].payment.body }
      let request: NodeRequest =
        sendsOperations
        ? .operations(bodies, isDry: false, isBrief: true) : .lines(bodies, to: "/v1/payments")
      let reply = await rounds.reply(to: request, attempt, with: client)
      let answer = try? reply.get()
      let lines = answer?.bytes.split(separator: UInt8(ascii: "\n")) ?? []
      if answer?.isSuccess == true, lines.count == places.count {
        for (place, line) in zip(places, lines) { Self.take(line, &all[place]) }
        // The next part goes to the same node, unless this one must be sent again.
        if places.allSatisfy({ all[$0].isDone }) { rounds.stay(at: attempt) }
        continue
      }
      let reason = "\(attempt.node.name): \(reply.failureReason)"
      let verdicts = places.map { all[$0].tries.note(reply) }
      for place in places { all[place].reason = reason }
      if answer?.status == 413 {
        if places.count == 1 { all[places[0]].follow(verdicts[0], because: reply.failureReason) }
        // If a single payment was too long, the others may fit together.
        countMax = places.count == 1 ? payments.count : (places.count + 1) / 2
        rounds.stay(at: attempt)
      } else if verdicts[0] != .retry {
        return (await explained(all), CommandFailure(.refused, reason))
      }
    }
    return (await explained(all), nil)
  }

  /// The outcomes. A brief response has only the code of a rejection, so this asks for the reasons.
  private func explained(_ all: [Open]) async -> [FileOutcome] {
    var outcomes: [FileOutcome] = all.map(\.known)
    let places: [Int] = all.indices.filter { all[$0].unexplainedPrefix != nil }
    guard !places.isEmpty else { return outcomes }
    let trial: IDDryRun = IDDryRun(
      reader: Reader(client: client, nodes: nodes, timeout: policy.total))
    let items: [JSONDocument?]? = try? await trial.items(places.map { all[$0].payment.body })
    for case (let place, let item?) in zip(places, items ?? []) where item["status"] == "rejected" {
      outcomes[place] = .rejected(
        reason: (all[place].unexplainedPrefix ?? "") + Self.cause(in: item))
    }
    return outcomes
  }

  /// The reason for a rejection, without the node's own first words, which say the same.
  private static func cause(in item: JSONDocument) -> String {
    let reason: String = item.reason
    guard item["error"] != nil else {
      let code: OutcomeCode? = item["code"]?.text.flatMap(OutcomeCode.init(name:))
      return code.map { "\(Rejection($0).reason) (\($0.name))" } ?? reason
    }
    return reason.firstRange(of: ": ").map { String(reason[$0.upperBound...]) } ?? reason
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
    if let item = BriefItem(line), item.id.elementsEqual(id), item.isApplied {
      return open.outcome = .made(isRepeated: false)
    }
    let answer = (try? JSONDocument(parsing: Array(line))) ?? .null
    guard let status = status(of: answer, about: id) else {
      let reason = "the node's response is not JSON, or is about another payment"
      return open.follow(open.tries.note(.failure(NoAnswer(reason: reason))), because: reason)
    }
    let isRepeated = (answer["duplicate"] ?? answer["event"]?["duplicate"])?.bool == true
    guard status != 200 else {
      return open.outcome = .made(isRepeated: isRepeated && open.tries.isInDoubt ? nil : isRepeated)
    }
    let code = answer["code"]?.text ?? ""
    var reason = answer.reason
    let verdict = open.tries.note(status: status, code: code)
    if verdict == .rejected {
      let prefix: String = isRepeated ? FileOutcome.usedUp : ""
      reason = prefix + cause(in: answer)
      if answer["error"] == nil { open.unexplainedPrefix = prefix }
    }
    // Permissions are checked before the id is looked up.
    open.follow(
      verdict, because: status == 403 ? FileOutcome.unchecked + reason : reason, code: code)
  }

  /// The status that the payment with this id would have got alone; nil if it is about another.
  private static func status(of line: JSONDocument, about id: [UInt8]) -> Int? {
    let status: Int? =
      switch line["status"]?.text {
      case "success", "applied": 200
      case "rejected": 409
      case "error": line["http_status"]?.integer
      default: nil
      }
    // A node cannot repeat the id of a line that it cannot read.
    guard let named = line["transaction_id"]?.text else { return status == 400 ? status : nil }
    let isValid = (try? TransactionID(validating: id.span.bytes)) != nil
    return !isValid || named.utf8.elementsEqual(id) ? status : nil
  }
}
