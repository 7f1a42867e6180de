import Bytes
import LedgerRecords

/// The ids in an export. An operation may have several rows: `ID/1` is its second step.
struct ExportIDs {
  /// The hashes of the ids like `ID/1` so far. A client may have chosen such an id too.
  private var seen: Set<Int> = []

  /// Returns the id of a step of an operation.
  static func id(ofStep step: Int, of id: String) -> String { fitted(id, before: "/\(step)") }

  /// Returns the part of an id before the number of a step, or nil if it has another form.
  static func operation<Text: BidirectionalCollection<UInt8>>(ofStep id: Text) -> Text.SubSequence?
  {
    guard let slash = id.suffix(5).lastIndex(of: UInt8(ascii: "/")), slash != id.startIndex else {
      return nil
    }
    let number = id[slash...].dropFirst()
    return !number.isEmpty && number.allSatisfy { $0 &- 0x30 < 10 } ? id[..<slash] : nil
  }

  /// Returns the id for a row whose own id an earlier row already has.
  static func second(_ id: String, sequence: String) -> String {
    fitted(id, before: "~" + sequence)
  }

  private static func fitted(_ id: String, before end: String) -> String {
    guard id.utf8.count + end.utf8.count > TransactionID.textByteCountMax else { return id + end }
    let bytes = Array(id.utf8)
    return id.prefix(end.utf8.count > 7 ? 40 : 60) + "~"
      + Digest256Hasher.digest(bytes.span.bytes).hexadecimal.prefix(32) + end
  }

  /// Returns the id for the next row. The first row keeps it, so it stays as earlier exports have
  /// it.
  mutating func distinct(_ id: String, sequence: String) -> String {
    Self.operation(ofStep: id.utf8) == nil || seen.insert(id.hashValue).inserted
      ? id : Self.second(id, sequence: sequence)
  }
}
