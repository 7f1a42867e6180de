import Bytes
import PlainText

/// The amount `"rest"` of a leg: the group's total, less what the earlier such legs took.
///
/// A record has a u8 that is 0 without `amount_max`, 1 if a ``DecimalAmount`` follows, and 2 for 0.
package enum RestAmount: Hashable, Sendable {
  case whole
  case atMost(DecimalAmount)
  /// The leg's `amount_max` is 0.
  case nothing

  /// The form without the decimal, which an ``OperationStep`` keeps in its `part`.
  package enum Form: UInt8, Sendable, BitwiseCopyable {
    case whole, atMost, nothing
  }

  /// The value of `amount` in requests.
  package static let word: String = "rest"
  package static let capField: String = "amount_max"

  /// Reads a leg's fields. Returns nil if its amount is not `"rest"`.
  init?(_ fields: OperationFields) throws(OperationError) {
    let cap: OperationFields.Value? = fields.given("amount_max")
    guard fields.word("amount") == "rest" else {
      guard cap == nil else { throw .invalid(Self.capField, #"absent unless amount is "rest""#) }
      return nil
    }
    guard fields.isMember else {
      throw .invalid("amount", #"a number; "rest" is only for the legs of a group with a total"#)
    }
    if cap?.withDigits({ Amount.isZero($0.bytes) }) == true {
      self = .nothing
    } else {
      self = try fields.decimal("amount_max", least: "0 or more").map(Self.atMost) ?? .whole
    }
  }

  package init?(_ step: OperationStep) {
    guard let form = step.rest else { return nil }
    self = step.part.map(Self.atMost) ?? (form == .whole ? .whole : .nothing)
  }

  /// Reads the part of a record that ``encode(into:)`` wrote into a step.
  static func read(
    into step: inout OperationStep, from reader: inout ByteReader, in bytes: borrowing RawSpan
  )
    throws(DecodeError)
  {
    step.rest = Form(rawValue: try reader.choice(upTo: Form.nothing.rawValue, in: bytes))
    if step.rest == .atMost { step.part = try DecimalAmount(from: &reader, in: bytes) }
  }

  func encode(into writer: inout ByteWriter) {
    switch self {
    case .whole: writer.integer(Form.whole.rawValue)
    case .nothing: writer.integer(Form.nothing.rawValue)
    case .atMost(let cap):
      writer.integer(Form.atMost.rawValue)
      cap.encode(into: &writer)
    }
  }

  /// The leg's `amount_max` as a JSON number, or nil if it has none.
  package var capText: String? {
    switch self {
    case .whole: nil
    case .atMost(let cap): cap.text
    case .nothing: "0"
    }
  }

  var text: String { "the rest of the total" + (capText.map { " up to \($0)" } ?? "") }

  /// Writes the members `rest` and `amount_max`. A response never has `"amount": "rest"`, because
  /// clients read that field as a number.
  func write(to json: inout JSONWriter, _ currency: Currency?, _ shown: ShownFields) {
    let style: AmountStyle = shown.amounts
    if shown.isRequest { json.member("amount", Self.word) } else { json.member("rest", true) }
    switch self {
    case .whole: break
    case .atMost(let cap): cap.write("amount_max", in: currency, to: &json, as: style)
    case .nothing:
      json.key("amount_max")
      json.decimal(
        text: currency.map { Amount.text(minorUnits: 0, currency: $0) } ?? "0", as: style)
    }
  }
}
