import LedgerRecords
import Bytes
import HybridTime
import PlainText
import NodeAPI
import Replica
import SegmentLog
import SyncpayClient

/// Fuzzing of the bodies of payment requests and operator requests.
enum BodyFuzzing {
  private static let madeID = TransactionID(high: 1, low: 2)

  /// Parses the body as a payment, as operations and as each operator request.
  static func run(_ bytes: [UInt8]) {
    checkPayment(bytes)
    OperationFuzzing.run(bytes)
    for action in OperatorAction.allCases { checkOperator(action, bytes) }
    let now: Int64 = ClockMove.times.upperBound - 1_000_000_000_000
    if let target = try? ClockMove(parsing: bytes.span.bytes).target(from: now) {
      precondition(target >= now && ClockMove.times.contains(target), "a clock only moves forward")
    }
    checkFields(String(decoding: bytes, as: UTF8.self))
    checkSearch(String(decoding: bytes, as: UTF8.self))
    checkResponse(bytes)
  }

  /// Parses the same text as the client parses the response to a batch request.
  private static func checkResponse(_ bytes: [UInt8]) {
    for text in [bytes, #"[{"code":"applied","field":"#.utf8 + bytes + "}]".utf8] {
      guard let items = try? BatchItem.all(in: text) else { continue }
      let whole: [JSONDocument]? = (try? JSONDocument(parsing: text))?.elements
      precondition(items.map(\.document) == whole, "the items are the elements of the array")
    }
  }

  /// Parses the same text as the query of a search.
  private static func checkSearch(_ text: String) {
    do {
      let mark = try SearchQuery(text: text[...]).mark
      let turned = text.split(separator: "&").reversed().joined(separator: "&")
      let other = try? SearchQuery(text: turned[...])
      precondition(other?.mark ?? mark == mark, "the order of parameters does not count")
    } catch { precondition(error.status == 400, "an invalid query gives 400") }
  }

  /// Parses the same text as the header fields `Last-Event-ID` and `Retry-After`.
  private static func checkFields(_ text: String) {
    if let position = EventPosition(text) {
      precondition(EventPosition(position.description) == position, "a position is read again")
    }
    let delay = HTTPDate.delay(retryAfter: text, date: nil, now: 1 << 31) ?? .zero
    precondition((.zero ... .seconds(3600)).contains(delay), "a delay is at most an hour")
  }

  // MARK: A payment

  private static func checkPayment(_ bytes: [UInt8]) {
    guard let draft = draft(bytes) else { return }
    precondition(isJSON(bytes), "an accepted payment is valid JSON")
    checkAmount(draft, bytes)
    checkRecord(draft)
    let rewritten = text(of: draft)
    guard let again = self.draft(rewritten) else {
      preconditionFailure("a payment can be written as JSON and accepted again")
    }
    precondition(again == draft, "a payment written as JSON is accepted as the same payment")
  }

  private static func draft(_ bytes: [UInt8]) -> PaymentDraft? {
    let ignored = try? PaymentBody.ignoredContent(bytes.span.bytes)
    do throws(HTTPProblem) {
      let draft = try PaymentBody.draft(bytes.span.bytes, rules: PaymentRules(), makeID: { madeID })
      precondition(ignored != nil, "the ignored contents of a valid body can be read")
      return draft
    } catch {
      precondition((400..<500).contains(error.status), "an invalid body gives a 4xx status")
      return nil
    }
  }

  private static func isJSON(_ bytes: [UInt8]) -> Bool {
    do throws(JSONError) {
      try JSONScanner.check(bytes.span.bytes, limits: PaymentBody.limits)
      return true
    } catch {
      return false
    }
  }

  /// Checks that the amount in minor units equals the number in the text exactly.
  private static func checkAmount(_ draft: PaymentDraft, _ bytes: [UInt8]) {
    guard let written = try? amountText(bytes) else {
      preconditionFailure("an accepted payment has an amount")
    }
    let counted = Amount.formatted(
      minorUnits: draft.amountMinorUnits, exponent: draft.currency.exponent)
    precondition(DecimalNumber(written) == DecimalNumber(counted), "amounts are parsed exactly")
  }

  /// The characters of the amount, found by scanning the members of the JSON object.
  private static func amountText(_ bytes: [UInt8]) throws(JSONError) -> [UInt8]? {
    let span = bytes.span.bytes
    var scanner = JSONScanner(span, limits: PaymentBody.limits)
    guard case .object = try scanner.value(in: span) else { return nil }
    var found: [UInt8]?
    while let key = try scanner.member(in: span) {
      let (name, value) = (key.text(in: span), try scanner.value(in: span))
      if PaymentField(loosely: name) == .amount {
        if case .number(let number) = value { found = number.text(in: span) }
        if case .string(let digits) = value { found = digits.utf8(in: span) }
        if name == "amount" { break }
      }
      try scanner.skipRest(of: value, in: span)
    }
    return found
  }

