import LedgerRecords

/// Nets the lines of one entry of a journal, and turns them into a payment or a group.
struct JournalEntry {
  /// What an account sends, or receives if it is negative.
  private struct Net {
    let account: AccountKey
    /// The ``FileRow/run`` of the account's first line, and whether a later run has it too.
    let run: Int
    var isRepeated: Bool = false
    var minorUnits: Int128 = 0
  }

  /// The most accounts that an entry may name, including those whose lines cancel out.
  static let accountCountMax: Int = 10_000

  /// The first line, which gives the id, the date, the reference and the metadata.
  private let first: ReadPayment
  private var rules: PaymentRules = .widest
  /// The accounts in the order of their first lines.
  private var nets: [Net] = []
  private var places: [AccountKey: Int] = [:]
  /// The first problem of a line.
  private var problem: RowProblem?
  /// The last line that began a run of adjacent lines, and the number of that run.
  private var lastRun: (line: Int, number: Int)
  /// The sum of all lines so far in all currencies, and whether it was zero after each earlier run.
  private var sum: Int128 = 0
  private var isEachRunBalanced: Bool = true
  /// A hash of each of the first lines.
  private var lineHashes: [Int] = []

  init(_ first: ReadPayment) {
    self.first = first
    lastRun = (first.line, first.row.run)
    rules.definedCurrencies = first.currencies
  }

  var id: [UInt8] { first.id }
  var line: Int { first.line }

  /// Adds a line, which may be the first. Precondition: it has the entry's id.
  mutating func add(_ line: ReadPayment) throws(FileFault) {
    precondition(line.id == id)
    guard line.valueDate == first.valueDate else {
      throw FileFault(
        line: line.line,
        "the entry \(id.shown) has the date \(line.valueDate) here, and "
          + "\(first.valueDate.isEmpty ? "none" : first.valueDate) in line \(first.line). All "
          + "lines of an entry must have one date.")
    }
    if line.row.run != lastRun.number {
      isEachRunBalanced = isEachRunBalanced && sum == 0
      lastRun = (line.line, line.row.run)
    }
    guard problem == nil else { return }
    do { try net(line.row) } catch {
      problem = error
      problem?.reason = "line \(line.line): \(error.reason)"
    }
  }

  /// Throws if the lines are those of two entries, as in files that were joined. They would be
  /// booked together, and perhaps twice. Call it after the last line.
  func requireOneEntry() throws(FileFault) {
    let half: Int = lineHashes.count / 2
    let isSplit: Bool = lastRun.number != first.row.run
    guard problem == nil, sum == 0, nets.contains(where: { $0.minorUnits != 0 }),
      isSplit && (isEachRunBalanced || nets.allSatisfy(\.isRepeated))
        || lineHashes[..<half] == lineHashes[half...]
    else { return }
    throw FileFault(
      line: lastRun.line,
      "the entry \(id.shown) already began in line \(first.line), and seems to be there twice. "
        + "Remove the copy, give each entry its own id, or add up equal lines.")
  }

  private mutating func net(_ line: FileRow) throws(RowProblem) {
    // An entry's total has no account, and the same debit and credit.
    let isZero: Bool =
      !line.movesMoney || line.amount == nil && line.debit?.bytes == line.credit?.bytes
    guard let currency = rules.currency(line.currency?.bytes) else {
      guard !isZero else { return }
      throw RowProblem(unknownCurrency: line.currency?.bytes.text ?? "")
    }
    guard let cell = line.sender, cell.isText, let name = try? NameText.accountName(cell.bytes)
    else {
      guard !isZero else { return }
      throw RowProblem(
        code: "account_invalid", "\((line.sender?.bytes ?? []).shown) is not the name of an account"
      )
    }
    let account = AccountKey(name: name, currency: currency)
    let place: Int = places[account] ?? nets.count
    if place == nets.count {
      guard nets.count < Self.accountCountMax else { throw Self.tooLarge }
      places[account] = place
      nets.append(Net(account: account, run: line.run))
    }
    let units: Int128 =
      try Self.units(line.amount, currency) + Self.units(line.debit, currency)
      - Self.units(line.credit, currency)
    nets[place].minorUnits += units
    nets[place].isRepeated = nets[place].run != line.run
    sum += units
    guard lineHashes.count < Self.accountCountMax else { return }
    lineHashes.append(
      account.hashValue ^ units.hashValue &+ (line.reference?.bytes ?? []).hashValue)
    // Even the sum of all accounts then fits 128 bits.
    guard nets[place].minorUnits.magnitude <= 1000 * Amount.minorUnitsMax else {
      throw Self.tooLarge
    }
  }

