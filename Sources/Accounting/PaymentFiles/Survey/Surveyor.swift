import Bytes
import LedgerRecords
import PlainText
import SegmentLog

/// Compares the rows of a file with each other, and sums them.
struct Surveyor {
  private enum Warning: Hashable {
    case fragileID, repeatedRow, similarName, apostrophe, shortenedNumber, offset
  }

  private let options: ReadingOptions
  private(set) var survey = FileSurvey()
  private var ids: Repeats
  private var names: Repeats
  private var warningCounts: [Warning: Int] = [:]
  /// The first lines with and without a currency of their own, and the first whose currency is not
  /// that of the options.
  private var currencies: (own: Int?, lacking: Int?, other: (line: Int, code: String)?)
  /// The first lines with and without a value date.
  private var dates: (own: Int?, lacking: Int?)
  private var previous: PaymentDraft?
  private var isExported = false
  private var totalRows = TotalRows()
  /// The sums of the rows whose amounts were negative.
  private var reversedSums: [Currency: Int128] = [:]

  init(_ options: ReadingOptions, heldCountMax: Int, scratch: (() -> (any LogFile)?)?) {
    self.options = options
    survey.isJournal = options.isJournal
    // Generated ids are written to the copy of the file, so they are checked too.
    survey.hasFormulas = Escaping.isFormula(Array((options.idPrefix ?? "").utf8))
    ids = Repeats(heldCountMax: heldCountMax, scratch: scratch)
    names = Repeats(heldCountMax: heldCountMax, scratch: scratch)
  }

  /// Adds a warning, unless there are `countMax` of its kind.
  private mutating func warn(_ kind: Warning, countMax: Int = 1, _ text: @autoclosure () -> String)
  {
    warningCounts[kind, default: 0] += 1
    if warningCounts[kind, default: 0] <= countMax { survey.warnings.append(text()) }
  }

  mutating func leaveOut(_ row: FileRow) {
    survey.leftOutCount += 1
    noteNumber(inID: row.id?.trimmed ?? [])
  }

  /// Takes what a row shows by itself. For a journal, call it with each line.
  mutating func take(line: ReadPayment) {
    isExported = line.isExported
    if !options.isJournal || line.row.movesMoney { noteCurrency(line) }
    noteTexts(line.row)
  }

  mutating func take(_ payment: ReadPayment) throws(FileFault) {
    take(line: payment)
    guard let draft = try count(payment).first, let id = payment.row.id?.bytes else { return }
    if payment.transfer != nil { noteTransfer(draft) }
    let content: Int = Self.hash(draft) ^ Self.hash(detailsOf: payment.row)
    let mention = Repeats.Mention(
      key: Self.hash(id), content: content, line: payment.line, row: survey.rowCount - 1,
      minorUnits: draft.amountMinorUnits, currency: draft.currency)
    if let found = try ids.note(mention, text: id) { try take(id: found) }
  }

  /// Takes an entry of a journal. Its payment is nil if it moves no money.
  mutating func take(entry payment: ReadPayment?, id: [UInt8], line: Int) throws(FileFault) {
    let mention = Repeats.Mention(key: Self.hash(id), content: 0, line: line)
    if let found = try ids.note(mention, text: id) { try take(id: found) }
    if let payment {
      _ = try count(payment)
    } else if survey.skipped.count < Remarks.countMax {
      survey.skipped.append((line, "the entry \(id.shown) changes no balance"))
    }
  }

  /// Adds a payment to the totals. Returns its legs, or none if it is not allowed.
  private mutating func count(_ payment: ReadPayment) throws(FileFault) -> [PaymentDraft] {
    survey.rowCount += 1
    noteDate(payment.row)
    try noteID(payment)
    let drafts: [PaymentDraft]
    do { drafts = try payment.drafts() } catch {
      survey.refusedCount += 1
      if error.unknownCurrency != nil { survey.hasUnknownCurrency = true }
      totalRows.takeRefused(amount: payment[.amount])
      if survey.firstRefused.count < 20 { survey.firstRefused.append((payment.line, error.reason)) }
      return []
    }
    for draft in drafts { try count(draft, of: payment.row) }
    return drafts
  }

  private mutating func count(_ draft: PaymentDraft, of row: FileRow) throws(FileFault) {
    let line: Int = row.line
    let above = survey.totals[draft.currency] ?? .init()
    guard above.minorUnits < Amount.turnoverLimit else {
      throw FileFault(
        line: line, "the sum in \(draft.currency.code) is more than a ledger can move.")
    }
    let lacksOwn = options.sender != nil || row.id == nil
    try totalRows.take(
      TotalRows.Written(draft, isReversed: row.isReversed), row,
      above: writtenTotal(in: draft.currency), mayBeTotal: lacksOwn && row.transfer == nil)
    survey.totals[draft.currency] = .init(
      count: above.count + 1, minorUnits: above.minorUnits + draft.amountMinorUnits)
    if row.isReversed { reversedSums[draft.currency, default: 0] += draft.amountMinorUnits }
    if let reference = draft.reference, SpreadsheetIDs.isScientific(reference) {
      warn(
        .shortenedNumber,
        "line \(line): \(reference.shown) may be a long number that a spreadsheet has rounded.")
    }
    if draft.sender != previous?.sender { try noteName(draft.sender, line: line) }
    if draft.receiver != previous?.receiver { try noteName(draft.receiver, line: line) }
    previous = draft
  }

