import SyncpayClient
import Books
import Bytes
import LedgerRecords
import PaymentFiles
import PlainText
import TerminalKit

/// One movement of money in an export.
struct ExportRow {
  /// The names of the columns.
  static let columns = PaymentFile.columns + PaymentFile.addedColumns + [PaymentFile.dateField]
  /// For each column its value, and whether JSON has it as a number.
  private static let values: [(path: any KeyPath<ExportRow, String> & Sendable, isNumber: Bool)] =
    columns.map { column in
      switch column {
      case "transaction_id": (\.id, false)
      case "sender": (\.sender, false)
      case "receiver": (\.receiver, false)
      case "amount": (\.amount, true)
      case "currency": (\.currency, false)
      case "reference": (\.reference, false)
      case "timestamp": (\.seconds, true)
      case "sequence": (\.sequence, true)
      case "processed_by": (\.node, false)
      case PaymentFile.dateField: (\.valueDate, false)
      default: preconditionFailure("every column has a value")
      }
    }

  /// The row's texts, each empty if it is absent.
  private var id = "", sender = "", receiver = "", amount = "", currency = "", reference = ""
  private var seconds = "", sequence = "", node = "", type = "payment"
  private var valueDate = ""
  private var isMember = false
  private var isApplied = false
  private(set) var isForced: Bool = false

  private var isMovement: Bool { type == "payment" || type == "capture" || type == "refund" }
  var movesMoney: Bool { isMovement && amount.utf8.contains { $0 > 48 } }

  /// Whether the row has all fields of a movement, or is of a type that makes none.
  private var isComplete: Bool {
    !isMovement || !(sender.isEmpty || receiver.isEmpty || amount.isEmpty || currency.isEmpty)
  }

  private init() {}

  /// Creates a row of `GET /transactions`.
  init(_ row: PaymentResponse) {
    id = row.transactionID
    sender = row.sender
    receiver = row.receiver
    amount = row.amount
    currency = row.currency
    reference = row.reference ?? ""
    seconds = row.timestamp.text
    node = row.processedBy
    valueDate = row.valueDate ?? ""
    sequence = String(row.event.sequence)
    isMember = row.member != nil
    isForced = row.force == true
    if let step = row.step { distinguish(step: step) }
  }

  /// Gives the row an id of its own.
  private mutating func distinguish(step: Int) {
    if step > 0 || isMember { id = ExportIDs.id(ofStep: step, of: id) }
  }

  /// Gives the row an id that no earlier row has.
  mutating func distinguish(from ids: inout ExportIDs) { id = ids.distinct(id, sequence: sequence) }

  /// Gives a row without a value date the day on which the books have it.
  mutating func setDate(by calendar: BookCalendar) throws(CommandFailure) {
    guard valueDate.isEmpty else { return }
    guard let sequence = UInt64(sequence), let time = JSONDocument.number(seconds).nanoseconds
    else {
      throw CommandFailure(.refused, "the node's response has no time for \(id).")
    }
    valueDate = calendar.day(of: EventSequence(sequence), time: time, valueDate: nil).description
  }

  /// Returns whether a payment of a file is this row.
  func isMade(as payment: ReadPayment) -> Bool {
    [id, ExportIDs.second(id, sequence: sequence)].contains(payment[.transactionID])
      && [sender, receiver] == [payment[.sender], payment[.receiver]]
      && Amount.areEqual(amount, payment[.amount])
      && [currency, ""].contains(payment[.currency]) && movesMoney
  }

  /// Appends the row as one line.
  func append(
    as form: FileForm, guardsFormulas: Bool, hasForce: Bool, to bytes: inout [UInt8]
  ) {
    guard form == .ndjson else {
      for value in Self.values {
        Escaping.appendCSV(self[keyPath: value.path], guardsFormula: guardsFormulas, to: &bytes)
        bytes.append(UInt8(ascii: ","))
      }
      if hasForce { bytes += (isForced ? "true," : ",").utf8 }
      return bytes[bytes.count - 1] = 0x0a
    }
    var json = JSONWriter(capacity: 256)
    json.beginObject()
    for (column, value) in zip(Self.columns, Self.values) {
      let text = self[keyPath: value.path]
      guard !text.isEmpty else { continue }
      json.key(utf8: Array(column.utf8))
      if value.isNumber {
        json.number(verbatim: text)
      } else {
        json.string(text)
      }
    }
    json.member(isForced: isForced)
    json.endObject()
    json.endLine()
    bytes += json.bytes
  }
}

