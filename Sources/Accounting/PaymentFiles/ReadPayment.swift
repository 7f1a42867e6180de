package import LedgerRecords
import PlainText

/// A payment of a file, in the form that nodes take. They may still refuse it.
package struct ReadPayment: Sendable {
  var row: FileRow
  /// The number in the payment's generated id, or nil if the file gave it an id.
  package var idNumber: Int?
  /// The ledger's currencies, from ``ReadingOptions``.
  var currencies = CurrencyList()

  /// For an entry of a journal: its legs, of which ``row`` has the first, or why it has none.
  var entry: Result<[JournalLeg], RowProblem>?

  /// Whether the payment is an entry of a journal.
  package var isEntry: Bool { entry != nil }

  /// The payment itself, or a payment for each leg of an entry.
  package var legs: [ReadPayment] {
    guard let legs = groupLegs else { return [self] }
    return legs.map { leg in
      var payment: ReadPayment = self
      payment.entry = .success([leg])
      payment.row.take(leg)
      return payment
    }
  }

  private var groupLegs: [JournalLeg]? {
    if case .success(let legs) = entry, legs.count > 1 { legs } else { nil }
  }

  /// About the length of the request.
  var byteCount: Int {
    (groupLegs ?? []).reduce(row.byteCount) {
      $0 + $1.sender.name.count + $1.receiver.name.count + 128
    }
  }

  /// Whether the payment's ``operation(hasMetadata:)`` ignores the limits of its accounts.
  package var isForced: Bool = false

  /// The line on which the payment begins, from 1.
  package var line: Int { row.line }

  /// Returns the text of a field, or empty if it is absent.
  package subscript(field: FileField) -> String { row[field]?.bytes.text ?? "" }

  /// The payment's id, or empty if it has none.
  package var id: [UInt8] { row.id?.bytes ?? [] }

  /// Whether the payment is a row of an export.
  package var isExported: Bool { row.isExported }

  /// For a row of an export whose generated id contains `~`, the sequence of its event.
  package var sequence: UInt64? { row.sequence }

  /// What a pain.001 says of the payment besides its fields.
  package var transfer: CreditTransfer? { row.transfer }

  /// Returns the same payment with another id.
  package func with(id: [UInt8]) -> ReadPayment {
    var other = self
    other.row.id = Cell(bytes: id)
    return other
  }

  /// The same payment without a value date.
  package var undated: ReadPayment {
    var other: ReadPayment = self
    other.row.date = nil
    return other
  }

  /// Returns a payment of a pain.001 as a file with another digest has it. With nil, it has none
  /// of the metadata that identifies its file, like a payment that was made before version 2.0.
  package func with(fileDigest: String?) -> ReadPayment {
    var other: ReadPayment = self
    other.row.metadata = []
    guard let fileDigest, let transfer else { return other }
    other.row.metadata = [
      (Array(CreditTransfer.messageKey.utf8), Array(transfer.messageID.utf8)),
      (Array(CreditTransfer.digestKey.utf8), Array(fileDigest.utf8)),
    ]
    return other
  }

  /// The cell of a proposal's ``PaymentFile/basisColumn``, or empty if it has none.
  package var proposalBasis: String {
    row.metadata.first { $0.key.elementsEqual(PaymentFile.basisColumn.utf8) }?.value.text ?? ""
  }

  /// The payment as 1.2.0 read it from a pain.001.
  package var earlier: ReadPayment {
    var other = self
    for (field, text) in transfer?.earlier ?? [] {
      other.row[field] = text.isEmpty ? nil : Cell(bytes: text)
    }
    return other
  }

  /// The request, a JSON object in one line.
  package var body: [UInt8] { request { _ in } }

  /// Returns the payment as an operation for `POST /v1/operations`. With `hasMetadata`, it includes
  /// the payment's metadata or that of its ``transfer``.
  package func operation(hasMetadata: Bool) -> [UInt8] {
    request { json in
      if groupLegs == nil {
        writeType(to: &json)
      } else {
        json.member("type", "group")
        json.key("operations")
        json.beginArray()
        for leg in legs {
          json.beginObject()
          leg.writeMovement(to: &json)
          writeType(to: &json)
          json.endObject()
        }
        json.endArray()
      }
      guard hasMetadata, transfer != nil || !row.metadata.isEmpty else { return }
      json.key("metadata")
      json.beginObject()
      for (key, value) in transfer?.metadata ?? [] {
        json.key(key)
        json.string(utf8: value)
      }
      for (key, value) in row.metadata {
        json.key(utf8: key)
        json.string(utf8: value)
      }
      json.endObject()
    }
  }

  /// The value date, like 2026-01-02, or empty if the payment has none.
  package var valueDate: String { row.date?.bytes.text ?? "" }

  /// The payment's value date, or nil if it has none.
  package var day: Day? { row.date.flatMap { Day(text: $0.bytes) } }

  private func request(_ more: (inout JSONWriter) -> Void) -> [UInt8] {
    var json = JSONWriter(capacity: 256)
    json.beginObject()
    json.add("transaction_id", row.id)
    if groupLegs == nil { writeMovement(to: &json) }
    json.add("reference", row.reference)
    json.add("value_date", row.date)
    more(&json)
    json.endObject()
    return json.bytes
  }

  private func writeMovement(to json: inout JSONWriter) {
    json.add("sender", row.sender)
    json.add("receiver", row.receiver)
    json.add("amount", row.amount)
    json.add("currency", row.currency)
  }

  private func writeType(to json: inout JSONWriter) {
    json.member("type", "payment")
    if isForced { json.member("force", true) }
  }

  /// The payment as a line of CSV with ``PaymentFile/columns``, and its date if it has one.
  /// Formulas are guarded.
  package var csv: String {
    PaymentFile.fields.map { Escaping.csv([self[$0]], guardsFormulas: $0 != .amount) }
      .joined(separator: ",") + (row.date.map { "," + $0.bytes.text } ?? "")
  }

  /// Returns the ``draft()`` of each leg.
  package func drafts() throws(RowProblem) -> [PaymentDraft] {
    if case .failure(let problem) = entry { throw problem }
    return try legs.map { leg throws(RowProblem) in
      do throws(PaymentProblem) { return try leg.draft() } catch {
        throw RowProblem(error, of: leg.row)
      }
    }
  }

  /// Returns the payment as a node would record it. Throws if every node refuses it, whatever its
  /// settings.
  package func draft() throws(PaymentProblem) -> PaymentDraft {
    if row.id?.isText == false { throw .notText(.transactionID) }
    if row.sender?.isText == false { throw .notText(.sender) }
    if row.receiver?.isText == false { throw .notText(.receiver) }
    if row.amount?.kind == .other { throw .amountNotANumber }
    if row.currency?.isText == false { throw .notText(.currency) }
    if row.reference?.isText == false { throw .notText(.reference) }
    let request = PaymentRequest(
      amount: row.amount?.bytes, sender: row.sender?.bytes, receiver: row.receiver?.bytes,
      currency: row.currency?.bytes, transactionID: row.id?.bytes,
      reference: row.reference?.bytes)
    var rules = PaymentRules.widest
    rules.definedCurrencies = currencies
    return try PaymentDraft(validating: request, rules: rules) {
      TransactionID(high: 0, low: 0)
    }
  }
}

extension IBAN {
  /// Returns whether a name is an IBAN with wrong check digits, or with a digit more or less.
  package static func isMistyped(_ name: [UInt8]) -> Bool {
    guard let iban = IBAN(name), !iban.isValid else { return false }
    return [name, name + [0x30], name.dropLast()].contains { IBAN($0)?.hasItsLength == true }
  }
}

extension JSONWriter {
  fileprivate mutating func add(_ name: StaticString, _ cell: Cell?) {
    guard let cell else { return }
    key(name)
    if cell.isText { string(utf8: cell.bytes) } else { verbatim(cell.bytes) }
  }
}