  /// Checks that an accepted payment can be encoded as a record and decoded again.
  private static func checkRecord(_ draft: PaymentDraft) {
    var writer = ByteWriter()
    draft.encode(stamp: Samples.stamp(1), into: &writer)
    let span = writer.bytes.span.bytes
    var cursor = RecordCursor(span)
    guard let record = try? cursor.next(in: span),
      let view = try? TransferView(record, in: span)
    else { preconditionFailure("a payment can be encoded as a record") }
    precondition(view.draft(in: span) == draft, "a record preserves the whole payment")
    precondition(
      draft.unstamped.stamped(Samples.stamp(1)) == writer.bytes,
      "a payment has exactly one encoding")
  }

  private static func text(of draft: PaymentDraft) -> [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.key("amount")
    writer.decimal(draft.amountMinorUnits, decimals: draft.currency.exponent)
    writer.key("currency")
    writer.string(draft.currency.code)
    writer.key("sender")
    writer.string(utf8: draft.sender)
    writer.key("receiver")
    writer.string(utf8: draft.receiver)
    if let reference = draft.reference {
      writer.key("reference")
      writer.string(utf8: reference)
    }
    writer.key("transaction_id")
    writer.string(utf8: draft.id.bytes)
    writer.endObject()
    return writer.bytes
  }

  // MARK: An operator's request

  private static func checkOperator(_ action: OperatorAction, _ bytes: [UInt8]) {
    let request: OperatorRequest
    do throws(HTTPProblem) {
      request = try OperatorBody.request(action, bytes.span.bytes)
    } catch {
      precondition((400..<500).contains(error.status), "an invalid body gives a 4xx status")
      return
    }
    precondition(isJSON(bytes), "an accepted operator request is valid JSON")
    let frame = PeerFrameFuzzing.encoded(.operatorRequest(context: 1, request))
    var opener = BatchOpener()
    guard
      case .operatorRequest(1, let again, _)? = try? PeerFrame.decode(
        frame.span.bytes, opener: &opener)
    else { preconditionFailure("an operator request can be forwarded to the leader") }
    precondition(again == request, "forwarding preserves the operator request")
    if case .setPolicy(let key, let value) = request {
      precondition(key.range.contains(value), "a policy value is within its range")
    }
  }
}

/// A decimal number in canonical form: its digits without leading and trailing zeros, and the power
/// of ten of the last digit. It is parsed character by character, without arithmetic that could
/// round.
struct DecimalNumber: Equatable {
  private(set) var digits: [UInt8] = []
  private(set) var power = 0

  /// Parses a valid, non-negative JSON number (RFC 8259 §6).
  init(_ text: [UInt8]) {
    let mark = text.firstIndex { $0 | 0x20 == UInt8(ascii: "e") } ?? text.endIndex
    let mantissa = text[..<mark]
    let point = mantissa.firstIndex(of: UInt8(ascii: ".")) ?? mark
    digits = mantissa.filter { $0 != UInt8(ascii: ".") }
    power = -max(0, mark - point - 1)
    if mark < text.endIndex {
      let exponent = String(decoding: text[(mark + 1)...], as: UTF8.self)
      power += Int(exponent) ?? 0
    }
    while digits.last == UInt8(ascii: "0") {
      digits.removeLast()
      power += 1
    }
    digits = Array(digits.drop { $0 == UInt8(ascii: "0") })
    if digits.isEmpty { power = 0 }
  }
}

/// Valid bodies, and bodies with small errors.
enum BodySeeds {
  static var all: [[UInt8]] {
    texts.map { Array($0.utf8) } + OperationFuzzing.seeds
  }

  private static let texts = [
    #"{"amount":150.75,"sender":"alice","receiver":"bob"}"#,
    #"{"amount":1.5e2,"sender":" al\u0069ce ","receiver":"b","currency":"JPY"}"#,
    #"{"amount":0.010,"sender":"a","receiver":"b","currency":"EUR","transaction_id":"t-1","#
      + #""reference":"R\u00e9f \ud83d\ude00 \"\\\/\b\f\n\r\t"}"#,
    #"{"amount":1000000.00E-0,"sender":"山田","receiver":"Zoë","reference":"","currency":"KWD"}"#,
    #"{"amount":100000000e-2,"sender":"a","receiver":"b","transaction_id":"#
      + #""txn_01M81XT5K0JS4SKD8B4BKSDY44"}"#,
    #"{"note":{"deep":[1,{"x":null},[],{}]},"":0,"Amount":"x","amount":1,"#
      + #""sender":"a","receiver":"b"}"#,
    #" [ 1 , -2.5e+3 , true , false , null , "x" ] "#,
    #"{"action":"add","id":4,"peer":"10.0.0.4:6001","client":"[::1]:5001"}"#,
    #"{"action":"replace","id":"3","with":4}"#, #"{"action":"promote","id":4}"#,
    #"{"action":"demote","id":4}"#, #"{"action":"remove","id":1023}"#,
    #"{"action":"rotate_key","id":3}"#, "{}", #"{"to":2}"#,
    #"{"key":"clock.policy","value":"refuse"}"#, #"{"key":"segment.bytes","value":1048576}"#,
    #"{"key":"accounts.overdraft","value":"no"}"#, "812-9f3a61c07be2d415",
    "metadata.a=1&metadata.%C3%A9=+&reference=x&type=hold,group&from=2026-01-01",
    "original=h&order=asc&account=a&status=applied&limit=5&cursor=s1f-0",
    "Sun, 06 Nov 1994 08:49:37 GMT", "Sun Nov  6 08:49:37 1994",
  ]
}
