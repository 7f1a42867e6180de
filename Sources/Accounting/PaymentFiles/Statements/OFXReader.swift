import LedgerRecords

/// Reads Open Financial Exchange, as SGML or as XML. Banks leave values unclosed in both, so a
/// value ends at the next tag.
struct OFXReader {
  private static let statements: Set = ["STMTRS", "CCSTMTRS", "INVSTMTRS"]
  /// The values of `TRNTYPE` that have one direction. The others depend on the amount's sign.
  private static let debitTypes: Set<String?> = [
    "DEBIT", "FEE", "SRVCHG", "CHECK", "PAYMENT", "CASH", "DIRECTDEBIT", "REPEATPMT",
  ]
  private static let creditTypes: Set<String?> = ["CREDIT", "DEP", "DIRECTDEP", "DIV"]

  private var statement: ReadStatement?
  /// The values of the entry that is open.
  private var openEntry: (line: Int, values: [String: [UInt8]])?
  private var isInBalance = false
  private var balanceDay: Day?
  /// Whether the entry's amount is in the currency that it names.
  private var isForeign = false
  private var isInDocument = false

  static func recognizes(_ lines: [ArraySlice<UInt8>]) -> Bool {
    lines.contains { line in
      let text = Array(line).text.uppercased()
      return text.hasPrefix("OFXHEADER") || text.hasPrefix("<") && text.contains("<OFX>")
        || text.hasPrefix("<OFX ")
    }
  }

  static func read(_ text: inout TextSource, into files: inout StatementFiles) throws(FileFault) {
    var reader = Self()
    var name = ""
    var line = 1
    var value = [UInt8]()
    while let byte = try text.next() {
      let next = try text.peek() ?? 0
      guard byte == UInt8(ascii: "<"), (next | 0x20) &- 0x61 < 26 || "/!?".utf8.contains(next)
      else {
        if value.count < TextSource.rowByteCountMax { value.append(byte) }
        continue
      }
      let start = text.line
      let tag = try readTag(&text)
      if tag.starts(with: "![CDATA[".utf8) {
        let data = tag.dropFirst(8).dropLast(2).flatMap {
          $0 == UInt8(ascii: "&") ? Array("&amp;".utf8) : [$0]
        }
        if value.count < TextSource.rowByteCountMax { value += data }
      } else if next != UInt8(ascii: "!") {
        try reader.take(name, unescaped(value.bankValue), line: line, &files)
        let letters = tag.prefix { !$0.isBlank }.map { $0 &- 0x61 < 26 ? $0 - 0x20 : $0 }
        name = letters.text
        line = start
        value = []
      }
    }
    try reader.take(name, [], line: line, &files)
    if reader.isInDocument { throw FileFault("the file has no </OFX>. Is it truncated?") }
  }

  /// Reads up to the end of a tag, a comment or CDATA.
  private static func readTag(_ text: inout TextSource) throws(FileFault) -> [UInt8] {
    var tag: [UInt8] = []
    while tag.count < TextSource.rowByteCountMax, let byte = try text.next() {
      if byte == UInt8(ascii: ">") {
        let end =
          tag.starts(with: "![CDATA[".utf8) ? "]]" : tag.starts(with: "!--".utf8) ? "--" : ""
        if tag.suffix(end.utf8.count).elementsEqual(end.utf8) { return tag }
      }
      tag.append(byte)
    }
    throw FileFault(line: text.line, "a tag has no end. Is the file truncated?")
  }

