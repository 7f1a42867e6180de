/// A violated property.
package struct Violation: Error, Hashable, Sendable, CustomStringConvertible {
  /// Name of the property.
  package let property: String
  /// What was observed instead.
  package let detail: String

  /// Creates a violation of `property`.
  package init(_ property: String, _ detail: String) {
    self.property = property
    self.detail = detail
  }

  /// The property and what was observed.
  package var description: String { "\(property): \(detail)" }
}
