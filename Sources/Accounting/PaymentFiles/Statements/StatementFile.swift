import HybridTime
import LedgerRecords
import PlainText

/// Reads the statements of files, whose formats it recognizes by their contents.
package struct StatementFiles {
  /// The maximum number of statements, entries and parts of batches in all files together.
  package static let countMax = 2_000_000
  /// This many bytes at the beginning of a file show its format.
  private static let headByteCount = 8192

  package private(set) var statements: [ReadStatement] = []
  /// For each CSV file, options that state how it was read.
  package internal(set) var layouts: [BankFileOptions] = []
  /// The bank's numbers of the account that is wanted, if the user has given any.
  package var accountNumbers: [String] = []
  let options: BankFileOptions
  private let countMax: Int
  private var count = 0
  private var name = ""

  package init(_ options: BankFileOptions, countMax: Int = Self.countMax) {
    self.options = options
    self.countMax = countMax
  }

  /// Reads a file, and adds its statements. Throws if it has none.
  package mutating func read(_ input: FileInput, named name: String) throws(FileFault) {
    let earlierCount: Int = statements.count
    self.name = name
    var text = try TextSource(input, encoding: options.encoding)
    var head: [UInt8] = []
    while head.count < Self.headByteCount, let byte = try text.peek(head.count) {
      head.append(byte)
    }
    let lines = head.split { $0 == 0x0a || $0 == 0x0d }.map { $0.drop { $0 <= 0x20 } }
      .filter { !$0.isEmpty }
    if OFXReader.recognizes(lines) {
      try OFXReader.read(&text, into: &self)
    } else if lines.first?.first == UInt8(ascii: "<") {
      try CamtReader.read(text, into: &self)
    } else if BAI2Reader.recognizes(lines) {
      try BAI2Reader.read(&text, into: &self)
    } else if MT940Reader.recognizes(lines) {
      try MT940Reader.read(&text, into: &self)
    } else {
      try StatementTable.read(&text, into: &self)
    }
    if statements.count == earlierCount { throw FileFault("the file has no statement.") }
  }

  /// Counts one more statement, entry or batch part against ``countMax``.
  mutating func count(line: Int) throws(FileFault) {
    count += 1
    guard count > countMax else { return }
    throw FileFault(
      line: line,
      "the files have more than \(ReportText.grouped(countMax)) entries: choose a shorter period.")
  }

  mutating func add(_ read: consuming ReadStatement) throws(FileFault) {
    var statement = consume read
    try count(line: statement.line)
    statement.file = name
    let days = statement.entries.lazy.filter(\.isBooked).map(\.date)
    let through = [statement.through, days.max()].compactMap(\.self).max()
    statement.from = [statement.from, days.min(), through].compactMap(\.self).min()
    statement.through = through ?? statement.from
    statements.append(statement)
  }
}

extension Day {
  /// Creates a day, or returns nil if the date is invalid or outside ``first`` to ``last``.
  init?(year: Int, month: Int, day: Int) {
    guard let number = CivilDate(year: year, month: month, day: day)?.daysSince1970,
      (0...Day.last.number).contains(number)
    else { return nil }
    self.init(number)
  }

  /// Reads YYYYMMDD or YYMMDD. Banks that count months of 30 days write 30 February: that is read
  /// as the month's last day.
  init(digits: some Collection<UInt8>, line: Int) throws(FileFault) {
    let number = [6, 8].contains(digits.count) ? digits.wholeNumber ?? 0 : 0
    let written = number / 10_000
    let month = number / 100 % 100
    let day = number % 100
    let year = written + (digits.count == 8 ? 0 : written < 80 ? 2000 : 1900)
    let days = month == 2 && (29...30).contains(day) ? [29, 28] : [day]
    guard let found = days.lazy.compactMap({ Day(year: year, month: month, day: $0) }).first else {
      throw FileFault(line: line, "\(Array(digits).shown) is not a valid date in 1970 or later.")
    }
    self = found
  }
}

extension Collection<UInt8> {
  /// The value of up to 18 digits, or nil for other text.
  var wholeNumber: Int? {
    guard (1...18).contains(count), allSatisfy(\.isDigit) else { return nil }
    return reduce(0) { $0 * 10 + Int($1 - 0x30) }
  }
}
