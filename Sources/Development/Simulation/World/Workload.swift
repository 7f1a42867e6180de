import LedgerRecords
import Bytes
import LedgerModel
import Replica

/// One operation of a client, with all calls made for it.
struct Operation {
  let client: Int
  /// The payment that it is, or from which it was derived.
  let draft: PaymentDraft
  let request: ClientOperation
  /// Whether it was sent together with another one, after which the client continues.
  var isExtra = false
  /// Numbers of the calls sent for this payment.
  var calls: [Int] = []
  /// Whether the client has received a final answer.
  var isDone = false
}

/// One submission of a payment to one node.
struct SimulatedCall {
  /// A node's answer to a call.
  enum Answer {
    /// No answer yet.
    case none
    /// Applied or rejected, now or before. `sequence` is the event that decided it.
    case stands(sequence: UInt64, isDuplicate: Bool)
    /// The id was used before with other contents.
    case idReused
    /// Refused. The call had no effect.
    case refused
    /// Unknown outcome: the payment may still be applied.
    case inDoubt
  }

  let operation: Int
  let host: Int
  let request: ClientOperation
  /// Virtual time at which the call was sent, nanoseconds.
  let invoked: Int64
  /// The highest sequence any client had received when this call was sent.
  let floor: UInt64
  var answer = Answer.none
  /// Virtual time at which the client received the answer, nanoseconds.
  var answered: Int64?

  /// Whether the answer guarantees that the call had no effect.
  var isRefused: Bool {
    if case .refused = answer { true } else { false }
  }
}

/// All clients and the history of their calls.
struct Workload {
  let options: WorkloadOptions
  var random: SeededGenerator
  /// Payments that need the present feature level, permille.
  var newPaymentPermille = 0
  private let accounts: [[UInt8]]
  private(set) var operations: [Operation] = []
  private(set) var calls: [SimulatedCall] = []
  /// The highest sequence that any client has received.
  private(set) var acknowledgedThrough: UInt64 = 0

  init(_ options: WorkloadOptions, seed: UInt64) {
    self.options = options
    random = SeededGenerator(seed: seed, concern: .workload)
    accounts = (0..<options.accountCount).map { Array("account\($0)".utf8) }
  }

  private static let today = Day(at: SimulatedClock.worldStartNanoseconds) + 1

  /// UTC, and a zone in two editions. In these a day ends within the first seconds of a world, and
  /// the clocks are then set back across midnight and forward again.
  static let zones: [BookZone] =
    [.utc]
    + [3, 5].compactMap { (seconds: Int64) in
      let midnight = SimulatedClock.worldStartNanoseconds / 1_000_000_000 + seconds
      let offset = Int(today.start / 1_000_000_000 - midnight)
      let changes = [(midnight + 2, offset - 3600), (midnight + 5, offset)].map(
        BookZone.Change.init)
      return BookZone("Simulated/Town", offset: offset, changes: changes)
    }

  mutating func thinkTime() -> Int64 {
    random.span(options.thinkNanoseconds / 4...2 * options.thinkNanoseconds)
  }

  /// Creates an operation for a client and returns its number. `isPlain`: it has a new id, and
  /// every version knows it.
  mutating func begin(client: Int, isPlain: Bool = false, isExtra: Bool = false) -> Int {
    var draft = nextDraft(client, isPlain)
    var request = ClientOperation(draft)
    if !isPlain, random.chance(options.otherPermille) {
      let earlier = operations.suffix(40).map(\.request)
      // Not from the generator, so that the other choices of a seed stay the same.
      let variant = draft.amountMinorUnits % 16
      var own = SeededGenerator(seed: UInt64(operations.count))
      if variant < 3 { draft = RandomOperations.widened(draft, using: &own) }
      request = ClientOperation(
        id: draft.id,
        random.chance(400)
          ? RandomOperations.other(than: draft, using: &random)
          : RandomOperations.referring(to: earlier, draft, using: &random))
      var cards: SeededGenerator = own
      request.content = RandomOperations.forCards(request.content, draft, using: &cards)
      if variant == 0 { request = ClientOperation(draft) }
      if variant == 2 || variant == 3 {
        request = ClientOperation(id: draft.id, RandomOperations.conditional(draft, using: &own))
      }
      if variant == 4, let target = earlier.randomElement(using: &own) {
        request.content = RandomOperations.following(target, using: &own)
      }
      if variant == 5 || variant == 6 {
        request.content = RandomOperations.sharing(draft, after: earlier, using: &own)
      }
      if variant == 7 { request.content = RandomOperations.limiting(draft, using: &own) }
      if variant > 10 {
        request = RandomOperations.dated(request, today: Self.today, zones: Self.zones, using: &own)
      }
    }
    operations.append(Operation(client: client, draft: draft, request: request, isExtra: isExtra))
    return operations.count - 1
  }

  /// Creates a new payment with a long reference that cannot be compressed, and returns its number.
  mutating func beginLong() -> Int {
    let draft: PaymentDraft = nextDraft(0, true)
    var payment = PaymentOperation(draft)
    payment.reference = (0..<200).map { _ in UInt8(random.number(33...126)) }
    let request = ClientOperation(id: draft.id, payment)
    operations.append(Operation(client: 0, draft: draft, request: request, isExtra: true))
    return operations.count - 1
  }

  /// Creates a payment with a new id, or with the id of an earlier payment and other contents.
  private mutating func nextDraft(_ client: Int, _ isPlain: Bool) -> PaymentDraft {
    var id = TransactionID(high: UInt64(client), low: UInt64(operations.count))
    if !isPlain, random.chance(options.changedPermille), !operations.isEmpty {
      id = operations[random.number(max(0, operations.count - 20)...operations.count - 1)].draft.id
    }
    let sender = account()
    var receiver = account()
    while receiver == sender { receiver = account() }
    let isNew = !isPlain && random.chance(newPaymentPermille)
    let request = PaymentRequest(
      amount: Array("\(random.number(1...5000)).\(random.number(10...99))".utf8),
      sender: accounts[sender], receiver: accounts[receiver],
      currency: Array(
        (isNew ? LevelSafety.trialCurrency.code : random.chance(800) ? "USD" : "EUR").utf8),
      transactionID: id.bytes)
    do {
      return try PaymentDraft(validating: request, rules: PaymentRules(), makeID: { id })
    } catch {
      preconditionFailure("the workload makes valid payments: \(error)")
    }
  }

  /// Draws an account. 30 % of the draws are uniform. In the others each account is 0.6 times as
  /// likely as the previous one.
  private mutating func account() -> Int {
    var account = 0
    while random.chance(600), account < accounts.count - 1 { account += 1 }
    return random.chance(300) ? random.number(0...accounts.count - 1) : account
  }

  /// Creates a call for an operation and returns its number.
  mutating func call(_ operation: Int, host: Int, now: Int64) -> Int {
    calls.append(
      SimulatedCall(
        operation: operation, host: host, request: operations[operation].request, invoked: now,
        floor: acknowledgedThrough))
    operations[operation].calls.append(calls.count - 1)
    return calls.count - 1
  }

  mutating func setAnswer(_ answer: SimulatedCall.Answer, to call: Int) {
    calls[call].answer = answer
  }

  /// Records that the client has received the answer to a call.
  mutating func answered(_ call: Int, now: Int64) {
    calls[call].answered = now
    if case .stands(let sequence, _) = calls[call].answer {
      acknowledgedThrough = max(acknowledgedThrough, sequence)
    }
  }

  /// Marks an operation as finished.
  mutating func finish(_ operation: Int) { operations[operation].isDone = true }
}