  /// The total of the amounts with their signs, as a spreadsheet would add them.
  private func writtenTotal(in currency: Currency) -> FileSurvey.Total {
    var total: FileSurvey.Total = survey.totals[currency] ?? .init()
    guard options.isSigned, let reversed = reversedSums[currency] else { return total }
    total.minorUnits = total.minorUnits - reversed - reversed
    return total
  }

  private static func hash(_ bytes: [UInt8]) -> Int {
    var hasher = Hasher()
    bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
    return hasher.finalize()
  }

  private static func hash(_ draft: PaymentDraft) -> Int {
    var hasher = Hasher()
    func add(_ text: [UInt8]) {
      text.withUnsafeBytes { hasher.combine(bytes: $0) }
      hasher.combine(UInt8(0))
    }
    add(draft.sender)
    add(draft.receiver)
    add(draft.reference ?? [])
    hasher.combine(draft.amountMinorUnits)
    hasher.combine(draft.currency)
    return hasher.finalize()
  }

  private static func hash(detailsOf row: FileRow) -> Int {
    row.metadata.reduce(hash(row.date?.bytes ?? [])) { $0 &+ hash($1.key + [0] + $1.value) }
  }

  /// HAZARD: the digest is stored with the payments. If it changed, a file that was paid in part
  /// would be refused as another one.
  private mutating func noteTransfer(_ draft: PaymentDraft) {
    let amount: [UInt8] = Array("\(draft.amountMinorUnits) \(draft.currency.code)".utf8)
    let text = Array([draft.id.bytes, draft.sender, draft.receiver, amount].joined(separator: [0]))
    let digest: String = Digest256Hasher.digest(text.span.bytes).hexadecimal
    let sum: UInt64 = survey.transferDigest + (UInt64(digest.prefix(12), radix: 16) ?? 0)
    survey.transferDigest = sum % (1 << 48)
  }

  private mutating func noteDate(_ row: FileRow) {
    if row.date == nil {
      survey.undatedCount += 1
      dates.lacking = dates.lacking ?? row.line
    } else {
      dates.own = dates.own ?? row.line
    }
    switch row.dateRemark {
    case .ignoredOffset(let text):
      warn(
        .offset,
        "line \(row.line): \(text.shown) is booked on the day as it is written, whatever its "
          + "offset. 'syncpay import' converts times to the time zone of the books.")
    case .ignoredZone(let name):
      warn(
        .offset,
        "the times are taken as local to the books, although their column names the zone \(name). "
          + "To convert them, give each its offset, or name the column like 'time (UTC-05:00)'.")
    case nil: break
    }
  }

  private mutating func noteCurrency(_ payment: ReadPayment) {
    guard payment.row.isCurrencyBlank == false else {
      return currencies.lacking = currencies.lacking ?? payment.line
    }
    currencies.own = currencies.own ?? payment.line
    if currencies.other == nil, let given = options.currency, payment[.currency] != given {
      currencies.other = (payment.line, payment[.currency])
    }
  }

  private mutating func noteTexts(_ row: FileRow) {
    func isFormula(_ cell: Cell?) -> Bool { cell.map { Escaping.isFormula($0.bytes) } ?? false }
    survey.hasFormulas =
      survey.hasFormulas || isFormula(row.id) || isFormula(row.sender) || isFormula(row.receiver)
      || isFormula(row.currency) || isFormula(row.reference)
    guard let text = row.keptGuard, options.isTextGuarded == nil else { return }
    let line = row.line
    warn(
      .apostrophe,
      "line \(line): \(text.shown) is read with its apostrophe. If an export put that "
        + "before a formula, pass --guarded-text.")
  }

  private mutating func noteID(_ payment: ReadPayment) throws(FileFault) {
    guard let id = payment.row.id?.bytes else {
      guard options.idPrefix == nil else { return }
      throw FileFault(
        "line \(payment.line) has no transaction_id, so the file could not be sent again safely."
          + " Give each payment one, or let --ids NAME write a file in which each has one.")
    }
    noteNumber(inID: id)
    guard warningCounts[.fragileID] == nil, SpreadsheetIDs.isFragile(id) else { return }
    warn(
      .fragileID,
      "line \(payment.line): a spreadsheet saves ids like \(id.shown) as other numbers or "
        + "as dates, and their payments would then be made again. Do not save this file with a "
        + "spreadsheet.")
  }

  private mutating func noteNumber(inID id: [UInt8]) {
    guard let prefix = options.idPrefix, id.starts(with: "\(prefix)-".utf8),
      let number = Int(Array(id.dropFirst(prefix.utf8.count + 1)).text), number < 1 << 60
    else { return }
    survey.greatestIDNumber = max(survey.greatestIDNumber, number)
  }

