import Bytes
import JSONText
import Ledger
import Replica

/// The payments of a request in JSON: an array of objects, or one object in each line. Each object
/// is that of ``PaymentBody``.
struct PaymentList {
  /// A payment that is not submitted.
  struct Refusal {
    /// Its id, as the client wrote it; nil if it has none that can be read.
    var id: [UInt8]?
    var problem: HTTPProblem
  }

  /// The valid payments, in order.
  private(set) var submissions: [SubmittedRecords] = []
  /// The id of each payment of the request; nil for those in ``refusals``.
  private(set) var ids: [TransactionID?] = []
  /// The other payments, by their position in the request.
  private(set) var refusals: [Int: Refusal] = [:]
  /// The keys that were not read, by the position of their payment.
  private var ignored: [Int: [String]] = [:]

  private let party: RequestParty
  private let key: IdempotencyKey
  private let rules: PaymentRules
  private let countMax: Int
  private let makeID: () -> TransactionID

  /// No payments yet. `party`: who sent them. `countMax`: most payments of one request.
  init(
    from party: RequestParty, key: IdempotencyKey, rules: PaymentRules, countMax: Int,
    makeID: @escaping () -> TransactionID
  ) {
    self.party = party
    self.key = key
    self.rules = rules
    self.countMax = countMax
    self.makeID = makeID
  }

  /// Reads an array. Throws if it is not valid JSON as a whole: then nobody can tell its payments
  /// apart.
  mutating func readArray(_ bytes: borrowing RawSpan) throws(HTTPProblem) {
    let (value, elements): (JSONValue, [Range<Int>])
    do { (value, elements) = try Self.elements(bytes, countMax: countMax + 1) } catch {
      throw error.reason == .empty ? .noPayments : HTTPProblem(error, field: nil)
    }
    guard case .array = value else { throw .listNotArray(value.noun) }
    guard elements.count <= countMax else { throw .tooManyPayments(limit: countMax) }
    for element in elements { add(bytes.extracting(element)) }
  }

  /// The first value, and the places of its elements if it is an array. Stops after `countMax`
  /// elements; otherwise the whole text is checked.
  private static func elements(
    _ bytes: borrowing RawSpan, countMax: Int
  ) throws(JSONError) -> (JSONValue, [Range<Int>]) {
    // Only the payment that exceeds the limits of a payment is refused for that.
    let limits = JSONLimits(
      depthMax: JSONLimits.depthCeiling, stringByteCountMax: bytes.byteCount,
      numberByteCountMax: max(bytes.byteCount, 1))
    var scanner = JSONScanner(bytes, limits: limits)
    var elements: [Range<Int>] = []
    let value = try scanner.value(in: bytes)
    guard case .array = value else { return (value, []) }
    while try scanner.element(in: bytes) {
      guard elements.count < countMax else { return (value, elements) }
      let start = scanner.offset
      try scanner.skip(in: bytes)
      elements.append(start..<scanner.offset)
    }
    try scanner.finish(in: bytes)
    return (value, elements)
  }

  /// Reads lines. Empty lines are skipped. A line that is not valid JSON is one refused payment.
  mutating func readLines(_ bytes: borrowing RawSpan) throws(HTTPProblem) {
    var start = 0
    while start < bytes.byteCount {
      var end = start
      var isEmpty = true
      while end < bytes.byteCount {
        let byte = bytes.unsafeLoad(fromByteOffset: end, as: UInt8.self)
        if byte == UInt8(ascii: "\n") { break }
        if byte != UInt8(ascii: " "), byte != UInt8(ascii: "\t"), byte != UInt8(ascii: "\r") {
          isEmpty = false
        }
        end += 1
      }
      if !isEmpty {
        guard ids.count < countMax else { throw .tooManyPayments(limit: countMax) }
        add(bytes.extracting(start..<end))
      }
      start = end + 1
    }
  }

  private mutating func add(_ payment: borrowing RawSpan) {
    var id: [UInt8]?
    do throws(HTTPProblem) {
      var (request, others) = try PaymentBody.request(payment)
      if !others.isEmpty { ignored[ids.count] = others }
      if request.transactionID == nil {
        request.transactionID = try key.id(position: ids.count + 1)
      }
      id = request.transactionID
      var draft = try PaymentBody.draft(request, rules: rules, makeID: makeID)
      try party.require(draft.sender, field: "sender")
      draft.principal = party.principal
      submissions.append(draft)
      ids.append(draft.id)
    } catch {
      refusals[ids.count] = Refusal(
        id: id ?? PaymentBody.transactionID(payment), problem: error)
      ids.append(nil)
    }
  }
}

extension PaymentList {
  /// The answer: an object for each payment of the request, in order; an array, or lines.
  ///
  /// `results` has one element for each submitted payment. `problem`: why a payment was not made;
  /// nil if it was.
  func answer(
    _ results: [SubmissionResult], isLines: Bool,
    problem: (SubmissionResult, TransactionID) -> HTTPProblem?
  ) -> [UInt8] {
    var json = JSONWriter(capacity: 128 * ids.count)
    if !isLines { json.beginArray() }
    var rest = results[...]
    for (position, id) in ids.enumerated() {
      json.beginObject()
      if let id, let result = rest.popFirst() {
        write(result, id, problem(result, id), to: &json)
      } else if let refusal = refusals[position] {
        write(refusal.problem, refusal.id, to: &json)
      }
      json.ignoredFields(ignored[position] ?? [])
      json.endObject()
      if isLines { json.endLine() }
    }
    if !isLines { json.endArray() }
    return json.bytes
  }

  private func write(
    _ result: SubmissionResult, _ id: TransactionID, _ problem: HTTPProblem?,
    to json: inout JSONWriter
  ) {
    let (sequence, isDuplicate): (EventSequence, Bool)
    switch result {
    case .applied(let applied, _, _): (sequence, isDuplicate) = (applied, false)
    case .duplicate(let first): (sequence, isDuplicate) = (first, true)
    case .rejected, .refused:
      if let problem { write(problem, id.bytes, to: &json) }
      return
    }
    json.key("status")
    json.string("success")
    json.key("transaction_id")
    json.string(utf8: id.bytes)
    json.key("event")
    json.beginObject()
    json.key("sequence")
    json.integer(sequence.rawValue)
    json.key("duplicate")
    json.boolean(isDuplicate)
    json.endObject()
  }

  private func write(_ problem: HTTPProblem, _ id: [UInt8]?, to json: inout JSONWriter) {
    json.key("status")
    json.string("error")
    if let id {
      json.key("transaction_id")
      json.string(utf8: id)
    }
    problem.write(to: &json)
    json.key("http_status")
    json.integer(problem.status)
  }
}
