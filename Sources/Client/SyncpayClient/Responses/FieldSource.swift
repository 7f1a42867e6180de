/// The JSON that a value was read from, for its generated properties. It takes no part in
/// comparisons, so a node that sends further fields does not make equal values differ.
struct FieldSource: Hashable, Sendable {
  private let document: JSONDocument

  init(_ document: JSONDocument) { self.document = document }

  subscript(name: String) -> JSONDocument? { document[name] }

  static func == (left: FieldSource, right: FieldSource) -> Bool { true }
  func hash(into hasher: inout Hasher) {}
}

extension JSONDocument {
  /// An object of texts, such as metadata.
  var pairs: [String: String] {
    Dictionary((members ?? []).map { ($0.name, $0.value.text ?? "") }) { $1 }
  }
}
