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
  /// The column that marks a file which `syncpay reconcile` has proposed.
  package static let proposalColumn = "bank_entry"
  /// The column of a proposal that says what it is based on. It is stored as metadata.
  package static let basisColumn: String = "proposal"
  /// Columns that `syncpay export` adds; they are not read.
  package static let addedColumns = ["timestamp", "sequence", "processed_by"]

  private let input: FileInput
  /// The options without those that follow from the header.
  private let given: ReadingOptions
  /// The source of the file's rows, or nil if it has none.
  private var rows: (any RowSource)?
  private var cells: CellReader
  private var surveyor: Surveyor
  /// Nil once the columns of the whole file have passed.
  private var unread: UnreadColumns?
  private var journal = JournalLines()
  /// The lines of a journal whose entries are not adjacent, and the current place in them.
  private var sorted: SortedRecords?
  private var merger: SortedRecords.Merger?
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
    given = try Self.namingSignColumn(options, of: input)
    rows = try Self.rows(of: input, given)
    let all: ReadingOptions = (rows as? CSVRows)?.options ?? given
    try Self.check(all, isPipe: input.isPipe)
    cells = CellReader(all)
    unread = UnreadColumns(all)
    surveyor = Surveyor(all, heldCountMax: heldCountMax, scratch: input.isPipe ? nil : scratch)
    guard !input.isPipe else { return }
    while !cells.marks.isComplete, let row = try rows?.next() { cells.learnMark(from: row) }
    let fresh: Surveyor = surveyor
    while true {
      do {
        try surveyAll()
        try rewind()
        return
      } catch {
        surveyor = fresh
        try rewind()
        if cells.dates.lacksProof, !cells.dates.hasLearned {
          // Few files need their other rows to show the order of day and month.
          while let row = try rows?.next() { cells.learnDateOrder(from: row) }
        } else if error.isEntrySplit, sorted == nil {
          sorted = SortedRecords(heldCountMax: heldCountMax, scratch: scratch)
        } else {
          throw error
        }
      }
    }
  }

  private static func check(_ options: ReadingOptions, isPipe: Bool) throws(FileFault) {
    guard options.isJournal else {
      guard !options.isDebit.isEmpty || !options.columns.keys.allSatisfy(fields.contains) else {
        return
      }
      throw FileFault(
        "--word and the fields account, debit, credit and sign need 'syncpay import --journal'.")
    }
    guard options.isHistory, !isPipe else {
      throw FileFault("only 'syncpay import' reads journals.")
    }
    guard options.sender == nil, options.columns.keys.allSatisfy(options.fields.contains) else {
      throw FileFault("a journal has no sender or receiver: omit --from and such a --column.")
    }
  }

  /// Names the column of a journal in which its first line has one of the stated words.
  private static func namingSignColumn(_ options: ReadingOptions, of input: FileInput)
    throws(FileFault) -> ReadingOptions
  {
    guard options.isJournal, !input.isPipe, !options.isDebit.isEmpty, options.columns[.sign] == nil,
      var rows = try rows(of: input, options), let first = try rows.next(), first.sign == nil
    else { return options }
    let found: [ColumnName] = first.unread.filter {
      $0.column.isUnread && options.isDebit[Vocabulary.key($0.cell.bytes)] != nil
    }.map(\.column)
    guard found.count == 1 else {
      throw FileFault(
        line: first.line,
        "the stated words do not show which column marks debits and credits. Name it with "
          + "--column sign=COLUMN.")
    }
    var named: ReadingOptions = options
    named.columns[.sign] = found[0].optionName
    return named
  }

  private mutating func surveyAll() throws(FileFault) {
    merger = nil
    try rewind()
    if cells.options.isJournal {
      try surveyJournal()
    } else {
      while let row = try nextRow() { _ = try surveyed(row) }
    }
    try surveyor.finish()
    fileRemarks = rows?.remarks
  }

  /// Returns the next row as it is written. Every row of every form passes here.
  private mutating func nextRow() throws(FileFault) -> FileRow? {
    guard var row = try rows?.next() else {
      try unread.take()?.check()
      return nil
    }
    // Where entries are not adjacent, a line without an id is a subtotal.
    if cells.options.isJournal, sorted == nil {
      try journal.continueEntry(with: &row, cells.options)
    }
    try unread?.take(row)
    guard unread?.isRefused == true else { return row }
    // One message lists all columns, so it needs the further rows.
    for _ in 0..<(input.isPipe ? 1000 : .max) {
      guard let further = try? rows?.next() else { break }
      try unread?.take(further)
    }
    try unread?.check()
    preconditionFailure("an unread column with a value is refused")
  }

  /// Returns to the first payment of a file. A pipe cannot.
  package mutating func rewind() throws(FileFault) {
    rows = try Self.rows(of: input, given)
    lastIDNumber = 0
    nextLine = nil
    journal = JournalLines()
    if merger != nil { merger = try sorted?.merger() }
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
    guard options.selections.isEmpty, !options.isJournal, !options.isSigned, !options.hasMinorUnits
    else {
      throw FileFault("--only, --journal, --signed and --minor-units do not apply to a pain.001.")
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

  /// Whether the input can be read only once.
  package var isPipe: Bool { input.isPipe }

  /// Whether the file is a pain.001.
  package var isCreditTransfer: Bool { rows is CreditTransferRows }

  /// Whether the rows that have been read have value dates.
  package var hasDates: Bool { surveyor.survey.undatedCount < surveyor.survey.rowCount }

  /// The user's options, with the decimal mark and the order of dates that this file has shown.
  package var layout: ReadingOptions {
    var layout: ReadingOptions = given
    layout.decimalMark = cells.marks.mark()
    layout.dateOrder = cells.dates.order ?? cells.dates.firstDate?.order
    return layout
  }

  /// Whether the file has JSON, not CSV.
  package var isJSON: Bool { rows?.isJSON ?? false }

  /// A description of the file's format, to show to the user.
  package var dialect: String {
    guard let rows else { return "an empty file" }
    let reason = cells.marks.common.map { " (line \($0.line) has \($0.text.shown))" } ?? ""
    let kind: String =
      cells.options.isHledger ? "hledger's journal, " : cells.options.isJournal ? "a journal, " : ""
    return "\(kind)\(rows.text.encoding), \(rows.dialect)"
      + (cells.marks.mark().map { ", decimal \($0)\(reason)" } ?? "")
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
        guard let row = try nextRow() else {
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
    if payment.transfer != nil {
      return payment.with(fileDigest: String(surveyor.survey.transferDigest, radix: 16))
    }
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
  private mutating func surveyJournal() throws(FileFault) {
    if sorted != nil {
      while let line = try journalLine(isSurveyed: true) { try sorted?.add(line.row.record) }
      merger = try sorted?.merger()
    }
    while let entry = try nextEntry(isSurveyed: true) {
      try entry.requireOneEntry()
      try surveyor.take(entry: entry.payment(), id: entry.id, line: entry.line)
    }
  }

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

  /// Reads the next lines that have the same id.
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
    guard merger == nil else {
      return try merger?.next().map {
        ReadPayment(row: FileRow(record: $0), currencies: cells.options.currencies)
      }
    }
    while let row = try nextRow() {
      guard !row.isLeftOut else {
        if isSurveyed { surveyor.leaveOut(row) }
        continue
      }
      var line: ReadPayment = try cells.payment(row)
      try journal.complete(&line.row, prefix: cells.options.idPrefix, statedDate: cells.statedDate)
      if isSurveyed { surveyor.take(line: line) }
      return line
    }
    return nil
  }
}
