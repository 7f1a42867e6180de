package import LedgerRecords
package import SegmentLog

/// Reads the payments of a file: CSV, JSON or pain.001, as people and their programs save them.
///
/// A file is read to its end before its first payment is returned, so an ambiguous one pays
/// nothing. A pipe is read as it comes: the same holds for each part of it.
package struct PaymentFile {
  /// The fields of `POST /payment`, in the order of the columns of an export.
  package static let fields: [PaymentField] = [
    .transactionID, .sender, .receiver, .amount, .currency, .reference,
  ]
  /// The names of these columns.
  package static let columns = fields.map(\.rawValue)
  /// The field of the date in the books.
  package static let dateField = "value_date"
  /// The column that marks a file which `syncpay reconcile` has proposed. Its dates are read.
  package static let proposalColumn = "bank_entry"
  /// Columns that `syncpay export` adds; they are not read.
  package static let addedColumns = ["timestamp", "sequence", "processed_by"]

  private let input: FileInput
  /// Nil if the file has no rows.
  private var rows: (any RowSource)?
  private var cells: CellReader
  private var surveyor: Surveyor
  /// Those of a whole file, once it has been read.
  private var remarks: Remarks?
  /// The number in the last id that the prefix gave, without the offset.
  private var lastIDNumber = 0

  /// Reads a whole file, or the header of a pipe.
  ///
  /// - Parameters:
  ///   - input: its bytes.
  ///   - options: what the file cannot say.
  ///   - heldCountMax: number of ids, and of names, that are held in memory.
  ///   - scratch: creates a temporary file for the others; nil if there is none.
  package init(
    _ input: FileInput, _ options: ReadingOptions, heldCountMax: Int = 98_304,
    scratch: @escaping () -> (any LogFile)? = { nil }
  ) throws(FileFault) {
    self.input = input
    cells = CellReader(options)
    surveyor = Surveyor(options, heldCountMax: heldCountMax, scratch: input.isPipe ? nil : scratch)
    try rewind()
    if (rows as? CSVRows)?.isProposal == true, !hasDates {
      cells.options.dateColumn = Self.dateField
    }
    guard !input.isPipe else { return }
    while cells.mark == nil, let row = try rows?.next() { cells.learnMark(from: row) }
    try rewind()
    while let row = try rows?.next() { try surveyor.take(try cells.payment(row)) }
    try surveyor.finish()
    remarks = rows?.remarks
    try rewind()
  }

  /// Returns to the first payment of a file. A pipe cannot.
  package mutating func rewind() throws(FileFault) {
    var text = try TextSource(input, encoding: cells.options.encoding)
    let signs = try text.firstSigns(2).text.utf8
    let isJSON = ["{", "[{", "[]"].contains { signs.starts(with: $0.utf8) }
    if signs.first == UInt8(ascii: "<") {
      guard cells.options.dateColumn == nil || cells.options.datesTransfers else {
        throw FileFault(
          "a pain.001 has no column of value dates: leave out that --column."
            + (cells.options.isHistory ? " Only value_date=ReqdExctnDt is possible." : ""))
      }
      rows = try CreditTransferRows(text, cells.options, isPipe: input.isPipe)
    } else {
      rows = isJSON ? JSONRows(text, cells.options) : try CSVRows(text, cells.options)
    }
    lastIDNumber = 0
  }

  /// What has been read: all of a file, and of a pipe the parts so far.
  package var survey: FileSurvey {
    var survey = surveyor.survey
    let remarks = remarks ?? rows?.remarks ?? Remarks()
    (survey.warnings, survey.skipped) = (remarks.warnings + survey.warnings, remarks.skipped)
    if survey.rowCount == 0 { survey.warnings.append("the file has no payment.") }
    return survey
  }

  /// Whether the file is a pain.001.
  package var isCreditTransfer: Bool { rows is CreditTransferRows }

  /// Whether its value dates are read.
  package var hasDates: Bool { cells.options.dateColumn != nil || cells.options.isHistory }

  /// Whether the file has JSON, not CSV.
  package var isJSON: Bool { rows?.isJSON ?? false }

  /// How the file is read, for people.
  package var dialect: String {
    guard let rows else { return "an empty file" }
    let reason = cells.evidence.map { " (line \($0.line) has \($0.text.shown))" } ?? ""
    return "\(rows.text.encoding), \(rows.dialect)"
      + (cells.mark.map { ", decimal \($0)\(reason)" } ?? "")
  }

  /// Number of bytes that have been read since the beginning.
  package var byteCount: Int { rows?.text.byteCount ?? 0 }

  /// The next payments, up to a number and to about a length of their requests; none at the end.
  package mutating func next(
    countMax: Int, byteCountMax: Int = .max
  ) throws(FileFault) -> [ReadPayment] {
    // The decimal mark of a pipe's part is known only at the end of that.
    var (part, payments) = ([FileRow](), [ReadPayment]())
    var (byteCount, isAtEnd) = (0, false)
    while part.count + payments.count < countMax, byteCount < byteCountMax {
      guard let row = try rows?.next() else {
        isAtEnd = true
        break
      }
      byteCount += row.byteCount
      if input.isPipe {
        cells.learnMark(from: row)
        part.append(row)
      } else {
        payments.append(try payment(row))
      }
    }
    for row in part { payments.append(try payment(row)) }
    if input.isPipe { try surveyor.checkCurrencies() }
    if input.isPipe, isAtEnd { try surveyor.checkEnd() }
    return payments
  }

  private mutating func payment(_ row: consuming FileRow) throws(FileFault) -> ReadPayment {
    var payment = try cells.payment(row)
    if input.isPipe { try surveyor.take(payment) }
    guard let prefix = cells.options.idPrefix, payment.row.id == nil else {
      if cells.options.isHistory { lastIDNumber += 1 }
      return payment
    }
    // The number of its line, unless that has several payments. No copy keeps the ids of a history,
    // so they go by its rows, which a title or an empty line does not move.
    guard !cells.options.isHistory || surveyor.survey.greatestIDNumber == 0 else {
      throw FileFault(
        "the file has ids like \(prefix)-2 of its own, which --ids \(prefix) would give too. Give"
          + " those rows ids that begin otherwise.")
    }
    lastIDNumber = max(lastIDNumber + 1, cells.options.isHistory ? 0 : payment.line)
    let number = lastIDNumber + surveyor.survey.greatestIDNumber
    payment.idNumber = number
    payment.row.id = Cell(bytes: Array("\(prefix)-\(number)".utf8))
    return payment
  }
}
