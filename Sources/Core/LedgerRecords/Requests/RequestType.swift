import Bytes

/// The first 16 bytes and the length of a name in JSON. All known field and type names fit in 16
/// bytes, so they are compared without a loop.
struct FieldName: Equatable, Sendable, ExpressibleByStringLiteral {
  private let head: NameHead
  private let byteCount: Int

  @inline(__always) init(_ range: Range<Int>, in bytes: borrowing RawSpan) {
    head = NameHead(range, in: bytes)
    byteCount = range.count
  }

  /// The compiler turns a literal into constants.
  @inline(__always) init(stringLiteral text: StaticString) {
    var words: (UInt64, UInt64) = (0, 0)
    byteCount = text.utf8CodeUnitCount
    head = withUnsafeMutablePointer(to: &words) {
      let start = UnsafeMutableRawPointer($0)
      start.copyMemory(
        from: text.utf8Start, byteCount: min(text.utf8CodeUnitCount, NameHead.byteCount))
      return NameHead(at: start, count: NameHead.byteCount)
    }
  }

  init(_ text: String) {
    var text = text
    self = text.withUTF8 { FieldName(0..<$0.count, in: UnsafeRawBufferPointer($0).bytes) }
  }

  /// Whether the name fits in the stored 16 bytes.
  var isWhole: Bool { byteCount <= NameHead.byteCount }

  var text: String {
    withUnsafeBytes(of: (head.first.littleEndian, head.second.littleEndian)) {
      String(decoding: $0.prefix(byteCount), as: UTF8.self)
    }
  }
}

/// A type of operation with the fields that its requests may have.
final class RequestType: Sendable {
  /// The types that an operation may have outside a group.
  static let operations = EventKind.operationTypes.map {
    RequestType($0, ($0.kind.isDatable ? ["value_date"] : []) + ["transaction_id"])
  }
  /// The types of a group's members.
  static let members = GroupOperation.memberTypes.map { RequestType($0, $0.legFieldNames) }

  let type: any OperationContent.Type
  let kind: EventKind
  /// The value of `type` in requests.
  let word: FieldName
  let fieldNames: [String]
  let fields: [FieldName]

  private init(_ type: any OperationContent.Type, _ besides: [String]) {
    self.type = type
    kind = type.kind
    word = FieldName(type.name)
    fieldNames = type.fieldNames + besides + ["type"]
    fields = fieldNames.map(FieldName.init)
    precondition((fields + [word]).allSatisfy(\.isWhole), "a name is too long for FieldName")
  }
}