  private static let asciiTwins: [Unicode.Scalar: Unicode.Scalar] = [
    "\u{37e}": ";", "\u{1fef}": "`", "\u{212a}": "K",
  ]

  private mutating func noteName(_ name: [UInt8], line: Int) throws(FileFault) {
    if IBAN.isMistyped(name) { survey.hasInvalidIBAN = true }
    guard !options.allowsSimilarNames else { return }
    let content = Self.hash(name)
    var key = content
    if name.contains(where: { $0 >= 0x80 }) {
      // Swift strings are equal if they are canonically equivalent, and some non-ASCII strings are
      // equivalent to ASCII ones.
      let spaced = name.text.unicodeScalars.map {
        $0.properties.isWhitespace ? " " : Self.asciiTwins[$0] ?? $0
      }
      let seen = String(String.UnicodeScalarView(spaced))
      key = spaced.allSatisfy(\.isASCII) ? Self.hash(Array(seen.utf8)) : seen.hashValue
    }
    let mention = Repeats.Mention(key: key, content: content, line: line)
    if let found = try names.note(mention, text: name) { try take(name: found) }
  }

  private mutating func take(name found: Repeats.Repeat) throws(FileFault) {
    guard !found.isEqual else { return }
    let special = found.text.text.unicodeScalars.filter { !$0.isASCII }.prefix(8)
    let points = special.map { ReportText.codePoint($0.value) }.joined(separator: " ")
    let text =
      "line \(found.later.line): \(found.text.shown)\(points.isEmpty ? "" : " (with \(points))")"
      + " looks like a name in line \(found.firstLine), but is another account: they differ in"
      + " Unicode normalization, or in the kind of a space."
    // In an export, both spellings are existing accounts.
    guard !isExported else { return warn(.similarName, text) }
    throw FileFault(text + " Write both alike, or pass --allow-similar-names.")
  }

  private mutating func take(id found: Repeats.Repeat) throws(FileFault) {
    let later = found.later
    let id = found.text.shown
    guard !options.isJournal else {
      var fault = FileFault(
        line: later.line,
        "the entry \(id) has another date in line \(found.firstLine). All lines of an entry must "
          + "have one date, and each entry needs its own id.")
      fault.isEntrySplit = true
      throw fault
    }
    guard found.isEqual else {
      throw FileFault(
        line: later.line,
        "the id \(id) is also used by another payment, in line \(found.firstLine). Give "
          + "each payment its own id.")
    }
    survey.repeated.insert(later.row)
    survey.totals[later.currency]?.count -= 1
    survey.totals[later.currency]?.minorUnits -= later.minorUnits
    warn(
      .repeatedRow, countMax: 1000,
      "line \(found.firstLine) and line \(later.line) are equal and have the id \(id): they are one"
        + " payment. If two are meant, give each its own id.")
  }

  /// Throws if the rows so far leave the meaning of one in doubt.
  func checkPart() throws(FileFault) {
    if let own = dates.own, let lacking = dates.lacking {
      throw FileFault(
        line: lacking,
        "the row has no date, and line \(own) has one. Fill it in, remove a total, or pass "
          + "--date DAY for rows without one.")
    }
    guard let lacking = currencies.lacking else {
      guard let (line, code) = currencies.other, let given = options.currency else { return }
      throw FileFault(
        line: line,
        "the currency is '\(code)', and --currency says \(given). Omit --currency: every "
          + "payment has its own.")
    }
    guard options.currency == nil else { return }
    if let own = currencies.own {
      throw FileFault(
        line: lacking,
        "the currency is empty, and line \(own) has one. Fill it in, remove a total, or pass "
          + "--currency for rows without one.")
    }
    guard options.ignoredColumns.isEmpty else {
      throw FileFault(
        "nothing states the currency, and an ignored column may have it. Pass --currency CODE.")
    }
  }

  /// Runs the checks that need the last row of a file or pipe.
  mutating func checkEnd() throws(FileFault) {
    guard survey.rowCount + survey.skipped.count > 0 || survey.leftOutCount == 0 else {
      throw FileFault("no row has the values that --only names.")
    }
    let totals: [Currency: FileSurvey.Total] = Dictionary(
      uniqueKeysWithValues: survey.totals.keys.map { ($0, writtenTotal(in: $0)) })
    if let warning = try exchange(&totalRows, with: TotalRows()).finish(totals) {
      survey.warnings.append(warning)
    }
  }

  /// Ends the survey of a whole file.
  mutating func finish() throws(FileFault) {
    try checkEnd()
    try checkPart()
    var (ids, names) = (self.ids, self.names)
    self.ids = Repeats(heldCountMax: 0, scratch: nil)
    self.names = self.ids
    try ids.finish { found throws(FileFault) in try take(id: found) }
    try names.finish { found throws(FileFault) in try take(name: found) }
  }
}
