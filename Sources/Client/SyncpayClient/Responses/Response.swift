/// A value that is read from the JSON of a response. A missing field is an error, never a default.
package protocol Response: Sendable {
  init(reading json: JSONDocument) throws(FieldError)
}

/// A field of a response that is missing, or has another type than the API describes.
package struct FieldError: Error, CustomStringConvertible {
  fileprivate var path: [String] = []

  package var description: String {
    "its response has no valid " + (path.isEmpty ? "JSON" : "field " + path.joined(separator: "."))
  }
}

/// Returns a part of a response, or throws if it is missing.
package func require<Value>(_ value: Value?) throws(FieldError) -> Value {
  guard let value else { throw FieldError() }
  return value
}

extension JSONDocument: Response {
  package init(reading json: JSONDocument) { self = json }

  /// Returns a field that must be present, if only as null.
  package func field<Value: Response>(_ name: String) throws(FieldError) -> Value {
    do throws(FieldError) { return try Value(reading: try require(self[name])) } catch {
      throw FieldError(path: [name] + error.path)
    }
  }

  /// Returns a field that the API may omit.
  package func optional<Value: Response>(_ name: String) throws(FieldError) -> Value? {
    self[name] == nil ? nil : try field(name) as Value?
  }
}

extension String: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = try require(json.text)
  }
}

extension Int: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = try require(json.integer)
  }
}

extension Bool: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = try require(json.bool)
  }
}

extension Optional: Response where Wrapped: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = json == .null ? nil : try Wrapped(reading: json)
  }
}

extension Array: Response where Element: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = try require(json.elements).map(Element.init(reading:))
  }
}

extension Dictionary: Response where Key == String, Value: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    var all: Self = [:]
    for member in try require(json.members) {
      all[member.name] = try json.field(member.name) as Value
    }
    self = all
  }
}

/// A time or a duration that a response has in seconds.
package struct Seconds: Response {
  /// The digits of the response.
  package let text: String
  package let nanoseconds: Int64

  package init(reading json: JSONDocument) throws(FieldError) {
    text = try require(json.text)
    nanoseconds = try require(json.nanoseconds)
  }
}

/// A response together with its JSON, for a command that prints all fields.
package struct WithJSON<Value: Response>: Sendable {
  package let value: Value
  package let json: JSONDocument
}

extension WithJSON: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self.init(value: try Value(reading: json), json: json)
  }
}

extension ExactAmount: Response {
  package init(reading json: JSONDocument) throws(FieldError) { self = try require(json.amount) }
}