extension ExportRow {
  /// Returns the steps of an event of the feed with `entries=false`, or none if it was rejected.
  static func all(ofEvent text: ArraySlice<UInt8>) throws -> [ExportRow] {
    let bytes = text.span.bytes
    var scanner = JSONScanner(bytes)
    var event = ExportRow()
    var steps = [ExportRow]?.none
    _ = try scanner.value(in: bytes)
    guard try event.read(&scanner, bytes, steps: &steps) else { return [] }
    let rows: [ExportRow] = steps ?? [event]
    guard event.isApplied, !event.id.isEmpty, rows.allSatisfy(\.isComplete) else {
      throw CommandFailure(.refused, "the node's event \(event.sequence) lacks a field.")
    }
    return steps?.enumerated().map { place, step in
      var row = step
      row.id = event.id
      row.seconds = event.seconds
      row.sequence = event.sequence
      row.node = event.node
      row.valueDate = event.valueDate
      row.distinguish(step: place)
      return row
    } ?? [event]
  }

  /// Reads the rest of an event or of a step. Returns false if the event was rejected.
  private mutating func read(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan, steps: inout [ExportRow]?
  ) throws(JSONError) -> Bool {
    while let key = try scanner.member(in: bytes) {
      let value = try scanner.value(in: bytes)
      func text() -> String {
        if case .string(let text) = value { text.text(in: bytes) } else { "" }
      }
      switch key.range.count {
      case 4 where key.equals("type", in: bytes): type = text()
      case 4 where key.equals("code", in: bytes):
        isApplied = text() == "applied"
        guard isApplied else { return false }
      case 5 where key.equals("force", in: bytes): isForced = value == .boolean(true)
      case 5 where key.equals("event", in: bytes) && value == .object:
        try readPlace(&scanner, bytes)
      case 5 where key.equals("steps", in: bytes) && value == .array:
        steps = []
        while try scanner.element(in: bytes), try scanner.value(in: bytes) == .object {
          var step = ExportRow()
          var none = [ExportRow]?.none
          _ = try step.read(&scanner, bytes, steps: &none)
          steps?.append(step)
        }
      case 6 where key.equals("sender", in: bytes): sender = text()
      case 6 where key.equals("amount", in: bytes): amount = text()
      case 6 where key.equals("member", in: bytes): isMember = true
      case 6 where key.equals("hidden", in: bytes): type = "hidden"
      case 8 where key.equals("receiver", in: bytes): receiver = text()
      case 8 where key.equals("currency", in: bytes): currency = text()
      case 9 where key.equals("reference", in: bytes): reference = text()
      case 10 where key.equals("value_date", in: bytes): valueDate = text()
      case 14 where key.equals("transaction_id", in: bytes): id = text()
      default: try scanner.skipRest(of: value, in: bytes)
      }
    }
    return true
  }

  /// Reads the rest of the member `event`, or of its `stamp`.
  private mutating func readPlace(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) {
    while let key = try scanner.member(in: bytes) {
      switch try scanner.value(in: bytes) {
      case .object where key.equals("stamp", in: bytes): try readPlace(&scanner, bytes)
      case .number(let number) where key.equals("sequence", in: bytes):
        sequence = String(decoding: number.text(in: bytes), as: UTF8.self)
      case .string(let text) where key.equals("node", in: bytes): node = text.text(in: bytes)
      case .string(let text) where key.equals("corrected", in: bytes):
        var digits: [UInt8] = []
        appendDecimal(Int128((Int64(text.text(in: bytes)) ?? 0) / 1000), decimals: 6, to: &digits)
        seconds = String(decoding: digits, as: UTF8.self)
      case let value: try scanner.skipRest(of: value, in: bytes)
      }
    }
  }
}
