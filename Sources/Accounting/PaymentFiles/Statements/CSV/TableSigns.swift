/// Determines the signs of the amounts in a bank's CSV file, and deducts their fees.
struct TableSigns {
  private let columns: StatementColumns
  private let options: BankFileOptions
  private let words: BankWords
  /// The index of the column that may distinguish debits from credits, and the question whether it
  /// does.
  private var place: Int?
  private var isColumnUsed: Questions.Answer = .known(false)
  private var isDebit: [String: Questions.Answer] = [:]
  /// Whether a negative amount that is marked as a credit is one, as on a card's statement.
  private var isNegativeCredit: Questions.Answer = .known(false)
  /// Whether only credits have a word such as CR after them.
  private var areUnmarkedDebits: Bool = false
  /// Whether amounts without a sign are debits, in a file where others have a plus sign.
  private var areBareDebits: Questions.Answer = .known(false)
  private let isSigned: Bool
  /// For debits, credits and fees: whether an ordinary one is written with a minus sign.
  private var isNegated: [StatementField: Questions.Answer] = [:]
  private var areFeesSeparate: Questions.Answer = .known(false)

  init(
    _ lines: [TableLine], _ columns: StatementColumns, _ options: BankFileOptions,
    _ questions: inout Questions
  ) {
    self.columns = columns
    self.options = options
    words = BankWords(options)
    isSigned = lines.contains { $0.mayBeEntry && $0.amount?.isNegative == true }
    askSigns(of: .debit, \.debit, lines, &questions)
    askSigns(of: .credit, \.credit, lines, &questions)
    if options.fees != .included { askSigns(of: .fee, \.fee, lines, &questions) }
    if isNegated[.fee] != nil {
      areFeesSeparate = questions.ask(
        stated: options.fees.map { $0 == .separate }, usual: !columns.isNet, line: 1,
        "pass --fees separate or --fees included.")
    }
    guard lines.contains(where: { $0.mayBeEntry && $0.debit ?? $0.credit == nil }),
      options.signs ?? .column == .column
    else { return }
    areUnmarkedDebits =
      !isSigned && lines.contains { $0.mayBeEntry && $0.isMarked }
      || options.columns[.sign] == nil && options.signs == nil && words.isDebit("") == true
        && columns.places[.sign].map(columns.isType) != false
    let named: [Int] = [columns.places[.sign]].compactMap(\.self)
    let candidates: [ColumnWords] = (named + (options.columns[.sign] == nil ? columns.texts : []))
      .map { ColumnWords($0, of: lines) }.filter(mayGiveDirections)
    guard let column = candidates.first(where: isUnderstood) ?? candidates.first else {
      askBareAmounts(lines, &questions)
      return
    }
    ask(column, &questions)
    for line in lines where line.mayBeEntry || line.date != nil && !line.row[place].isEmpty {
      askWord(of: line.row, in: column, &questions)
    }
  }

  private func hasPlus(_ line: TableLine) -> Bool {
    line.row[columns.places[.amount]].contains(UInt8(ascii: "+"))
  }

  private mutating func askBareAmounts(_ lines: [TableLine], _ questions: inout Questions) {
    guard !isSigned, !areUnmarkedDebits, let place = columns.places[.amount],
      lines.contains(where: { $0.mayBeEntry && hasPlus($0) }),
      let bare = lines.first(where: { $0.mayBeEntry && $0.amount ?? .zero != .zero && !hasPlus($0) }
      )
    else { return }
    areBareDebits = questions.ask(
      stated: nil, line: bare.row.line,
      "\(columns.name(place)) has \(bare.row[place].shown), and other amounts with a plus "
        + "sign. If those without a sign are debits, pass --word debit=; otherwise --signs "
        + "amount.")
  }