  private static func units(_ cell: Cell?, _ currency: Currency) throws(RowProblem) -> Int128 {
    guard let cell else { return 0 }
    let isNegative: Bool = cell.bytes.first == UInt8(ascii: "-")
    let digits: [UInt8] = Array(cell.bytes.dropFirst(isNegative ? 1 : 0))
    do {
      let units: Int128 = try Amount.minorUnits(
        of: digits.span.bytes, currency: currency, limit: currency.minorUnitsMax)
      return isNegative ? -units : units
    } catch .zero {
      return 0
    } catch .tooManyDecimals {
      throw RowProblem(
        code: OutcomeCode.amountTooPrecise.name,
        "\(cell.bytes.shown) has more decimals than \(currency.code) has")
    } catch {
      throw RowProblem(code: "amount_invalid", "\(cell.bytes.shown) is no number, or too large")
    }
  }

  private static let tooLarge = RowProblem(
    code: "entry_too_large",
    "the entry is too large for a group of \(GroupOperation.memberCountMax) legs; split it into"
      + " entries that each balance")

  /// Returns the entry's operation, or nil if it moves no money. An entry with a problem has no
  /// receiver, so no node would take it.
  func payment() -> ReadPayment? {
    var payment: ReadPayment = first
    do throws(RowProblem) {
      if let problem { throw problem }
      payment.entry = .success(try legs())
    } catch {
      payment.entry = .failure(error)
    }
    guard case .success(let legs) = payment.entry else { return payment }
    guard let leg = legs.first else { return nil }
    payment.row.take(leg)
    return payment
  }

  /// Pairs the debits with the credits in the order of the file, one currency after the other.
  ///
  /// HAZARD: this order must never change. A second run must send the same group, or the ledger
  /// refuses it as another operation with a used id.
  private func legs() throws(RowProblem) -> [JournalLeg] {
    var byCurrency: [Currency: [Net]] = Dictionary(grouping: nets, by: \.account.currency)
    var legs: [JournalLeg] = []
    for currency in nets.map(\.account.currency) {
      guard let all = byCurrency.removeValue(forKey: currency) else { continue }
      try requireBalance(all, in: currency)
      var debits: ArraySlice<Net> = all.filter { $0.minorUnits > 0 }[...]
      var credits: ArraySlice<Net> = all.filter { $0.minorUnits < 0 }[...]
      while let debit = debits.first, let credit = credits.first {
        let units: Int128 = min(debit.minorUnits, -credit.minorUnits)
        legs.append(JournalLeg(sender: debit.account, receiver: credit.account, minorUnits: units))
        debits[debits.startIndex].minorUnits -= units
        credits[credits.startIndex].minorUnits += units
        if units == debit.minorUnits { debits.removeFirst() }
        if units == -credit.minorUnits { credits.removeFirst() }
      }
      precondition(debits.isEmpty && credits.isEmpty, "a balanced entry leaves nothing")
    }
    guard legs.count <= GroupOperation.memberCountMax else { throw Self.tooLarge }
    return legs
  }

  private func requireBalance(_ all: [Net], in currency: Currency) throws(RowProblem) {
    let rest: Int128 = all.reduce(0) { $0 + $1.minorUnits }
    guard rest != 0 else { return }
    throw RowProblem(
      code: "entry_unbalanced",
      "an entry must balance in each currency, but in that of line \(first.line) the "
        + "\(rest > 0 ? "debits" : "credits") are larger by "
        + "\(Amount.text(minorUnits: abs(rest), currency: currency)) \(currency.code)"
        + (first.row.sign == nil ? "" : ". If the amounts have signs too, omit --word"))
  }
}

/// One movement of money in an entry of a journal.
struct JournalLeg: Sendable {
  let sender: AccountKey
  let receiver: AccountKey
  let minorUnits: Int128
}

extension FileRow {
  /// Whether a line of a journal has an amount other than zero, once its cells have been read.
  var movesMoney: Bool {
    [amount, debit, credit].contains {
      $0?.bytes.contains { !"0.-".utf8.contains($0) } == true
    }
  }

  /// Makes the row a payment of one leg.
  mutating func take(_ leg: JournalLeg) {
    let own: Currency = leg.sender.currency
    sender = Cell(bytes: leg.sender.name)
    receiver = Cell(bytes: leg.receiver.name)
    amount = Cell(bytes: Array(Amount.text(minorUnits: leg.minorUnits, currency: own).utf8))
    currency = Cell(bytes: Array(own.code.utf8))
  }
}
