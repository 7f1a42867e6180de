import LedgerRecords
package import Bytes
package import Evidence
import HybridTime
package import Ledger
package import SegmentLog

/// Computes from a converted log what its nodes signed in format 1: the hash chain, the Merkle tree
/// and the ledger's digest.
///
/// The conversion loses nothing, so this needs no original files. The digest covers each event's
/// outcome and the balances after it. If it equals a signed one, the ledger of this version has
/// decided every event as the signers did.
package struct FormatOneHistory {
  private let cluster: ClusterID
  private var index = LogIndex.zero
  private var hash = Digest256.zero
  private var tree = MerkleFrontier.empty
  private var digest = Digest256.zero
  private var balances: [Account: Int128] = [:]

  private struct Account: Hashable {
    let name: [UInt8]
    let currency: Currency
  }

  /// Creates the history before a log's first batch.
  package init(cluster: ClusterID) { self.cluster = cluster }

  /// The checkpoint of format 1 after the last batch.
  package var checkpoint: LogCheckpoint {
    LogCheckpoint(
      cluster: cluster, index: index, hash: hash, lastSequence: EventSequence(tree.size),
      root: tree.root, ledgerDigest: digest)
  }

  /// Adds the next batch, to which a ledger gave `outcomes`. Returns false if no batch of format 1
  /// converts to it; no further batch may be added then.
  package mutating func append(
    _ header: BatchHeader, records: [UInt8], outcomes: [Outcome]
  ) -> Bool {
    guard header.closed == .zero, let original = FormatOneRecords.original(records),
      let lanes = try? mix(outcomes, records, from: header.firstSequence)
    else { return false }
    var fields = header.fields
    fields.previousHash = hash
    index = header.index
    hash = FormatOneBatchHeader.hash(fields, records: original.bytes)
    let bytes = original.bytes
    var start = 0
    for end in original.ends {
      tree.append(MerkleHash.leaf(bytes.span.bytes.extracting(start..<end)))
      start = end
    }
    var writer = ByteWriter(capacity: 112)
    writer.append(contentsOf: "syncpay ledger 1".utf8)
    writer.append(contentsOf: digest.bytes + hash.bytes)
    for word in [header.firstSequence.rawValue, UInt64(header.count), lanes.first, lanes.second] {
      writer.integer(word)
    }
    let text = writer.bytes
    digest = Digest256Hasher.digest(text.span.bytes)
    return true
  }

  /// Hashes the sequence, the outcome and the two balances of each event.
  private mutating func mix(
    _ outcomes: [Outcome], _ records: [UInt8], from first: EventSequence
  ) throws(DecodeError) -> Lanes {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    var lanes = Lanes()
    for (position, outcome) in outcomes.enumerated() {
      guard let record = try cursor.next(in: span) else { throw .truncated(offset: cursor.offset) }
      var after: (sender: Int128, receiver: Int128) = (0, 0)
      if outcome.code == .applied {
        let payment = try TransferView(record, in: span)
        let amount = Int128(payment.amountMinorUnits)
        after.sender = add(-amount, to: records[payment.sender], payment.currency)
        after.receiver = add(amount, to: records[payment.receiver], payment.currency)
      }
      lanes.mix(first.rawValue + UInt64(position))
      lanes.mix(UInt64(outcome.code.rawValue) | UInt64(outcome.originalCode.rawValue) << 8)
      lanes.mix(outcome.original.rawValue)
      lanes.mix(balance: after.sender)
      lanes.mix(balance: after.receiver)
    }
    return lanes
  }

  /// Changes a balance and returns it. The ledger has rejected what would overflow.
  private mutating func add(
    _ amount: Int128, to name: ArraySlice<UInt8>, _ currency: Currency
  ) -> Int128 {
    func change(_ balance: inout Int128) -> Int128 {
      balance &+= amount
      return balance
    }
    return change(&balances[Account(name: Array(name), currency: currency), default: 0])
  }
}

/// The 128-bit hash of one batch's outcomes in the ledger's digest of format 1.
private struct Lanes {
  private(set) var first: UInt64 = 0x243f_6a88_85a3_08d3
  private(set) var second: UInt64 = 0x1319_8a2e_0370_7344

  mutating func mix(_ word: UInt64) {
    first = (first ^ word) &* 0x9e37_79b9_7f4a_7c15
    first ^= first >> 32
    second = (second &+ word) &* 0xd6e8_feb8_6659_fd93
    second = second << 29 | second >> 35
  }

  mutating func mix(balance: Int128) {
    mix(UInt64(truncatingIfNeeded: balance))
    mix(UInt64(truncatingIfNeeded: balance >> 64))
  }
}
