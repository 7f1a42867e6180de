import Bytes
import Ledger
import LedgerRecords

/// Stands for the name of a hold or a payment, without memory of its own. It has the bits of a
/// compact id, or 128 bits of a text's hash with secret seeds.
struct StepKey: Hashable, Sendable {
  private static let seeds: (UInt64, UInt64) = (.random(in: 0 ... .max), .random(in: 0 ... .max))

  private let high, low: UInt64
  private let member: UInt8?

  /// Creates the key of an operation, or of one of its legs.
  init(_ operation: DecodedOperation, member: UInt8?, in bytes: borrowing RawSpan) {
    let bits = operation.idText.isEmpty ? (operation.idHigh, operation.idLow) : nil
    self.init(bits, or: operation.idText, member: member, in: bytes)
  }

  /// Creates the key from the text of an id.
  init(id: RecordRange, member: UInt8?, in bytes: borrowing RawSpan) {
    self.init(TransactionID.compactBits(id.range, in: bytes), or: id, member: member, in: bytes)
  }

  private init(
    _ bits: (UInt64, UInt64)?, or text: RecordRange, member: UInt8?, in bytes: borrowing RawSpan
  ) {
    high = bits?.0 ?? HashMixer.hash(text.range, in: bytes, seed: Self.seeds.0)
    low = bits?.1 ?? HashMixer.hash(text.range, in: bytes, seed: Self.seeds.1)
    self.member = member
  }

  func hash(into hasher: inout Hasher) {
    hasher.combine(high)
    hasher.combine(low &+ UInt64(member ?? 0))
  }
}

/// The hashes of the texts of open holds, so that most captures need not read them again.
package struct RecentHolds {
  /// The maximum number of holds in each of the two generations.
  private static let holdCountMax: Int = 32_768

  private var recentHolds: [StepKey: [UInt64]] = [:]
  private var olderHolds: [StepKey: [UInt64]] = [:]

  package init() {}

  /// Remembers the window's holds. Returns the hashes that each leg inherits, or nil where the
  /// referenced operation must be read.
  package mutating func texts(in window: IndexWindow) -> [[UInt64]?] {
    guard !window.legs.isEmpty else { return [] }
    var texts: [[UInt64]?] = Array(repeating: [], count: window.legs.count)
    let hashes: [UInt64] = window.hashes
    for one in window.operations where one.outcome == .applied {
      for place in one.legs {
        let name: StepKey = window.legs[place].key
        switch window.legs[place].role {
        case .hold(let own):
          if recentHolds.count >= Self.holdCountMax {
            olderHolds = exchange(&recentHolds, with: [:])
          }
          let hasTexts: Bool = !own.isEmpty || !one.groupTexts.isEmpty
          recentHolds[name] = hasTexts ? Array(hashes[own] + hashes[one.groupTexts]) : []
        case .reference(let endsHold, _, _, _):
          texts[place] =
            (endsHold ? recentHolds.removeValue(forKey: name) : recentHolds[name])
            ?? olderHolds[name]
        }
      }
    }
    return texts
  }
}
