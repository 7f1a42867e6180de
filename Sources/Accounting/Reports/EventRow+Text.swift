package import Bytes
package import LedgerRecords
import PlainText

extension EventRow {
  /// Returns the row as a payment, if it is one.
  func payment(of operation: ClientOperation) -> PaymentDraft? {
    movement.map(operation.payment) ?? operation.payment(moved: moved)
  }

  /// Describes the request in words, followed by any postings that the request itself does not
  /// state.
  func text(_ record: Record, in records: borrowing RawSpan) throws(DecodeError) -> String {
    let text: String
    if let operation = try record.detailedOperation(in: records) {
      let content = content(of: operation)
      text =
        member == nil
        ? try record.content(in: records).text : "\(operation.id.text): \(content.text)"
      guard content.isBalancing || !content.references.isEmpty else { return text }
    } else if case .expiry(let id) = part {
      text = "\(id.text): \(try record.content(in: records).text)"
    } else {
      text = try record.content(in: records).text
    }
    let made = steps.map { step in
      let currency = step.sender.currency
      return "\(Amount.text(minorUnits: step.entry.statedUnits, currency: currency)) "
        + "\(currency.code) \(ReportText.safe(step.sender.name)) → "
        + ReportText.safe(step.receiver.name)
    }
    return made.isEmpty ? text : text + " (" + made.joined(separator: "; ") + ")"
  }
}

extension TextLine {
  /// Appends the details that a payment's cells lack: its type, the referenced operation, its
  /// position in a group, its value date and its principal.
  package mutating func remarks(
    on row: EventRow, _ record: Record, in records: borrowing RawSpan
  ) throws(DecodeError) {
    let principal: String? = try ClientRecord(record, in: records)?.principal(in: records)
    defer { if let principal { append(", by \(principal)") } }
    guard let operation = try record.detailedOperation(in: records) else { return }
    if let step = row.movement, let original = operation.original(of: step.entry) {
      append(", \(step.entry.type.name) of \(original.text)")
    }
    if let member = row.member { append(", member \(member)") }
    // Rows other than payments already have these details in their text.
    guard row.movement != nil || record.isPayment && row.moved != nil else { return }
    append(row.content(of: operation).forceText)
    if let day = operation.valueDate { append(", dated \(day)") }
  }
}

extension CSVLine {
  /// The columns of ``event(_:_:in:)``.
  package static let eventColumns = [
    "kind", "transaction_id", "sender", "receiver", "amount", "currency", "reference", "text",
  ]
  /// The columns of ``details(_:_:in:)``.
  package static let detailColumns = ["value_date", "hold", "payment", "force", "principal"]

  /// Appends the content of a row. Events other than payments also have a text.
  package mutating func event(
    _ row: EventRow, _ record: Record, in records: borrowing RawSpan
  ) throws(DecodeError) {
    let operation = try ClientRecord(record, in: records)?.operation(in: records)
    let content = operation.map(row.content)
    let isPayment = row.movement != nil || record.isPayment
    if let content {
      field(isPayment ? Payment.name : type(of: content).name)
    } else {
      field(try record.content(in: records).jsonKind)
    }
    if case .expiry(let id) = row.part {
      field(text: id.text)
    } else {
      field(text: operation?.id.text ?? "")
    }
    if operation?.isGroup == true, row.member == nil {
      for _ in 1...4 { field("") }
    } else {
      appendPosting(row, content)
    }
    field(name: operation?.reference(member: row.member) ?? [])
    field(text: isPayment ? "" : try row.text(record, in: records))
  }

  /// Appends the sender, the receiver, the amount and the currency, as far as the row has one each.
  private mutating func appendPosting(_ row: EventRow, _ content: (any OperationContent)?) {
    let asked = content?.transfer
    let only = row.steps.count == 1 ? row.steps.first : nil
    field(name: (only?.sender ?? asked?.sender)?.name ?? [])
    field(name: (only?.receiver ?? asked?.receiver)?.name ?? [])
    var currency = (row.steps.first?.sender ?? content?.accounts.first)?.currency
    if row.steps.contains(where: { $0.sender.currency != currency }) { currency = nil }
    let units: Int128? =
      row.steps.isEmpty
      ? row.moved ?? (asked?.rest == nil ? asked?.minorUnits : nil)
      : row.steps.reduce(0) { $0 + $1.entry.statedUnits }
    if let units, let currency {
      field(Amount.text(minorUnits: units, currency: currency))
    } else {
      field(content?.amount?.text ?? "")
    }
    field((currency ?? content?.definedCurrency)?.code ?? "")
  }

  /// Appends the value date, and the id of the hold or of the payment that the row refers to.
  package mutating func details(
    _ row: EventRow, _ record: Record, in records: borrowing RawSpan
  ) throws(DecodeError) {
    let operation = try record.detailedOperation(in: records)
    let isWholeGroup = operation?.isGroup == true && row.member == nil
    let original =
      isWholeGroup || operation?.content.annotation != nil
      ? nil : operation.map(row.content)?.references.first
    var id = original?.id
    if case .expiry(let hold) = row.part { id = hold }
    field(operation?.valueDate?.description ?? "")
    field(text: original?.mayBePayment == true ? "" : id?.text ?? "")
    field(text: original?.mayBePayment == true ? id?.text ?? "" : "")
    field(operation.map(row.content)?.members.contains { $0.isForced } == true ? "true" : "")
    field(text: try ClientRecord(record, in: records)?.principal(in: records) ?? "")
  }
}