  private static func unescaped(_ value: [UInt8]) -> [UInt8] {
    guard value.contains(UInt8(ascii: "&")) else { return value }
    let names = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'", "nbsp": " "]
    let pieces = Array(value.bankText(byteCountMax: 8192).utf8).split(
      separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
    return pieces.dropFirst().reduce(into: Array(pieces[0])) { text, piece in
      let written = piece.prefix { $0 != UInt8(ascii: ";") }
      let name = Array(written).text
      let number =
        name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
      let scalar = name.hasPrefix("#") ? number.flatMap(Unicode.Scalar.init) : nil
      if written.count < piece.count, let meant = names[name] ?? scalar.map(String.init) {
        text += Array(meant.utf8) + piece.dropFirst(written.count + 1)
      } else {
        text += [UInt8(ascii: "&")] + piece
      }
    }
  }

  private mutating func take(
    _ name: String, _ value: [UInt8], line: Int, _ files: inout StatementFiles
  ) throws(FileFault) {
    switch name {
    case "OFX", "/OFX":
      guard statement == nil else { throw FileFault(line: line, "a statement has no end.") }
      isInDocument = name == "OFX"
    case "STMTTRN", "STMTTRNP", "/STMTTRN", "/STMTTRNP", "/BANKTRANLIST":
      try endEntry()
      guard name.first != "/" else { return }
      guard statement != nil else {
        throw FileFault(line: line, "this entry is outside any statement.")
      }
      try files.count(line: line)
      openEntry = (line, name == "STMTTRNP" ? [name: []] : [:])
    case _ where Self.statements.contains(name):
      guard statement == nil else { throw FileFault(line: line, "a statement has no end.") }
      statement = ReadStatement(.ofx, line: line)
      isInDocument = true
    case _ where name.hasSuffix("STMTRS") && Self.statements.contains(String(name.dropFirst())):
      try endStatement(&files)
    case _ where openEntry != nil:
      if name == "CURRENCY" { isForeign = true }
      guard !value.isEmpty, openEntry?.values.count ?? 0 < 64 else { return }
      guard openEntry?.values.updateValue(value, forKey: name) == nil || name != "TRNAMT" else {
        throw FileFault(line: line, "this entry has two amounts.")
      }
    case "LEDGERBAL", "/LEDGERBAL", "AVAILBAL": isInBalance = name == "LEDGERBAL"
    case _ where value.isEmpty: break
    case "TOTAL" where value.contains { $0.isDigit && $0 != 0x30 }:
      // Whether a trade or an income moves cash depends on the broker.
      statement?.leaveOut(.investment, line: line)
    case "BALAMT" where isInBalance:
      let amount = try Self.parseAmount(value, in: statement?.currency, line)
      statement?.closing = amount
    case "DTASOF" where isInBalance: balanceDay = try? Day(digits: value.prefix(8), line: line)
    case "DTSTART": statement?.from = try? Day(digits: value.prefix(8), line: line)
    case "DTEND": statement?.through = try? Day(digits: value.prefix(8), line: line)
    case "CURDEF": statement?.currency = value.text.uppercased()
    case "ACCTID": statement?.account = value.bankText()
    default: break
    }
  }

  /// Parses an amount. OFX allows no thousands separators, but some banks write them anyway.
  private static func parseAmount(_ text: [UInt8], in currency: String?, _ line: Int)
    throws(FileFault)
    -> BankAmount
  {
    if text.suffix(4).first == UInt8(ascii: ","), AmountText(text)?.mark == nil,
      AmountText.decimals(of: currency ?? "") < 3
    {
      throw FileFault(
        line: line, "the amount \(text.shown) is ambiguous: OFX has no thousands separators.")
    }
    guard let mark = AmountText(text)?.mark, text.count(where: ".,".utf8.contains) > 1 else {
      return try BankAmount(text.filter { $0 != 0x20 }, line: line)
    }
    return try BankAmount(text.filter { $0 == mark.byte || !"., ".utf8.contains($0) }, line: line)
  }

  private mutating func endEntry() throws(FileFault) {
    guard let (line, values) = exchange(&openEntry, with: nil) else { return }
    guard let amount = values["TRNAMT"], let date = values["DTPOSTED"] ?? values["DTTRAN"] else {
      throw FileFault(line: line, "this entry lacks TRNAMT or DTPOSTED.")
    }
    var entry = BankEntry(line: line)
    entry.amount = try Self.parseAmount(amount, in: statement?.currency, line)
    entry.date = try Day(digits: date.prefix(8), line: line)
    entry.valueDate = values["DTAVAIL"].flatMap { try? Day(digits: $0.prefix(8), line: line) }
    let type = values["TRNTYPE"]?.text.uppercased()
    entry.add(code: values["TRNTYPE"] ?? [])
    entry.isBooked = values["STMTTRNP"] == nil && type != "HOLD"
    entry.hasOtherType =
      entry.amount != .zero
      && (entry.amount.isNegative ? Self.creditTypes : Self.debitTypes).contains(
        type)
    if exchange(&isForeign, with: false), let code = values["CURSYM"]?.text.uppercased(),
      code != statement?.currency
    {
      entry.currency = code
    }
    entry.bankReference = values["FITID"].flatMap(BankDetails.id) ?? ""
    for name in ["REFNUM", "CHECKNUM"] { entry.details.add(reference: values[name] ?? []) }
    for name in ["NAME", "ACCTID"] { entry.details.add(party: values[name] ?? []) }
    for name in ["MEMO", "EXTDNAME"] { entry.details.add(text: values[name] ?? []) }
    if values["CORRECTFITID"] != nil, statement?.faults.isEmpty == true {
      statement?.faults.append("the entry in line \(line) corrects another; both are read.")
    }
    statement?.entries.append(entry)
  }

  private mutating func endStatement(_ files: inout StatementFiles) throws(FileFault) {
    try endEntry()
    guard var whole = exchange(&statement, with: nil) else { return }
    if let day = exchange(&balanceDay, with: nil) {
      if let end = whole.through, day > end + 1 {
        whole.notes.append(
          "its balance is dated \(day), after its last day, and is not compared.")
        whole.isClosingOfOtherDay = true
      }
      if whole.entries.contains(where: { $0.isBooked && $0.date > day }), whole.closing != nil {
        // Some banks include such entries in the balance, and others do not.
        whole.notes.append(
          "its balance is dated \(day), before its last entry, and is not compared.")
        whole.isClosingOfOtherDay = true
      }
      // DTEND is not part of the period, but many banks write the last day.
      if whole.through == nil || whole.through == day + 1 { whole.through = day }
    }
    if let lines = whole.omitted[.investment] {
      whole.faults.append(
        "its investment transactions are not read: \(lines.count), the first in line \(lines[0]).")
    }
    if whole.entries.contains(where: { $0.hasOtherType && $0.codes == ["DEBIT"] }),
      files.options.signs != .amount
    {
      // Where no amount is negative, the bank may have omitted all signs.
      let text: String =
        "an entry of the type DEBIT has a positive amount, and is read as a credit."
      if whole.entries.contains(where: \.amount.isNegative) {
        whole.notes.append(text)
      } else {
        whole.faults.append(text + " If that is right, pass --signs amount.")
      }
    }
    try files.add(whole)
  }
}
