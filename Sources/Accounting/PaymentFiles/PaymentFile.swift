import LedgerRecords
package import SegmentLog

/// Reads the payments of a file: CSV, JSON or pain.001, as people and their programs save them.
///
/// A file is read to its end before its first payment is returned, so an ambiguous one pays
/// nothing. A pipe is read as it comes: the same holds for each part of it.
package struct PaymentFile {
  /// The fields of `POST /payment`, in the order of the columns of an export.
  package static let fields: [FileField] = [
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
  /// The options without those that follow from the header.
  private let given: ReadingOptions
  /// The source of the file's rows, or nil if it has none.
  private var rows: (any RowSource)?
  private var cells: CellReader
  private var surveyor: Surveyor
  /// The remarks about the whole file, once it has been read.
  private var fileRemarks: Remarks?
  /// The line of a journal that has ended the last entry, and begins the next.
  private var nextLine: ReadPayment?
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
    rows = try Self.rows(of: input, options)
    let all: ReadingOptions = (rows as? CSVRows)?.options ?? options
    precondition(!all.isJournal || all.isHistory && !input.isPipe, "only an import reads journals")
    given = options
    cells = CellReader(all)
    surveyor = Surveyor(all, heldCountMax: heldCountMax, scratch: input.isPipe ? nil : scratch)
    guard !input.isPipe else { return }
    while cells.mark == nil, let row = try rows?.next() { cells.learnMark(from: row) }
    let fresh: Surveyor = surveyor
    do { try surveyAll() } catch {
      // Few files need their other rows to show the order of day and month.
      guard cells.dates.lacksProof else { throw error }
      try rewind()
      while let row = try rows?.next() { cells.learnDateOrder(from: row) }
      surveyor = fresh
      try surveyAll()
    }
    try surveyor.finish()
    fileRemarks = rows?.remarks
    try rewind()
  }

  private mutating func surveyAll() throws(FileFault) {
    try rewind()
    guard cells.options.isJournal else {
      while let row = try rows?.next() { _ = try surveyed(row) }
      return
    }
    while let entry = try nextEntry(isSurveyed: true) {
      try surveyor.take(entry: entry.payment(), id: entry.id, line: entry.line)
    }
  }

  /// Returns to the first payment of a file. A pipe cannot.
  package mutating func rewind() throws(FileFault) {
    rows = try Self.rows(of: input, given)
    lastIDNumber = 0
    nextLine = nil
  }

  private static func rows(of input: FileInput, _ options: ReadingOptions) throws(FileFault)
    -> (any RowSource)?
  {
    var text = try TextSource(input, encoding: options.encoding)
    let signs = try text.firstSigns(2).text.utf8
    guard signs.first == UInt8(ascii: "<") else {
      let isJSON = ["{", "[{", "[]"].contains { signs.starts(with: $0.utf8) }
      return isJSON ? JSONRows(text, options) : try CSVRows(text, options)
    }
    guard options.dateColumn == nil || options.datesTransfers else {
      throw FileFault(
        "a pain.001 has no column of value dates: omit that --column."
          + (options.isHistory ? " Only value_date=ReqdExctnDt is possible." : ""))
    }
    guard options.selections.isEmpty, !options.isJournal, !options.isSigned else {
      throw FileFault("--only, --journal and --signed do not apply to a pain.001.")
    }
    return try CreditTransferRows(text, options, isPipe: input.isPipe)
  }

  /// A summary of what has been read: the whole file, or the parts of a pipe so far.
  package var survey: FileSurvey {
    var survey = surveyor.survey
    let fileRemarks = fileRemarks ?? rows?.remarks ?? Remarks()
    (survey.warnings, survey.skipped) = (
      fileRemarks.warnings + survey.warnings, fileRemarks.skipped + survey.skipped
    )
    if survey.rowCount == 0 { survey.warnings.append("the file has no payment.") }
    return survey
  }

  /// How the file is read, including what follows from its header.
  package var options: ReadingOptions { cells.options }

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
    let kind: String =
      cells.options.isHledger ? "hledger's journal, " : cells.options.isJournal ? "a journal, " : ""
    return "\(kind)\(rows.text.encoding), \(rows.dialect)"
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
    if cells.options.isJournal { return try nextEntries(countMax, byteCountMax: byteCountMax) }
    var payments: [ReadPayment] = []
    var isAtEnd: Bool = false
    while payments.isEmpty, !isAtEnd {
      // For a pipe, the decimal mark and the order of dates are only known after the whole part
      // has been read.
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

// MARK: - Journals

extension PaymentFile {
  private mutating func nextEntries(_ countMax: Int, byteCountMax: Int) throws(FileFault)
    -> [ReadPayment]
  {
    var payments: [ReadPayment] = []
    var byteCount: Int = 0
    while payments.count < countMax, byteCount < byteCountMax,
      let entry = try nextEntry(isSurveyed: false)
    {
      guard let payment = entry.payment() else { continue }
      byteCount += payment.byteCount
      payments.append(payment)
    }
    return payments
  }

  /// Reads the adjacent lines that have the same id.
  private mutating func nextEntry(isSurveyed: Bool) throws(FileFault) -> JournalEntry? {
    if nextLine == nil { nextLine = try journalLine(isSurveyed: isSurveyed) }
    guard let first = nextLine.take() else { return nil }
    var entry = JournalEntry(first)
    try entry.add(first)
    while let line = try journalLine(isSurveyed: isSurveyed) {
      guard line.id == entry.id else {
        nextLine = line
        break
      }
      try entry.add(line)
    }
    return entry
  }

  /// Returns the next line that is not left out, with the whole id of its entry.
  private mutating func journalLine(isSurveyed: Bool) throws(FileFault) -> ReadPayment? {
    while let row = try rows?.next() {
      guard !row.isLeftOut else {
        if isSurveyed { surveyor.leaveOut(row) }
        continue
      }
      var line: ReadPayment = try cells.payment(row)
      guard line.row.id != nil else {
        throw FileFault(
          line: line.line,
          "the line has no transaction_id. Give it that of its entry, or remove it"
            + " if it is a total."
        )
      }
      if let prefix = cells.options.idPrefix {
        line.row.id?.bytes.insert(contentsOf: "\(prefix)-".utf8, at: 0)
      }
      if isSurveyed { try surveyor.take(line: line) }
      return line
    }
    return nil
  }
}
