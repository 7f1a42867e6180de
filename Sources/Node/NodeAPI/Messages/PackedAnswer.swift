import LedgerRecords
import Bytes
import Replica

/// The answer to payments in the packed form: the magic, u32 count, and for each payment, in order,
/// u8 code and u64 event. Integers are little-endian.
enum PackedAnswer {
  /// Codes of payments that were submitted and have no outcome in the ledger. The others are those
  /// of ``Ledger/OutcomeCode`` and ``Ledger/PackedPayments/Problem``.
  private enum Code {
    /// Nothing was recorded: send the payment again.
    static let notRecorded: UInt8 = 144
    /// The payment may still be applied: ask for it by its id, or send it again.
    static let inDoubt: UInt8 = 145
  }

  private static let itemByteCount = 9

  /// `results` has one element for each payment without a problem.
  static func bytes(
    _ problems: [PackedPayments.Problem?], _ results: [SubmissionResult]
  ) -> [UInt8] {
    var head = ByteWriter()
    head.append(contentsOf: PackedPayments.magic)
    head.integer(UInt32(problems.count))
    var bytes = head.bytes + [UInt8](repeating: 0, count: itemByteCount * problems.count)
    bytes.withUnsafeMutableBytes { bytes in
      var (offset, next) = (head.count, 0)
      for problem in problems {
        var item = (code: problem?.rawValue ?? Code.inDoubt, event: EventSequence.zero)
        if problem == nil, next < results.count {
          item = Self.item(results[next])
          next += 1
        }
        bytes[offset] = item.code
        bytes.storeBytes(
          of: item.event.rawValue.littleEndian, toByteOffset: offset + 1, as: UInt64.self)
        offset += itemByteCount
      }
    }
    return bytes
  }

  @inline(__always)
  private static func item(_ result: SubmissionResult) -> (code: UInt8, event: EventSequence) {
    switch result {
    case .applied(let sequence, _, _): (OutcomeCode.applied.rawValue, sequence)
    case .duplicate(let sequence): (OutcomeCode.duplicate.rawValue, sequence)
    case .rejected(let code, let sequence, _): (code.rawValue, sequence)
    case .refused(.idReused): (OutcomeCode.idReused.rawValue, .zero)
    case .refused(.inDoubt), .refused(.unconfirmed): (Code.inDoubt, .zero)
    case .refused(.unavailable): (Code.notRecorded, .zero)
    }
  }
}

extension SubmissionResult {
  /// Whether nothing was recorded because of an obstacle.
  var isUnavailable: Bool { if case .refused(.unavailable) = self { true } else { false } }

  /// Whether this node has an outcome that no leader has confirmed.
  var isUnconfirmed: Bool { if case .refused(.unconfirmed) = self { true } else { false } }
}
