import LedgerRecords
import Bytes
import PlainText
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
  var submissions: [SubmittedRecords] { valid.submissions }
  private var valid: PaymentsInPlace
  /// The id of each payment of the request; nil for those in ``refusals``.
  private(set) var ids: [TransactionID?] = []
  /// The other payments, by their position in the request.
  private(set) var refusals: [Int: Refusal] = [:]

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
    valid = PaymentsInPlace(rules: rules, principal: party.principal)
    self.party = party
    self.key = key
    self.rules = rules
    self.countMax = countMax
    self.makeID = makeID
  }

  /// Reads an array or lines. A line that is not valid JSON is one refused payment.
  mutating func read(_ bytes: borrowing RawSpan, isLines: Bool) throws(HTTPProblem) {
    for element in try JSONList.elements(bytes, isLines: isLines, countMax: countMax) {
      add(bytes.extracting(element))
    }
  }

  private mutating func add(_ payment: borrowing RawSpan) {
    var id: [UInt8]?
    do throws(HTTPProblem) {
      var reader = PaymentBodyReader(payment)
      try reader.read(payment)
      if let ranges = reader.ranges, party.covers(payment.extracting(ranges.sender)),
        let id = valid.add(ranges, in: payment)
      {
        return ids.append(id)
      }
      let others: [String] = try reader.adoptOthers(payment)
      let unread: String? = others.first { $0 != "type" || !reader.statesType }
      var request = reader.request(payment)
      if request.transactionID == nil {
        request.transactionID = try key.id(position: ids.count + 1)
      }
      id = request.transactionID
      let draft = try party.draft(
        request, unread: unread.map { .unread($0) }, rules: rules, makeID: makeID)
      guard id != nil else { throw .transactionIDMissing }
      valid.submissions.append(draft)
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
        refusal.problem.writeItem(id: refusal.id, to: &json)
      }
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
      problem?.writeItem(id: id.bytes, to: &json)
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
}
