import HybridTime
import LedgerRecords
import PlainText

/// The payments of a customer credit transfer initiation (ISO 20022 pain.001).
struct CreditTransferRows: RowSource {
  /// The maximum number of payments of a file. Their ids are counted in memory.
  private static let countMax = 1_000_000
  private static let depthMax = 32
  /// Decimals of a control sum.
  private static let controlSumDecimals = 17

  /// An element with a count and a control sum: the message, or a block of one debtor.
  private struct Totals {
    var line = 0
    var values: [String: [UInt8]] = [:]
    var count = 0
    var sum: Int128 = 0
  }

  private(set) var text: TextSource
  private let options: ReadingOptions
  private let reader: XMLReader
  private let isPipe: Bool
  /// The names of the open elements, and the text since the last tag.
  private var path: [String] = []
  private var pending: [UInt8] = []
  private var isLeaf = false
  /// The message, the block and the payment that are open, with their texts by path.
  private var openElements: [Totals] = [Totals()]
  private var fields: CreditTransferFields
  private(set) var remarks = Remarks()
  /// The number of open elements around the message, and the name of the root element.
  private var envelopeDepth = 0
  private var root: (space: String, name: String)?
  private var hasMessage = false
  private var rows: ArraySlice<FileRow> = []
  private var isAtEnd = false
  /// Empty lines before the XML, which its parser does not allow.
  private var skippedLineCount = 0

  init(_ source: TextSource, _ options: ReadingOptions, isPipe: Bool) throws(FileFault) {
    text = source
    self.options = options
    self.isPipe = isPipe
    reader = XMLReader()
    fields = try CreditTransferFields(options)
    while try text.peek()?.isBlank == true { _ = try text.next() }
    skippedLineCount = text.line - 1
  }

  var isJSON: Bool { false }
  var dialect: String { "ISO 20022 pain.001" }

  /// Returns the next payment. A pipe is first read to its end, because only then can the control
  /// sum be checked.
  mutating func next() throws(FileFault) -> FileRow? {
    while !isAtEnd, rows.isEmpty || isPipe {
      let piece = try text.nextPiece()
      isAtEnd = piece.isEmpty
      for (line, event) in try reader.read(piece) { try take(event, line + skippedLineCount) }
      if isAtEnd, !hasMessage { throw Self.notRead(root ?? ("", "")) }
    }
    return rows.popFirst()
  }

  /// The number of XML elements that enclose the contents of the innermost element in
  /// ``openElements``.
  private var depth: Int { openElements.count + 1 }

  private mutating func take(_ event: XMLReader.Event, _ line: Int) throws(FileFault) {
    if path.isEmpty, try !beginsMessage(event, line) { return }
    if case .text(let bytes) = event {
      pending += bytes
      guard pending.count > TextSource.rowByteCountMax else { return }
      throw FileFault(line: line, "a text is too long for a payment.")
    }
    let value = Cell(bytes: exchange(&pending, with: [])).trimmed
    if case .end = event, isLeaf {
      try keep(value, at: path.dropFirst(depth).joined(separator: "/"), line)
    } else if !value.isEmpty {
      throw FileFault(line: line, "\(value.shown) is text outside any element: remove it.")
    }
    guard case .start(_, let name, let attributes) = event else {
      isLeaf = false
      if path.count == depth, openElements.count > 1 { try close(openElements.removeLast()) }
      if path.count == 1 {
        try check(exchange(&openElements[0], with: Totals()), "GrpHdr/", "the file")
      }
      return path.removeLast(1)
    }
    isLeaf = true
    path.append(name)
    guard path.count <= Self.depthMax else {
      throw FileFault(line: line, "the XML is nested too deeply.")
    }
    if name == "PmtInf" || name == "CdtTrfTxInf" {
      guard path.count == depth + 1, openElements.count == (name == "PmtInf" ? 1 : 2) else {
        throw FileFault(line: line, "\(name) is not allowed at this position.")
      }
      openElements.append(Totals(line: line))
    } else if path.count == 3, name == "GrpHdr" {
      openElements[0].line = line
    } else if let place = attributes.firstIndex(of: "Ccy"), place.isMultiple(of: 2) {
      let key = path.dropFirst(depth).joined(separator: "/") + "@Ccy"
      try keep(Array(attributes[place + 1].utf8), at: key, line)
    }
  }

