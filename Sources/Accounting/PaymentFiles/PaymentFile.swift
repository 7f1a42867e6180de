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
  /// The name of the field with the value date.
  package static let dateField = "value_date"
  /// The column that marks a file which `syncpay reconcile` has proposed. Its dates are read.
  package static let proposalColumn = "bank_entry"
  /// Columns that `syncpay export` adds; they are not read.
  package static let addedColumns = ["timestamp", "sequence", "processed_by"]

  private let input: FileInput
  /// The source of the file's rows, or nil if it has none.
  private var rows: (any RowSource)?
  private var cells: CellReader
  private var surveyor: Surveyor
  /// The remarks about the whole file, once it has been read.
  private var fileRemarks: Remarks?
  /// The number in the last id that was generated from the prefix, without the offset.
  private var lastIDNumber = 0

  /// Reads a whole file, or the header of a pipe.
  ///
  /// At most `heldCountMax` ids and as many names are kept in memory. `scratch` creates a temporary
  /// file for the others, unless it is nil.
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
    let fresh: Surveyor = surveyor
    do { try forEachRow { file, row throws(FileFault) in _ = try file.surveyed(row) } } catch {
      // Few files need their other rows to show the order of day and month.
      guard cells.dates.lacksProof else { throw error }
      try forEachRow { file, row in file.cells.learnDateOrder(from: row) }
      surveyor = fresh
      try forEachRow { file, row throws(FileFault) in _ = try file.surveyed(row) }
    }
    try surveyor.finish()
    fileRemarks = rows?.remarks
    try rewind()
  }

  private mutating func forEachRow(_ body: (inout PaymentFile, FileRow) throws(FileFault) -> Void)
    throws(FileFault)
  {
    try rewind()
    while let row = try rows?.next() { try body(&self, row) }
  }

  /// Returns to the first payment of a file. A pipe cannot.
  package mutating func rewind() throws(FileFault) {
    var text = try TextSource(input, encoding: cells.options.encoding)
    let signs = try text.firstSigns(2).text.utf8
    let isJSON = ["{", "[{", "[]"].contains { signs.starts(with: $0.utf8) }
    if signs.first == UInt8(ascii: "<") {
      guard cells.options.dateColumn == nil || cells.options.datesTransfers else {
        throw FileFault(
          "a pain.001 has no column of value dates: omit that --column."
            + (cells.options.isHistory ? " Only value_date=ReqdExctnDt is possible." : ""))
      }
      guard cells.options.selections.isEmpty else {
        throw FileFault("a pain.001 has no columns: omit --only.")
      }
      rows = try CreditTransferRows(text, cells.options, isPipe: input.isPipe)
    } else {
      rows = isJSON ? JSONRows(text, cells.options) : try CSVRows(text, cells.options)
    }
    lastIDNumber = 0
  }

  /// A summary of what has been read: the whole file, or the parts of a pipe so far.
  package var survey: FileSurvey {
    var survey = surveyor.survey
    let fileRemarks = fileRemarks ?? rows?.remarks ?? Remarks()
    (survey.warnings, survey.skipped) = (
      fileRemarks.warnings + survey.warnings, fileRemarks.skipped
    )
    if survey.rowCount == 0 { survey.warnings.append("the file has no payment.") }
    return survey
  }

  /// Whether the file is a pain.001.
  package var isCreditTransfer: Bool { rows is CreditTransferRows }

  /// Whether the file's value dates are read.
  package var hasDates: Bool { cells.options.dateColumn != nil || cells.options.isHistory }

  /// Whether the file has JSON, not CSV.
  package var isJSON: Bool { rows?.isJSON ?? false }

  /// A description of the file's format, to show to the user.
  package var dialect: String {
    guard let rows else { return "an empty file" }
    let reason = cells.evidence.map { " (line \($0.line) has \($0.text.shown))" } ?? ""
    return "\(rows.text.encoding), \(rows.dialect)"
      + (cells.mark.map { ", decimal \($0)\(reason)" } ?? "")
      + (cells.dates.order.map { ", dates in the order \($0.rawValue)" } ?? "")
  }

  /// The number of bytes that have been read since the beginning.
  package var byteCount: Int { rows?.text.byteCount ?? 0 }

  /// Returns the next payments, limited by their number and roughly by the size of their requests.
  /// The result is empty at the end.
  package mutating func next(
    countMax: Int, byteCountMax: Int = .max
  ) throws(FileFault) -> [ReadPayment] {
    var payments: [ReadPayment] = []
    var isAtEnd: Bool = false
    while payments.isEmpty, !isAtEnd {
      // For a pipe, the decimal mark and the order of dates are only known after the whole part has been read.
      var part: [FileRow] = []
      var byteCount: Int = 0
      while part.count + payments.count < countMax, byteCount < byteCountMax {
        guard let row = try rows?.next() else {
          isAtEnd = true
          break
        }
        byteCount += row.byteCount
        if input.isPipe {
          cells.learnMark(from: row)
          cells.learnDateOrder(from: row)
          part.append(row)
        } else if let payment = try payment(row) {
          payments.append(payment)
        }
      }
      payments += try part.map { row throws(FileFault) in try payment(row) }.compactMap(\.self)
    }
    if input.isPipe { try surveyor.checkPart() }
    if input.isPipe, isAtEnd { try surveyor.checkEnd() }
    return payments
  }

  /// Adds a row to the survey, and returns its payment unless it is left out.
  private mutating func surveyed(_ row: consuming FileRow) throws(FileFault) -> ReadPayment? {
    guard !row.isLeftOut else {
      surveyor.leaveOut(row)
      return nil
    }
    let payment: ReadPayment = try cells.payment(row)
    try surveyor.take(payment)
    return payment
  }

  /// Returns a row's payment with its id, or nil if the row is left out.
  private mutating func payment(_ row: consuming FileRow) throws(FileFault) -> ReadPayment? {
    // A generated id has the line number, unless the line has several payments. An import writes no
    // copy with ids, so it uses the row number, which a title or an empty line does not change.
    if cells.options.isHistory {
      lastIDNumber += 1
    } else if cells.options.idPrefix != nil, row.id?.trimmed.isEmpty ?? true {
      lastIDNumber = max(lastIDNumber + 1, row.line)
    }
    let read: ReadPayment? =
      input.isPipe ? try surveyed(row) : row.isLeftOut ? nil : try cells.payment(row)
    guard var payment = consume read else { return nil }
    guard let prefix = cells.options.idPrefix, payment.row.id == nil else { return payment }
    guard !cells.options.isHistory || surveyor.survey.greatestIDNumber == 0 else {
      throw FileFault(
        "the file already has ids like \(prefix)-2, which --ids \(prefix) would generate "
          + "too. Give those rows ids with another prefix.")
    }
    let number = lastIDNumber + surveyor.survey.greatestIDNumber
    payment.idNumber = number
    payment.row.id = Cell(bytes: Array("\(prefix)-\(number)".utf8))
    return payment
  }
}
