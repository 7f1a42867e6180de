/// What a word in a bank's CSV file may be stated to mean.
package enum WordMeaning: String, CaseIterable, Sendable {
  /// The word gives the direction of an amount.
  case debit, credit
  /// The word gives the status of an entry.
  case booked, unbooked
  /// The word, in any column, marks its row as an entry, as a balance, or as one to skip.
  case entry, balance, skip

  /// The meanings that exclude each other, including this one.
  var alternatives: [WordMeaning] {
    switch self {
    case .debit, .credit: [.debit, .credit]
    case .booked, .unbooked: [.booked, .unbooked]
    case .entry, .balance, .skip: [.entry, .balance, .skip]
    }
  }
}

/// The words in a bank's CSV file whose meaning is built in or specified by the user. The meaning
/// of other words is never guessed.
struct BankWords {
  /// The kind of row that a row's texts suggest, such as a total or a balance.
  enum Label: Equatable {
    case plain, opening, closing
    case stated(WordMeaning)
    /// A text contains a word for a total or a balance. `isAlone` says that nothing else in it
    /// could be a counterparty's name.
    case total(isAlone: Bool)
    case balance(isAlone: Bool)
  }

  private static let openings: Set<String> = Vocabulary.set(
    """
    openingbalance beginningbalance balancebroughtforward anfangssaldo anfangsbestand \
    alterkontostand soldeinitial beginsaldo broughtforward saldoiniziale saldoinicial saldoanterior
    """)
  private static let closings: Set<String> = Vocabulary.set(
    """
    closingbalance endingbalance balancecarriedforward endsaldo schlusssaldo neuerkontostand \
    soldefinal eindsaldo carriedforward saldofinal saldofinale
    """)
  private static let totals: Set<String> = Vocabulary.set(
    "total totals totale totaal subtotal sum summe")
  private static let balances: Set<String> = Vocabulary.set(
    "balance bal saldo solde kontostand forward vortrag saldovortrag übertrag")
  /// Words that may accompany those for totals and balances without naming a counterparty.
  private static let fillers: Set<String> = Vocabulary.set(
    "as of at on per am vom zum au al for the period grand amount debits credits eur usd gbp chf")

  private static let moments: Set<String> = Vocabulary.set(
    "previous prior last old start starting end current daily day running available statement")

  private let stated: [WordMeaning: Set<String>]

  init(_ options: BankFileOptions) {
    stated = options.words.reduce(into: [:]) { all, pair in
      let isLabel: Bool = pair.key.alternatives.contains(.entry)
      all[pair.key] = Set(pair.value.map { isLabel ? Self.label(Array($0.utf8)) : $0.lowercased() })
    }
  }

  /// Returns a text without its numbers, which change from month to month. A text that has only
  /// numbers is kept.
  static func label(_ cell: [UInt8]) -> String {
    let all: [String] = Vocabulary.words(cell)
    return all.isEmpty ? Vocabulary.key(cell) : all.joined(separator: " ")
  }

  /// Returns true if the user gave a word this meaning, false for a conflicting meaning, and nil
  /// for none.
  func states(_ key: String, as meaning: WordMeaning) -> Bool? {
    meaning.alternatives.first { stated[$0]?.contains(key) == true }.map { $0 == meaning }
  }

  func isDebit(_ key: String) -> Bool? { states(key, as: .debit) ?? Vocabulary.isDebit(key) }

  func isBooked(_ key: String) -> Bool? { states(key, as: .booked) ?? Vocabulary.isBooked(key) }

  static func mentionsUnbooked(_ cell: [UInt8]) -> Bool {
    Vocabulary.words(cell).prefix(4).contains { Vocabulary.isBooked($0) == false }
  }

  /// Returns the label of a row, and the column that has it. `hasAmount` means that it could be an
  /// entry.
  func label(of row: StatementTable.Row, hasAmount: Bool) -> (label: Label, place: Int?) {
    var found: (label: Label, place: Int?) = (.plain, nil)
    for (place, cell) in row.cells.enumerated() where !cell.isEmpty {
      for meaning in WordMeaning.entry.alternatives where !stated.isEmpty {
        if stated[meaning]?.contains(Self.label(cell)) == true { return (.stated(meaning), place) }
      }
      guard found.label != .opening, found.label != .closing, cell.contains(where: { $0 >= 0x41 }),
        let label = Self.label(of: Vocabulary.words(cell), hasAmount: hasAmount)
      else { continue }
      found = (label, place)
    }
    return found
  }

  private static func label(of all: [String], hasAmount: Bool) -> Label? {
    let words: [String] = all.filter { !fillers.contains($0) && !MonthNames.isMonth($0) }
    var phrase: String = ""
    for (place, word) in words.prefix(3).enumerated() {
      phrase += word
      guard openings.contains(phrase) || closings.contains(phrase) else { continue }
      guard place == words.count - 1 || !hasAmount else { return .balance(isAlone: false) }
      return openings.contains(phrase) ? .opening : .closing
    }
    let named: [String] = words.filter { !moments.contains($0) }
    if let place = named.prefix(3).firstIndex(where: {
      balances.contains($0) || $0.hasSuffix("saldo")
    }) {
      // Texts like "Low balance fee" and "Interest on balance" describe entries, and not balances.
      let isInside: Bool = place > 0 && (place < named.count - 1 || all.dropLast().last == "on")
      if !isInside { return .balance(isAlone: named.count == 1) }
    }
    if phrase == "bf" || phrase == "cf" { return .balance(isAlone: true) }
    return words.contains(where: totals.contains) ? .total(isAlone: words.count == 1) : nil
  }
}

/// The distinct words in one column of the entries.
struct ColumnWords {
  struct Word {
    let key: String
    let line: Int
    let written: [UInt8]
    /// The number of rows with this word whose amount is negative, and the number of the others.
    var negativeCount: Int = 0
    var positiveCount: Int = 0
  }

  /// A column with more distinct words than this is treated as free text.
  private static let countMax: Int = 200

  let place: Int
  /// The first distinct words, in the order of the file.
  private(set) var all: [Word] = []

  init(_ place: Int, of lines: [TableLine]) {
    self.place = place
    var places: [[UInt8]: Int] = [:]
    for line in lines where all.count < Self.countMax && line.mayBeEntry {
      let cell: [UInt8] = line.row[place]
      if places[cell] == nil {
        let key: String = Vocabulary.key(cell)
        places[cell] = all.firstIndex { $0.key == key } ?? all.count
        if places[cell] == all.count {
          all.append(Word(key: key, line: line.row.line, written: cell))
        }
      }
      guard let own = places[cell] else { continue }
      all[own].negativeCount += line.amount?.isNegative == true ? 1 : 0
      all[own].positiveCount += line.amount?.isNegative == true ? 0 : 1
    }
  }

  /// Returns the number of rows whose words pass a test, by the signs of their amounts.
  func counts(where isCounted: (String) -> Bool) -> (negative: Int, positive: Int, all: Int) {
    all.filter { isCounted($0.key) }.reduce((0, 0, 0)) {
      ($0.0 + $1.negativeCount, $0.1 + $1.positiveCount, $0.2 + $1.negativeCount + $1.positiveCount)
    }
  }
}
