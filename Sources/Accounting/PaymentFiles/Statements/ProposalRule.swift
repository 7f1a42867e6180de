import LedgerRecords
import PlainText

/// A row of the file that `--rules` names. It says which entries of the bank the ledger never books
/// itself.
package struct ProposalRule: Sendable {
  package static let columns: [String] = ["text", "code", "direction", "amount_max", "account"]
  /// The maximum number of rules in a file.
  package static let countMax: Int = 1000

  package let line: Int
  /// Words in the entry's text or party, or empty for any.
  package let text: String
  /// The bank's transaction code, or empty for any.
  package let code: String
  /// Whether money leaves the bank account.
  package let isOut: Bool
  /// The largest amount, without its sign.
  package let amountMax: BankAmount
  /// The other account of the proposed payment, or nil for the usual one.
  package let account: String?

  /// Reads the rules of a CSV file. `currency` is the code of the bank account's currency.
  package static func all(in input: FileInput, currency: String) throws(FileFault) -> [ProposalRule]
  {
    var rows = try NamedColumns(
      TextSource(input, isOwn: true), columns, required: [["text", "code"]])
    // A misspelled column would silently widen every rule.
    try rows.requireKnownColumns(ignoring: ["note", "notes", "comment"])
    var all: [(line: Int, cells: [[UInt8]])] = []
    while let (line, cells) = try rows.nextWhole() {
      guard all.count < countMax else {
        throw FileFault(line: line, "there are more than \(ReportText.grouped(countMax)) rules.")
      }
      all.append((line, cells.map(\.bankValue)))
    }
    let mark: DecimalMark? = all.lazy.compactMap { AmountText($0.cells[3])?.mark }.first
    return try all.map { line, cells throws(FileFault) in
      do throws(FileFault) { return try ProposalRule(cells, line: line, currency, mark) } catch {
        throw FileFault(line: line, error.message)
      }
    }
  }

  private init(_ cells: [[UInt8]], line: Int, _ currency: String, _ mark: DecimalMark?)
    throws(FileFault)
  {
    self.line = line
    text = cells[0].bankText()
    code = cells[1].bankText()
    guard !text.isEmpty || !code.isEmpty else { throw FileFault("a rule needs a text or a code.") }
    for cell in cells[0...1] where !cell.isEmpty && cell.bankText().words.isEmpty {
      throw FileFault("\(cell.shown) has no word. A rule compares whole words, without patterns.")
    }
    let direction: String = cells[2].text.lowercased()
    guard !direction.isEmpty, !cells[3].isEmpty else {
      throw FileFault("a rule needs a direction, which is in or out, and an amount_max.")
    }
    guard ["in", "out"].contains(direction) else {
      throw FileFault("the direction \(cells[2].shown) is neither in nor out.")
    }
    isOut = direction == "out"
    guard let most = try? BankAmount(typed: cells[3], in: currency, mark: mark), !most.isNegative
    else {
      throw FileFault(
        "amount_max \(cells[3].shown) is not a clear amount in \(currency) without a sign: write "
          + "it like 1250 or 12.50.")
    }
    amountMax = most
    guard cells[4].isEmpty || (try? NameText.accountName(cells[4])) != nil else {
      throw FileFault("\(cells[4].shown) is not the name of an account.")
    }
    account = cells[4].isEmpty ? nil : NameText.trimmed(cells[4].text)
  }
}

extension String {
  /// The runs of letters and digits, in capitals. Each Chinese or Japanese character is a word of
  /// its own, because these scripts have no spaces.
  package var words: [String] {
    var words: [String] = [""]
    for character in self {
      let isAlone: Bool = character.unicodeScalars.contains {
        $0.properties.isIdeographic || (0x3040...0x30ff).contains($0.value)
      }
      if isAlone {
        words += [String(character), ""]
      } else if character.isLetter || character.isNumber {
        words[words.count - 1] += character.uppercased()
      } else if words.last != "" {
        words.append("")
      }
    }
    return words.filter { !$0.isEmpty }
  }
}
