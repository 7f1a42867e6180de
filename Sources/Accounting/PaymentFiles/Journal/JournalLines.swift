/// Gives each line of a journal the id and the date of its entry.
struct JournalLines {
  /// The last line with an id, as it is written, and whether a line without one has followed.
  private var written: (id: Cell, currency: Cell?, isLeftOut: Bool, isContinued: Bool)?
  /// The id and the date of the last line that was read.
  private var last: (id: [UInt8], date: Cell?)?
  private var runCount: Int = 0

  /// Lets a row without an id and a date continue the entry above it. It takes that line's currency
  /// if it has none, unless an option states one.
  mutating func continueEntry(with row: inout FileRow, _ options: ReadingOptions) throws(FileFault)
  {
    if let id = row.id, !id.isBlank {
      guard written?.isContinued != true || written?.id.bytes != id.bytes else {
        throw FileFault(line: row.line, "a line above has no id. Remove it if it is a total.")
      }
      return written = (id, row.currency, row.isLeftOut, false)
    }
    guard let above = written, row.date?.isBlank ?? true else { return }
    written?.isContinued = true
    row.id = above.id
    if options.currency == nil, row.currency?.isBlank ?? true { row.currency = above.currency }
    // A status may stand only in an entry's first line.
    row.isLeftOut = above.isLeftOut || row.hasOtherValue
  }

  /// Completes a line whose cells have been read. `statedDate` is that of entries without one.
  mutating func complete(_ line: inout FileRow, prefix: String?, statedDate: Cell?)
    throws(FileFault)
  {
    guard let id = line.id?.bytes else {
      throw FileFault(
        line: line.line,
        "the line has no transaction_id. Give it that of its entry, or remove it if it is a total.")
    }
    if id != last?.id {
      runCount += 1
      last = (id, line.date ?? statedDate)
    }
    line.run = runCount
    line.date = line.date ?? last?.date
    if let prefix { line.id?.bytes.insert(contentsOf: "\(prefix)-".utf8, at: 0) }
  }
}

extension FileRow {
  private static let journalFields: [FileField] = FileField.all(inJournal: true)

  /// A journal's line as bytes that sort by date, then by id, and then by line. Shorter ids come
  /// first, so that numbers keep their order.
  var record: [UInt8] {
    var bytes: [UInt8] = []
    bytes.append(field: date?.bytes ?? [])
    bytes.append(field: id?.bytes ?? [])
    bytes.append(number: line)
    bytes.append(number: run)
    for field in Self.journalFields {
      bytes.append(field: self[field].map { [$0.kind.rawValue] + $0.bytes } ?? [])
    }
    for (key, value) in metadata {
      bytes.append(field: key)
      bytes.append(field: value)
    }
    return bytes
  }

  /// Reads a ``record``.
  init(record: [UInt8]) {
    var rest: ArraySlice<UInt8> = record[...]
    let day: [UInt8] = rest.popField() ?? []
    _ = rest.popField()
    self.init(line: rest.popNumber())
    run = rest.popNumber()
    date = day.isEmpty ? nil : Cell(bytes: day)
    for field in Self.journalFields {
      guard let bytes = rest.popField(), let kind = bytes.first.flatMap(Cell.Kind.init) else {
        continue
      }
      self[field] = Cell(bytes: Array(bytes.dropFirst()), kind: kind)
    }
    while let key = rest.popField(), let value = rest.popField() { metadata.append((key, value)) }
  }
}