  private mutating func askSigns(
    of field: StatementField, _ amount: (TableLine) -> BankAmount?, _ lines: [TableLine],
    _ questions: inout Questions
  ) {
    let own: [Int] = lines.indices.filter {
      lines[$0].mayBeEntry && amount(lines[$0]) ?? .zero != .zero
    }
    guard let place = columns.places[field], let first = own.first else { return }
    let negative: [Int] = own.filter { amount(lines[$0])?.isNegative == true }
    let row: StatementTable.Row = lines[negative.first ?? first].row
    // Most debits and credits are not reversals, so the majority shows the usual sign. That does
    // not hold for fees.
    let isOneSided: Bool = negative.isEmpty || negative.count == own.count
    let isClear: Bool =
      field != .fee && (2 * negative.count < own.count || 4 * negative.count >= 3 * own.count)
    isNegated[field] = questions.ask(
      // A card's balance is what is owed, so balances cannot overrule a column's title.
      stated: options.areNegative[field] ?? (isOneSided && field != .fee ? !negative.isEmpty : nil),
      usual: isOneSided || isClear ? 2 * negative.count > own.count : nil, line: row.line,
      "\(columns.name(place)) has \(row[place].shown), and positive amounts too. Specify "
        + "how an ordinary \(field.rawValue) is written: --written \(field.rawValue)=negative "
        + "or --written \(field.rawValue)=positive.")
  }

  private func isUnderstood(_ column: ColumnWords) -> Bool {
    column.all.allSatisfy { $0.key.isEmpty || words.isDebit($0.key) != nil }
  }

  private func isNamed(_ column: ColumnWords) -> Bool { column.place == columns.places[.sign] }

  /// Returns whether the column may give directions that the amounts' signs do not.
  private func mayGiveDirections(_ column: ColumnWords) -> Bool {
    let keys: [String] = column.all.map(\.key).filter { !$0.isEmpty }
    // `Type` may have anything, but `Debit/Credit` has directions.
    let isForDirections: Bool =
      isNamed(column) && (options.columns[.sign] != nil || !columns.isType(column.place))
    let hasDashes: Bool = isForDirections || keys.contains("+")
    let debits = column.counts { words.isDebit($0) == true && ($0 != "-" || hasDashes) }
    let credits = column.counts { words.isDebit($0) == false }
    if isNamed(column), options.signs == .column { return true }
    guard !isSigned, !areUnmarkedDebits else {
      guard isNamed(column) || isUnderstood(column) && credits.all > 0 else { return false }
      guard debits.all == 0 else { return debits.positive >= debits.negative }
      return isForDirections && !keys.isEmpty
        && (credits.negative > 0 || column.all.contains { $0.negativeCount * $0.positiveCount > 0 })
    }
    if keys.isEmpty || keys == ["-"] && !hasDashes {
      return keys.count == 1 && column.all.count > 1
    }
    if isNamed(column) || debits.all > 0 { return true }
    if isUnderstood(column) { return column.all.count > 1 && !keys.contains("-") }
    // Two words that alternate beside a description look like directions, in any language.
    let isLikely: Bool =
      column.counts { _ in true }.all > 2 || credits.all > 0
      || column.place - 1 == columns.places[.amount] && columns.texts.first != column.place
    return column.all.count == 2 && keys.count == 2 && isLikely
      && columns.isBesideDescription(column.place)
      && keys.allSatisfy { $0.allSatisfy(\.isLetter) && words.isBooked($0) == nil }
  }

  private mutating func ask(_ column: ColumnWords, _ questions: inout Questions) {
    let debits = column.counts { words.isDebit($0) == true }
    let credits = column.counts { words.isDebit($0) == false }
    let example: ColumnWords.Word = column.all.first { !$0.key.isEmpty } ?? column.all[0]
    let isStated: Bool =
      options.signs == .column || options.columns[.sign] != nil
      || column.all.contains { words.states($0.key, as: .debit) != nil }
    let isClear: Bool =
      isSigned
      ? isNamed(column) && debits.positive > debits.negative
      : isNamed(column) || !isUnderstood(column) || columns.isAbbreviation(column.place)
        || credits.all > 0 && (debits.all > 0 || example.key.hasPrefix("cr"))
          && !columns.word(column.place).contains("card")
    place = column.place
    isColumnUsed = questions.ask(
      stated: isStated || isClear && isUnderstood(column) ? true : nil, usual: isClear ? true : nil,
      line: example.line,
      "\(columns.name(column.place)) has \(example.written.shown). If this column tells "
        + "debits from credits, pass --column sign=\(column.place + 1); if the amounts' "
        + "signs do, pass --signs amount.")
    guard
      let word = column.all.first(where: { $0.negativeCount > 0 && words.isDebit($0.key) != true })
    else { return }
    isNegativeCredit = questions.ask(
      stated: options.areNegative[.credit],
      usual: credits.positive > credits.negative ? false : nil, line: word.line,
      "\(columns.name(column.place)) has \(word.written.shown) beside a negative amount. "
        + "If that is a credit, pass --written credit=negative; if it reverses one, --written "
        + "credit=positive.")
  }

