package import LedgerRecords
import Books
package import Bytes
import HybridTime
import PlainText
package import Ledger
package import SegmentLog
import Synchronization

/// Reads the ledger, its results and the log, for the routes of accounts and operations.
package protocol AccountResource: Sendable {
  /// Calls `body` between two batches. `isLong` is its work grows with the number of accounts.
  func withLedger<Value: Sendable>(
    isLong: Bool, _ body: @escaping @Sendable (inout LedgerState) -> Value
  ) async throws(ReadProblem) -> Value

  /// Arranges all accounts by name, in steps.
  func arrangeAccounts() async throws(ReadProblem)

  /// Calls `body` on a thread that may wait for files.
  func readFiles<Value: Sendable>(
    for purpose: ReadPurpose, _ body: @escaping @Sendable (inout OperationReader) throws -> Value
  ) async throws(ReadProblem) -> Value
}

/// What files are read for. Each purpose has its own threads, so that the response to a write never
/// waits for a statement, a search or the feed.
package enum ReadPurpose: Sendable {
  /// A request that needs only a few look-ups.
  case shortRequest
  /// The response to a large batch request.
  case batchRequest
  /// A page, the feed or the index.
  case longRead
  /// The text of a statement, which may take seconds in one piece.
  case document

  /// Returns the purpose of a request that needs this many look-ups, and is not a long read.
  static func request(lookupCount: Int) -> ReadPurpose {
    lookupCount > NodeResources.shortLookupCountMax ? .batchRequest : .shortRequest
  }

  /// Returns this purpose, or a slower one if a short request turns out to need too many look-ups.
  func growing(to lookupCount: Int) -> ReadPurpose {
    self == .shortRequest ? .request(lookupCount: lookupCount) : self
  }
}

/// Reads operations from the log. It keeps the last block, so neighbours cost little.
package struct OperationReader {
  /// Reads records that include an event's, or nil if the log does not have it.
  private let read: (EventSequence) throws -> BatchPart?
  private var lastBlock: BatchPart?
  /// The most recently read operation. It is cached because a group can have thousands of entries
  /// that all need it.
  private var result: (logged: DecidedOperation, moment: PaymentMoment)?

  package init(read: @escaping (EventSequence) throws -> BatchPart?) { self.read = read }

  /// Returns the operation or the expiry of an event, with its outcome unread. Throws if it is
  /// neither.
  mutating func operation(at sequence: EventSequence) throws -> DecidedOperation {
    try timedOperation(at: sequence).logged
  }

  /// Returns the batch that has an event, and the timestamps of the operations near that event.
  func stamps(at sequence: EventSequence) throws -> (batch: StampedEvents, operations: [Stamp]) {
    guard let block = try read(sequence) else { throw LogError.failed }
    let records: [UInt8] = block.records
    return (
      StampedEvents(block.header.context), try StampRun.all(in: records.span.bytes).map(\.first)
    )
  }

  /// Returns the operation of an event, together with the interval that contains its true time.
  mutating func timedOperation(
    at sequence: EventSequence
  ) throws -> (logged: DecidedOperation, moment: PaymentMoment) {
    if let result, result.logged.sequence == sequence { return result }
    if lastBlock?.events.contains(sequence) != true { lastBlock = try read(sequence) }
    guard let lastBlock else { throw LogError.failed }
    let header = lastBlock.header
    let bytes = Array(lastBlock.records[lastBlock.range(of: sequence)])
    let record = try Record(firstOf: bytes.span.bytes)
    let (operation, stamp): (ClientOperation, Stamp)
    var expired: StepID?
    if let client = try ClientRecord(record, in: bytes.span.bytes) {
      operation = client.operation(in: bytes.span.bytes)
      stamp = client.stamp
    } else if case .expiry(let expiry) = try LogEvent(record, in: bytes.span.bytes),
      expiry.hold.sequence < sequence
    {
      (operation, stamp) = (try self.operation(at: expiry.hold.sequence).operation, expiry.stamp)
      expired = expiry.hold
    } else {
      throw LogError.failed
    }
    let logged = DecidedOperation(
      operation, sequence: sequence, place: .init(index: header.index, stamp: stamp),
      outcome: .unread, expired: expired)
    let found = (logged, PaymentMoment(stamp, batchStamp: header.stamp))
    result = found
    return found
  }
}

