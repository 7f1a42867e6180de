import LedgerRecords
import Bytes
import HybridTime

/// The generated records of a batch, with the values for its header.
struct MadeRecords {
  var bytes: [UInt8]
  let count: Int
  let correctedMin, correctedMax: Int64
  /// The stamp of the last payment. It has the greatest hybrid time.
  let stamp: Stamp
}

/// Generates payments as nodes write them to the log, stamped by three nodes with slightly
/// different clocks.
struct PaymentMaker {
  private static let nodeCount: UInt64 = 3
  /// Corrected minus raw time of each node, nanoseconds.
  private static let corrections: [Int64] = [-120_417, 48_233, 1_903_772]

  private let load: PaymentLoad
  /// Whether all bits of compact ids are random. Otherwise they begin with their time, like the ids
  /// that nodes generate.
  private let hasRandomIDs: Bool
  private var random: SeededGenerator
  private let accounts: [[UInt8]]
  private var nowNanoseconds: Int64 = 1_700_000_000_000_000_000
  private var writer = ByteWriter()

  init(_ load: PaymentLoad, accounts: Int, seed: UInt64, hasRandomIDs: Bool) {
    (self.load, self.hasRandomIDs) = (load, hasRandomIDs)
    random = SeededGenerator(seed: seed)
    self.accounts = (0..<accounts).map { Array(load.name($0).utf8) }
  }

  /// Generates the next `count` payments. `count` must be at least 1.
  mutating func records(_ count: Int) throws -> MadeRecords {
    precondition(count > 0)
    writer.bytes.removeAll(keepingCapacity: true)
    var stamp = nextStamp()
    let first = stamp
    try draft().encode(stamp: stamp, into: &writer)
    for _ in 1..<count {
      stamp = nextStamp()
      try draft().encode(stamp: stamp, into: &writer)
    }
    return MadeRecords(
      bytes: writer.bytes, count: count, correctedMin: first.correctedNanoseconds,
      correctedMax: stamp.correctedNanoseconds, stamp: stamp)
  }

  /// Generates checkouts of four operations: a top-up, a hold, a group that captures the hold and
  /// pays a fee, and a refund of the top-up.
  mutating func checkouts(operationCount count: Int) throws -> MadeRecords {
    writer.bytes.removeAll(keepingCapacity: true)
    let stamps: [Stamp] = (0..<count).map { _ in nextStamp() }
    var ids: [TransactionID] = []
    for (place, stamp) in stamps.enumerated() {
      let payment: PaymentDraft = try draft()
      let paid: PaymentOperation = PaymentOperation(payment)
      let content: any OperationContent =
        switch place % 4 {
        case 0: paid
        case 1: HoldOperation(paid, timeoutSeconds: 600)
        case 2: GroupOperation([CaptureOperation(StepName(ids[place - 1])), paid])
        default: RefundOperation(StepName(ids[place - 3]))
        }
      ClientOperation(id: payment.id, content).encode(stamp: stamp, into: &writer)
      ids.append(payment.id)
    }
    return MadeRecords(
      bytes: writer.bytes, count: count, correctedMin: stamps[0].correctedNanoseconds,
      correctedMax: nowNanoseconds, stamp: stamps[count - 1])
  }

  private mutating func nextStamp() -> Stamp {
    let draw = random.next()
    nowNanoseconds += 1_000 + Int64(draw % 20_000)
    let node = Int(draw >> 32 % Self.nodeCount)
    let correction = Self.corrections[node]
    return Stamp(
      reading: ClockReading(
        rawNanoseconds: nowNanoseconds - correction, correctionNanoseconds: correction,
        boundNanoseconds: 180_000 + Int64(draw >> 40 % 40_000), epoch: 7, status: .synchronized,
        reference: .cluster),
      hybrid: HybridTimestamp(wallNanoseconds: nowNanoseconds, logical: 0),
      node: NodeID(UInt16(node + 1)))
  }

  private mutating func draft() throws -> PaymentDraft {
    let draw = random.next()
    let (sender, receiver) = load.parties(among: accounts.count, &random)
    var amount: [UInt8] = []
    amount.append(contentsOf: String(1 + draw >> 20 % 1_000).utf8)
    amount.append(contentsOf: ".25".utf8)
    let id = TransactionID(
      unixMilliseconds: hasRandomIDs ? random.next() >> 16 : UInt64(nowNanoseconds / 1_000_000),
      randomHigh: UInt16(truncatingIfNeeded: draw >> 48), randomLow: random.next())
    var request = PaymentRequest(
      amount: amount, sender: accounts[sender], receiver: accounts[receiver])
    if load == .real {
      var (uuid, reference) = ([UInt8](repeating: 0, count: 36), Array(PaymentLoad.reference.utf8))
      uuid.withUnsafeMutableBytes { $0.storeUUID(at: 0, &random) }
      reference.withUnsafeMutableBytes { $0.store(digitsOf: UInt32(draw >> 32), at: $0.count - 8) }
      (request.transactionID, request.reference) = (uuid, reference)
    }
    return try PaymentDraft(validating: request, rules: PaymentRules(), makeID: { id })
  }
}