  /// Passes over an envelope and a business application header. A message of another kind is a
  /// fault.
  private mutating func beginsMessage(_ event: XMLReader.Event, _ line: Int) throws(FileFault)
    -> Bool
  {
    if case .end = event { envelopeDepth -= 1 }
    guard case .start(let space, let name, _) = event else { return false }
    root = root ?? (space, name)
    if name == "Document", space.contains("pain.001.") {
      hasMessage = true
      return true
    }
    guard !["document", "html", "cdttrftxinf"].contains(name.lowercased()) else {
      throw Self.notRead((space, name))
    }
    envelopeDepth += 1
    guard envelopeDepth <= Self.depthMax else {
      throw FileFault(line: line, "the XML is nested too deeply.")
    }
    return false
  }

  private static func notRead(_ element: (space: String, name: String)) -> FileFault {
    FileFault(
      "the file is XML or HTML, but not a pain.001: it has "
        + "\(Array(element.name.utf8).shown) in \(Array(element.space.utf8).shown). Save the "
        + "payments as CSV, JSON or pain.001.")
  }

  private static let once = Set(
    CreditTransferFields.paths + [
      "GrpHdr/NbOfTxs", "GrpHdr/CtrlSum", "NbOfTxs", "CtrlSum", "PmtMtd", "ReqdExctnDt",
      "ReqdExctnDt/Dt",
      "ReqdExctnDt/DtTm", "Amt/InstdAmt", "Amt/InstdAmt@Ccy", "Amt/EqvtAmt/Amt",
      "Amt/EqvtAmt/Amt@Ccy",
      "Amt/EqvtAmt/CcyOfTrf",
    ])

  private mutating func keep(_ value: [UInt8], at key: String, _ line: Int) throws(FileFault) {
    guard Self.once.contains(key) || CreditTransferFields.remittance.contains(key) else { return }
    let earlier = openElements[openElements.count - 1].values[key]
    guard earlier == nil || !Self.once.contains(key) else {
      throw FileFault(line: line, "\(key) is specified twice.")
    }
    guard earlier?.count ?? 0 <= TextSource.rowByteCountMax else {
      throw FileFault(line: line, "a text is too long for a payment.")
    }
    openElements[openElements.count - 1].values[key] = (earlier.map { $0 + [0x20] } ?? []) + value
  }

  /// Parses an unsigned XML Schema decimal, and returns it both scaled by ``controlSumDecimals``
  /// and as a JSON number.
  private static func decimal(_ text: [UInt8], _ line: Int) throws(FileFault) -> (Int128, [UInt8]) {
    let parts = text.trimmingPrefix([0x2b]).split(separator: 0x2e, omittingEmptySubsequences: false)
    let whole = parts[0].drop { $0 == 0x30 }
    let fraction = parts.dropFirst().first ?? []
    let digits =
      whole + fraction + repeatElement(0x30, count: max(controlSumDecimals - fraction.count, 0))
    guard parts.count <= 2, text.contains(where: \.isDigit), digits.allSatisfy(\.isDigit),
      fraction.count <= controlSumDecimals, whole.count <= 18,
      let units = Int128(Array(digits).text)
    else { throw FileFault(line: line, "\(text.shown) is not an amount: write it like 1250.50.") }
    return (units, (whole.isEmpty ? [0x30] : whole) + (fraction.isEmpty ? [] : [0x2e] + fraction))
  }

