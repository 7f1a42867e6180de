import SyncpayClient

/// A JSON value. Numbers keep their digits, so that amounts can be compared as they were written.
indirect enum JSON: Equatable, Sendable {
  case null
  case bool(Bool)
  /// The number exactly as in the text.
  case number(String)
  case string(String)
  case array([JSON])
  /// Members in the order of the text. Duplicate keys are kept, so that a test can detect them.
  case object([Member])

  struct Member: Equatable, Sendable {
    var key: String
    var value: JSON
  }

  struct Malformed: Error {
    var text: String
  }

  init(_ text: String) throws {
    guard let document = try? JSONDocument(parsing: text) else { throw Malformed(text: text) }
    self.init(document: document)
  }

  private init(document: JSONDocument) {
    self =
      switch document {
      case .null: .null
      case .bool(let value): .bool(value)
      case .number(let text): .number(text)
      case .string(let text): .string(text)
      case .array(let values): .array(values.map(JSON.init(document:)))
      case .object(let members):
        .object(members.map { Member(key: $0.name, value: JSON(document: $0.value)) })
      }
  }

  subscript(_ path: String...) -> JSON {
    var value = self
    for key in path {
      guard case .object(let members) = value else { return .null }
      value = members.first { $0.key == key }?.value ?? .null
    }
    return value
  }

  var string: String? { if case .string(let text) = self { text } else { nil } }
  /// The digits of a number, or nil for other values.
  var digits: String? { if case .number(let text) = self { text } else { nil } }
  var bool: Bool? { if case .bool(let value) = self { value } else { nil } }
  var integer: Int? { digits.flatMap { Int($0) } }
  var double: Double? { digits.flatMap { Double($0) } }
  var array: [JSON] { if case .array(let values) = self { values } else { [] } }
  var members: [Member] { if case .object(let members) = self { members } else { [] } }
  var keys: [String] { members.map(\.key) }
}
