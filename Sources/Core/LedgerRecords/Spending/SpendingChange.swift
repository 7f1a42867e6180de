import Bytes
import PlainText

/// What a request says about the spending limits of an account.
///
/// A record has ``flag`` in a byte of its own flags. Then follows one limit, or a u8 count and the
/// limits. A change of one limit has u8 1 before it, and its removal is u8 0.
package enum SpendingChange: Hashable, Sendable {
  /// The field `spending_limit`. It replaces the limit with the shortest period and any with its
  /// own period. Nil removes all limits.
  case one(SpendingLimit?)
  /// The field `spending_limits`, which replaces all limits. Invariant: the periods ascend.
  case all([SpendingLimit])

  package static let listField: String = "spending_limits"
  /// The bits of ``flag``.
  static let flags: UInt8 = 6

  /// Reads the fields of a request. Returns nil if it has neither. With `ignoresEmpty`, null and an
  /// empty list count as absent.
  init?(_ fields: OperationFields, in currency: Currency, ignoresEmpty: Bool) throws(OperationError)
  {
    let one: SpendingChange? = try Self.one(in: fields, currency)
    let list: SpendingChange? = try Self.list(in: fields, currency)
    let given: [SpendingChange] = [one, list].compactMap(\.self).filter {
      !ignoresEmpty || !$0.limits.isEmpty
    }
    guard given.count < 2 else {
      throw .invalid(Self.listField, "absent if the request has \(SpendingLimit.fieldName)")
    }
    guard let change = given.first else { return nil }
    self = change
  }

  private static func one(in fields: OperationFields, _ currency: Currency) throws(OperationError)
    -> SpendingChange?
  {
    let name: String = SpendingLimit.fieldName
    let invalid: OperationError = .invalid(name, "null, or " + SpendingLimit.expectation)
    guard let value = fields[FieldName(name)] else { return nil }
    if case .null = value { return .one(nil) }
    guard case .object(let inner) = value,
      let limit = try SpendingLimit(inner, of: name, in: currency)
    else { throw invalid }
    return .one(limit)
  }

  private static func list(in fields: OperationFields, _ currency: Currency) throws(OperationError)
    -> SpendingChange?
  {
    guard let value = fields[FieldName(listField)] else { return nil }
    if case .null = value { return .all([]) }
    let invalid: OperationError = .invalid(
      listField,
      "an array with at most one limit for each period, each " + SpendingLimit.expectation)
    guard case .objects(let array) = value else { throw invalid }
    var limits: [SpendingLimit] = []
    for object in array.objects {
      guard let limit = try SpendingLimit(object, of: listField, in: currency) else {
        throw invalid
      }
      limits.append(limit)
    }
    limits.sort { $0.period < $1.period }
    guard limits.areInOrder else { throw invalid }
    return .all(limits)
  }

  /// The limits that the request states.
  package var limits: [SpendingLimit] {
    switch self {
    case .one(let limit): limit.map { [$0] } ?? []
    case .all(let limits): limits
    }
  }

  /// Returns the limits that an account has after the change. Its `earlier` ones ascend by period.
  package func applied(to earlier: [SpendingLimit]) -> [SpendingLimit] {
    guard case .one(let limit?) = self else { return limits }
    return earlier.dropFirst().filter { $0.period != limit.period } + [limit]
  }

  var flag: UInt8 { if case .one = self { 2 } else { 4 } }

  /// Reads the change that `flags` announce, if any. `mayRemove` is false for a new account.
  init?(flags: UInt8, mayRemove: Bool, from reader: inout ByteReader, in bytes: borrowing RawSpan)
    throws(DecodeError)
  {
    guard flags & Self.flags != 0 else { return nil }
    let isOne: Bool = flags & Self.flags == 2
    let most = UInt8(isOne ? 1 : SpendingPeriod.allCases.count)
    var limits: [SpendingLimit] = []
    for _ in 0..<(isOne && !mayRemove ? 1 : try reader.choice(upTo: most, in: bytes)) {
      limits.append(try SpendingLimit(from: &reader, in: bytes))
    }
    guard flags & Self.flags != Self.flags, limits.areInOrder, mayRemove || !limits.isEmpty else {
      throw .invalidField("operation.spending_limit", offset: reader.offset)
    }
    self = isOne ? .one(limits.first) : .all(limits)
  }

  func encode(mayRemove: Bool, into writer: inout ByteWriter) {
    precondition(limits.areInOrder && (mayRemove || !limits.isEmpty))
    if mayRemove || flag != 2 { writer.integer(UInt8(limits.count)) }
    for limit in limits { limit.encode(into: &writer) }
  }

  /// Describes the change for display.
  func words(in currency: Currency) -> [String] {
    guard !limits.isEmpty else { return ["no spending limit"] }
    let texts: [String] = limits.map { $0.text(in: currency) }
    guard case .all = self else { return texts }
    return texts + ["no other spending limit"]
  }

  func write(to json: inout JSONWriter, _ currency: Currency, as style: AmountStyle) {
    switch self {
    case .one(let limit):
      json.key("spending_limit")
      guard let limit else { return json.null() }
      json.object { $0.members(of: limit, currency, as: style) }
    case .all(let limits):
      json.member("spending_limits", list: limits) { json, limit in
        json.object { $0.members(of: limit, currency, as: style) }
      }
    }
  }
}
