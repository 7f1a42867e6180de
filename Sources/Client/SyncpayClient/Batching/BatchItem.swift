package import PlainText

/// An element of the response to a batch request. Only the fields that decide an outcome are read
/// at once, because building a document costs more than a node needs for the operation.
package struct BatchItem: Sendable {
  private(set) var id: String?
  /// `applied`, or the code of the rejection or of the refusal.
  package private(set) var code: String = ""
  /// Whether the log had the operation before.
  package private(set) var isDuplicate: Bool = false
  /// The status of a refusal, or nil if the ledger has decided the operation.
  package private(set) var errorStatus: Int?
  private var text: ArraySlice<UInt8> = []

  package var isApplied: Bool { errorStatus == nil && code == "applied" }
  package var isRejected: Bool { errorStatus == nil && code != "applied" }
  /// All fields.
  package var document: JSONDocument { (try? JSONDocument(parsing: Array(text))) ?? .null }

  /// Returns the elements of a response, or nil unless each is a refusal, or an outcome whose
  /// status agrees with its code.
  package static func all(in body: [UInt8]) throws(JSONError) -> [BatchItem]? {
    let bytes: RawSpan = body.span.bytes
    var scanner = JSONScanner(bytes, limits: JSONDocument.limits)
    var all: [BatchItem] = []
    guard try scanner.value(in: bytes) == .array else { return nil }
    while try scanner.element(in: bytes) {
      let start: Int = scanner.offset
      guard try scanner.value(in: bytes) == .object else { return nil }
      var item = BatchItem()
      var statedStatus: String?
      while let key = try scanner.member(in: bytes) {
        switch try scanner.value(in: bytes) {
        case .string(let text) where key.equals("transaction_id", in: bytes):
          item.id = text.text(in: bytes)
        case .string(let text) where key.equals("code", in: bytes): item.code = text.text(in: bytes)
        case .string(let text) where key.equals("status", in: bytes):
          statedStatus = text.text(in: bytes)
        case .boolean(let flag) where key.equals("duplicate", in: bytes): item.isDuplicate = flag
        case .number(let number) where key.equals("http_status", in: bytes):
          item.errorStatus = Int(String(decoding: number.text(in: bytes), as: UTF8.self)) ?? 500
        case let other: try scanner.skipRest(of: other, in: bytes)
        }
      }
      let status: String = item.isApplied ? "applied" : "rejected"
      guard !item.code.isEmpty, item.errorStatus != nil || statedStatus == status else {
        return nil
      }
      item.text = body[start..<scanner.offset]
      all.append(item)
    }
    try scanner.finish(in: bytes)
    return all
  }
}