  private mutating func askWord(
    of row: StatementTable.Row, in column: ColumnWords, _ questions: inout Questions
  ) {
    let key: String = Vocabulary.key(row[place])
    guard isDebit[key] == nil else { return }
    // Where one direction is marked, an empty cell is the other.
    let sides: Set<Bool?> =
      key.isEmpty ? Set(column.all.filter { !$0.key.isEmpty }.map { words.isDebit($0.key) }) : []
    isDebit[key] = questions.ask(
      stated: words.isDebit(key) ?? (sides == [true] ? false : sides == [false] ? true : nil),
      line: row.line,
      "\(columns.name(column.place)) has \(row[place].shown), which may mean a debit or a "
        + "credit. Pass --word 'debit=\(key)' or --word 'credit=\(key)', name another --column "
        + "sign=NAME, or pass --signs amount if the amounts have their signs.")
  }

  private func signed(_ amount: BankAmount?, _ field: StatementField, _ answers: Questions.Answers)
    -> BankAmount
  {
    isNegated[field]?(answers) == true ? -(amount ?? .zero) : amount ?? .zero
  }

  /// Returns what a row adds to the balance, before its fee.
  func amount(of line: TableLine, _ answers: Questions.Answers) -> BankAmount {
    guard line.debit ?? line.credit == nil else {
      return signed(line.credit, .credit, answers) - signed(line.debit, .debit, answers)
    }
    let amount: BankAmount = line.amount ?? .zero
    guard !line.isMarked else { return amount }
    guard isColumnUsed(answers), let isDebit = isDebit[Vocabulary.key(line.row[place])] else {
      let isBareDebit: Bool = (areUnmarkedDebits || areBareDebits(answers)) && !hasPlus(line)
      return isBareDebit || options.signs == .reversed ? -amount : amount
    }
    return isDebit(answers) || isNegativeCredit(answers) ? -amount : amount
  }

  /// Returns what the bank has taken besides the amount; negative if it has returned a fee.
  func fee(of line: TableLine, _ answers: Questions.Answers) -> BankAmount {
    areFeesSeparate(answers) ? signed(line.fee, .fee, answers) : .zero
  }

  /// Returns a warning about an assumption that no balance has confirmed.
  func note(_ answers: Questions.Answers) -> String? {
    guard options.fees == nil, areFeesSeparate(answers) else { return nil }
    return "its fees are deducted from its amounts. If the amounts already include them, pass "
      + "--fees included."
  }

  /// Stores in the options what this file has determined, and omits what it leaves open.
  func state(_ answers: Questions.Answers, in layout: inout BankFileOptions) {
    for (field, answer) in isNegated { layout.areNegative[field] = answer(answers) }
    if isNegated[.fee] != nil { layout.fees = areFeesSeparate(answers) ? .separate : .included }
    guard let place, isColumnUsed(answers) else {
      if areUnmarkedDebits || areBareDebits(answers) { layout.state("", as: .debit) }
      if isSigned, !areUnmarkedDebits { layout.signs = layout.signs ?? .amount }
      if layout.signs == nil { layout.columns[.sign] = options.columns[.sign] }
      return
    }
    layout.columns[.sign] = columns.argument(place)
    layout.signs = .column
    if isNegativeCredit(answers) { layout.areNegative[.credit] = true }
    for (key, answer) in isDebit { layout.state(key, as: answer(answers) ? .debit : .credit) }
  }
}