  private func check(_ totals: Totals, _ prefix: String, _ name: String) throws(FileFault) {
    let stated = totals.values[prefix + "NbOfTxs"]
    guard stated != nil || prefix.isEmpty else {
      throw FileFault("the file has no NbOfTxs, which pain.001 requires in GrpHdr.")
    }
    if let stated, Int(stated.text) != totals.count {
      throw FileFault(
        line: totals.line,
        "NbOfTxs is \(stated.shown), but \(name) has \(ReportText.count(totals.count, "payment")).")
    }
    guard let sum = totals.values[prefix + "CtrlSum"],
      try Self.decimal(sum, totals.line).0 != totals.sum
    else { return }
    var actual = ReportText.decimal(totals.sum, decimals: Self.controlSumDecimals)
    while actual.last == "0", actual.dropLast(3).contains(".") { actual.removeLast() }
    throw FileFault(
      line: totals.line, "CtrlSum is \(sum.shown), but the payments of \(name) add up to \(actual)."
    )
  }

  private mutating func close(_ element: Totals) throws(FileFault) {
    guard openElements.count == 2 else { return try check(element, "", "this PmtInf") }
    let line = element.line
    let own = element.values
    let block = openElements[1].values
    func required(_ value: [UInt8]?, _ name: String) throws(FileFault) -> [UInt8] {
      guard let value, !value.isEmpty else {
        throw FileFault(line: line, "this payment has no \(name).")
      }
      return value
    }
    let due = try checkTerms(openElements[1])
    let key = own["Amt/InstdAmt"] == nil ? "Amt/EqvtAmt/Amt" : "Amt/InstdAmt"
    let (units, amount) = try Self.decimal(try required(own[key], "amount"), line)
    let currency = try required(own[key + "@Ccy"], "currency")
    if let other = own["Amt/EqvtAmt/CcyOfTrf"], other != currency {
      throw FileFault(
        line: line,
        "the payment requests a conversion from \(currency.shown) to \(other.shown), which "
          + "is not supported.")
    }
    for place in openElements.indices {
      let (sum, isBeyond) = openElements[place].sum.addingReportingOverflow(units)
      guard !isBeyond, openElements[place].count < Self.countMax else {
        throw FileFault(line: line, "the file has too many payments: split it.")
      }
      (openElements[place].sum, openElements[place].count) = (sum, openElements[place].count + 1)
    }
    var row = try fields.row(
      own, block: block, message: openElements[0].values, due: due, line: line, &remarks)
    row[.amount] = Cell(bytes: amount, kind: .number)
    row[.currency] = Cell(bytes: currency)
    rows.append(row)
  }

  /// Returns the day of a block, or empty if it has none. Throws unless its payments are transfers
  /// that are due.
  private func checkTerms(_ block: Totals) throws(FileFault) -> [UInt8] {
    if let method = block.values["PmtMtd"], !["TRF", "TRA"].contains(method.text) {
      throw FileFault(line: block.line, "PmtMtd is \(method.shown), which is not a transfer.")
    }
    guard let date = ["", "/Dt", "/DtTm"].compactMap({ block.values["ReqdExctnDt" + $0] }).first
    else { return [] }
    let day = Array(date.prefix(10))
    let isDate = day.map { $0.isDigit ? 0x30 : $0 }.elementsEqual("0000-00-00".utf8)
    var isEarly = options.today.map { $0 < day.text } ?? false
    if let now = options.now, date.dropFirst(10).first == UInt8(ascii: "T"),
      let time = try? TimeText.nanoseconds(date)
    {
      let hasZone = date.dropFirst(10).contains { "Z+-".utf8.contains($0) }
      isEarly = time > now.time + (hasZone ? 0 : now.offset)
    }
    guard !fields.ignores("reqdexctndt"), !isDate || isEarly else { return isDate ? day : [] }
    throw FileFault(
      line: block.line,
      "ReqdExctnDt \(date.shown) " + (isDate ? "is in the future" : "is not a date")
        + ". To pay now, pass --ignore-column ReqdExctnDt.")
  }
}
