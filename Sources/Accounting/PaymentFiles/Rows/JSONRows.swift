import PlainText
import LedgerRecords

/// The payments of a file with JSON objects: in an array, one in each line, or indented.
struct JSONRows: RowSource {
  private static let limits = JSONLimits(
    depthMax: JSONLimits.depthCeiling, stringByteCountMax: TextSource.rowByteCountMax,
    numberByteCountMax: TextSource.rowByteCountMax)

  private(set) var text: TextSource
  private let options: ReadingOptions
  /// The line on which the open array begins.
  private var arrayLine: Int?
  /// The keys of recent objects.
  private var recentKeys: [[UInt8]: ColumnName] = [:]

  /// The selections whose keys the current object has not had yet.
  private var openSelections: [RowSelection] = []

  init(_ source: TextSource, _ options: ReadingOptions) {
    text = source
    self.options = options
  }

  var isJSON: Bool { true }
  var dialect: String { "JSON" }
  var remarks: Remarks { Remarks() }

  mutating func next() throws(FileFault) -> FileRow? {
    while let byte = try text.peek() {
      let line = text.line
      switch Unicode.Scalar(byte) {
      case "{": return try row(try nextObject(), line: line)
      case "[" where arrayLine == nil: arrayLine = line
      case "]" where arrayLine != nil: arrayLine = nil
      case ",": break
      case _ where byte.isBlank: break
      default:
        // Files that were joined have a byte order mark each.
        guard byte == 0xef, try text.peek(1) == 0xbb, try text.peek(2) == 0xbf else {
          let rest = (try? text.nextLine()) ?? [byte]
          throw FileFault(line: line, "\(rest.shown) is not a JSON object: correct or remove it.")
        }
        for _ in 0..<2 { _ = try text.next() }
      }
      _ = try text.next()
    }
    guard let arrayLine else { return nil }
    throw FileFault(line: arrayLine, "this array has no end. Is the file truncated?")
  }

  /// Consumes and returns the next JSON object, up to its closing brace.
  private mutating func nextObject() throws(FileFault) -> [UInt8] {
    let line = text.line
    var bytes: [UInt8] = []
    bytes.reserveCapacity(256)
    var depth = 0
    var isInString = false
    var isEscaped = false
    while let byte = try text.next() {
      bytes.append(byte)
      switch Unicode.Scalar(byte) {
      // The scanner says what is wrong.
      case "\n" where isInString: return bytes
      case _ where isEscaped: isEscaped = false
      case "\\": isEscaped = isInString
      case "\"": isInString.toggle()
      case "{" where !isInString: depth += 1
      case "}" where !isInString: depth -= 1
      default: break
      }
      if depth == 0 { break }
      guard bytes.count <= TextSource.rowByteCountMax else {
        throw FileFault(line: line, "the object is too long for a payment. Is a brace missing?")
      }
    }
    return bytes
  }

  private typealias Member = (key: [UInt8], cell: Cell)

  private static func members(_ object: [UInt8]) throws(JSONError) -> [Member] {
    let span = object.span.bytes
    var scanner = JSONScanner(span, limits: limits)
    var members: [Member] = []
    _ = try scanner.value(in: span)
    while let key = try scanner.member(in: span) {
      let start = scanner.offset
      let value = try scanner.value(in: span)
      try scanner.skipRest(of: value, in: span)
      let cell =
        switch value {
        case .string(let string): Cell(bytes: string.utf8(in: span))
        case .number(let number): Cell(bytes: number.text(in: span), kind: .number)
        case .null: Cell(bytes: [])
        case .object, .array, .boolean:
          Cell(bytes: object[start..<scanner.offset].filter { $0 != 0x0a }, kind: .other)
        }
      members.append((key.utf8(in: span), cell))
    }
    try scanner.finish(in: span)
    return members
  }

  private mutating func key(_ name: [UInt8]) -> ColumnName {
    if let known = recentKeys[name] { return known }
    if recentKeys.count >= 256 { recentKeys.removeAll() }
    let column = ColumnName(name.text, options)
    recentKeys[name] = column
    return column
  }

  private mutating func take(_ cell: Cell, of column: ColumnName, into row: inout FileRow)
    throws(FileFault)
  {
    row.select(by: cell, of: column)
    for met in column.selections { openSelections.removeAll { $0.column == met.column } }
    try row.take(cell, of: column)
  }

  private mutating func take(metadata cell: Cell, into row: inout FileRow) throws(FileFault) {
    guard !cell.isBlank else { return }
    guard cell.kind == .other, cell.bytes.contains(UInt8(ascii: "{")),
      let members = try? Self.members(cell.bytes), members.allSatisfy({ !$0.key.isEmpty })
    else { throw FileFault(line: row.line, "'metadata' must be an object whose keys have names.") }
    for member in members {
      try take(member.cell, of: key(ColumnName.metadataPrefix.utf8 + member.key), into: &row)
    }
  }

  private mutating func row(_ object: [UInt8], line: Int) throws(FileFault) -> FileRow {
    let members: [Member]
    do { members = try Self.members(object) } catch {
      let line = line + object.prefix(error.offset).count { $0 == 0x0a }
      throw FileFault(line: line, "\(object.shown) is not JSON. \(error.explanation).")
    }
    var row = FileRow(line: line)
    let keys = members.map { key($0.key) }
    openSelections = options.selections
    for (member, key) in zip(members, keys) {
      if options.isHistory, key.isUnread, key.name == "metadata" {
        try take(metadata: member.cell, into: &row)
        continue
      }
      try take(member.cell, of: key, into: &row)
      if key.isValueDate { try row.take(date: member.cell, of: key) }
      for field in key.fields {
        if field == .currency { row.currencyColumn = key }
        guard row[field] == nil else {
          throw FileFault(line: line, "the \(field.rawValue) is specified twice: remove one.")
        }
        row[field] = member.cell
      }
    }
    row.isExported = keys.count(where: \.isAdded) >= PaymentFile.addedColumns.count
    for (member, key) in zip(members, keys) {
      try row.take(key.unit)
      if key.isSequence { row.take(sequence: member.cell) }
    }
    if !openSelections.allSatisfy({ $0.accepts([]) }) { row.isLeftOut = true }
    guard !row.isLeftOut else { return row }
    for field in options.fields
    where row[field] == nil && ![.reference, .debit, .credit].contains(field) {
      guard let name = options.columns[field] else { continue }
      throw FileFault(line: line, "the object has no key '\(name)', which --column names.")
    }
    if row.date == nil, options.date == nil, let name = options.dateColumn {
      throw FileFault(line: line, "the object has no key '\(name)', which --column names.")
    }
    guard
      row.amount?.isBlank ?? true || [row.debit, row.credit].allSatisfy({ $0?.isBlank ?? true })
    else {
      throw FileFault(
        line: line,
        "the line has both an amount and a debit or credit. Pass --ignore-column amount.")
    }
    guard row[.amount] != nil || row[.sender] != nil || row[.receiver] != nil else {
      throw FileFault(
        line: line,
        "\(object.shown) has no sender, receiver or amount. Each object must be one "
          + "payment; specify other keys like --column receiver=payee.")
    }
    return row
  }
}