extension AccountResource {
  /// Returns the credit entry of each step of these events, which must ascend. The running sums in
  /// these entries are not valid.
  package func steps(at sequences: [EventSequence], for purpose: ReadPurpose)
    async throws(ReadProblem) -> [[NamedEntry]]
  {
    guard !sequences.isEmpty else { return [] }
    let isLong = sequences.count > NodeResources.shortLookupCountMax
    let made = try await withLedger(isLong: isLong) { $0.rejections(at: sequences) }
    let steps = try await readFiles(for: purpose.growing(to: sequences.count)) { _ in
      var history = made
      return Array(try sequences.reversed().map { try history?.steps(at: $0) ?? [] }.reversed())
    }
    let stepCount = steps.reduce(0) { $0 + $1.count }
    return try await withLedger(isLong: stepCount > NodeResources.shortLookupCountMax) { ledger in
      steps.map { $0.compactMap { ledger.named($0) } }
    }
  }
}

extension NodeResources {
  /// The maximum number of ids, accounts or entries that one read looks up on the node's event
  /// loop.
  static let shortLookupCountMax = 128

  func withLedger<Value: Sendable>(
    isLong: Bool = false, _ body: @escaping @Sendable (inout LedgerState) -> Value
  ) async throws(HTTPProblem) -> Value {
    do { return try await accounts.withLedger(isLong: isLong, body) } catch {
      throw HTTPProblem(error)
    }
  }

  /// Confirms a read and calls `body`, in one hand-over to the node loop. `completion` runs there.
  func readLedger<Value: Sendable>(
    _ consistency: ReadConsistency, _ body: @escaping @Sendable (inout LedgerState) -> Value,
    completion: @escaping @Sendable (Result<Value, ReadProblem>) -> Void
  ) {
    ledger.visitLedger(consistency) { state in
      let value: Value = body(&state)
      return { completion(.success(value)) }
    } refused: {
      completion(.failure($0))
    }
  }

  /// Confirms a read and calls `body` on the node loop, for callers that run in a task.
  func readLedger<Value: Sendable>(
    _ consistency: ReadConsistency, _ body: @escaping @Sendable (inout LedgerState) -> Value
  ) async throws(HTTPProblem) -> Value {
    let result: Result<Value, ReadProblem> = await withCheckedContinuation { continuation in
      readLedger(consistency, body) { continuation.resume(returning: $0) }
    }
    return try result.mapError { HTTPProblem($0) }.get()
  }

  /// Reads the ledger's currencies, and keeps them for later ``rules``.
  func readCurrencies(_ consistency: ReadConsistency) async throws(HTTPProblem) -> CurrencyList {
    let known: CurrencyList = try await readLedger(consistency) { $0.currencyList }
    // The ledger never loses a currency.
    currencies.withLock { if known.all.count > $0.all.count { $0 = known } }
    return known
  }

  func readFiles<Value: Sendable>(
    for purpose: ReadPurpose, _ body: @escaping @Sendable (inout OperationReader) throws -> Value
  ) async throws(HTTPProblem) -> Value {
    do { return try await accounts.readFiles(for: purpose, body) } catch {
      throw HTTPProblem(error)
    }
  }

  /// The node's limits, with the currencies that it has seen in the ledger.
  var rules: PaymentRules {
    var rules = identity.rules
    rules.definedCurrencies = currencies.withLock { $0 }
    rules.featureLevel = status.publishedPolicy()[.featureLevel]
    rules.valueDateMax = Day(at: wallNanoseconds(), offset: 366 * 86_400)
    return rules
  }
}

extension HTTPProblem {
  var isUnknownCurrency: Bool { code == PaymentProblem.currencyUnknown.code }

  init(_ problem: OperationError) {
    switch problem {
    case .json(let error): self.init(error, field: nil)
    case .notObject(let noun):
      self.init(400, "body_not_object", "An operation is a JSON object, and this is \(noun)")
    case .field(let name, let fault, let sentence):
      self.init(400, "\(name)_\(fault)", sentence, field: name)
    case .amount(let name, let fault, let sentence):
      self.init(400, "amount_\(fault)", sentence, field: name)
    case .unknownField(let name, let sentence):
      self.init(400, "field_unknown", sentence, field: name)
    case .payment(let problem): self.init(problem)
    case .member(let place, let problem):
      self.init(problem)
      (member, sentence) = (place, "In leg \(place) (counted from 0): \(sentence)")
    }
  }
}
