import LedgerRecords

/// The meaning of a column in a bank's CSV file.
package enum StatementField: String, CaseIterable, Sendable {
  case date
  case valueDate = "value_date"
  case amount, debit, credit
  /// What the bank has taken besides the amount.
  case fee
  /// A word that says whether the amount is a debit or a credit.
  case sign
  case balance, currency, account, status
  /// The payer's id of the payment.
  case reference
  /// The bank's own id of the entry.
  case id
  case party
  /// The bank's code for the kind of transaction. The column may have another meaning too.
  case code

  /// The titles that banks use for this field, normalized by ``StatementColumns/word(_:)``, in
  /// order of preference.
  var titles: [String] { names.split(separator: " ").map(String.init) }

  private var names: String {
    switch self {
    case .date:
      """
      bookingdate bookdate booked bookedon dateposted posteddate postingdate postdate posted \
      completeddate datecompleted buchungstag buchungsdatum buchung boekdatum boekingsdatum \
      datedecomptabilisation datecomptable dateoperation datedoperation datedeloperation \
      fechacontable fechaoperacion datacontabile dataoperazione bokforingsdag bokforingsdatum date \
      datum fecha data dato transactiondate transdate txndate entrydate effectivedate datetime \
      timestamp created time
      """
    case .valueDate:
      """
      valuedate valuedt wertstellung wertstellungsdatum valutadatum wert datedevaleur datevaleur \
      fechavalor datavaluta rentedatum valuta
      """
    case .amount:
      """
      amount betrag umsatz buchungsbetrag bedrag transactiebedrag montant importe \
      importo belopp transactionamount net netamount netto valor value
      """
    case .debit:
      """
      debit debits debitamount amountdebit withdrawal withdrawals withdrawalamount withdrawalamt \
      paidout moneyout out outflow spent soll belastung belastungen lastschrift ausgang af debet \
      cargo debe addebiti uscite dare dr
      """
    case .credit:
      """
      credit credits creditamount amountcredit deposit deposits depositamount depositamt paidin \
      moneyin in inflow received haben gutschrift gutschriften eingang bij abono haber accrediti \
      entrate avere cr
      """
    case .fee: "fee fees gebuhr gebuhren"
    case .sign:
      """
      debitcredit creditdebit creditdebitindicator debitcreditindicator debitorcredit cdtdbtind dc \
      cd drcr crdr sollhaben sollhabenkennzeichen sh afbij sens sign direction indicator \
      transactiontype type
      """
    case .balance:
      """
      balance runningbalance runningbal closingbalance balanceafter ledgerbalance accountbalance \
      kontostand saldo saldonachbuchung saldonamutatie saldonatrn solde
      """
    case .currency:
      "currency currencycode ccy wahrung waehrung munt devise monn monnaie moneda divisa valuta"
    case .account:
      """
      auftragskonto ibanauftragskonto produit rekening ibanbban accountnumber accountno account \
      konto kontonummer compte iban
      """
    case .status: "balanceimpact status state"
    case .reference:
      """
      endtoendid endtoend endtoendreference kundenreferenzendtoend kundenreferenz \
      customerreference paymentreference reference ref referenz checknumber chequenumber
      """
    case .id: "bankreference transactionid id ndetransaction transaktionsnr fitid"
    case .party:
      """
      counterparty counterpartyname payee name auftraggeberempfanger \
      begunstigterzahlungspflichtiger beguenstigterzahlungspflichtiger namezahlungsbeteiligter \
      naamtegenpartij beneficiary otheraccount
      """
    case .code:
      """
      transactioncode banktransactioncode txncode code typecode gvc transactiontype type \
      buchungstext umsatzart mutatiesoort
      """
    }
  }
}

/// The separator and the columns of a bank's CSV file.
struct StatementColumns {
  private static let names = StatementField.allCases.map { ($0, $0.titles) }

  private static let accountWords: [String] = [
    "account", "konto", "compte", "rekening", "cuenta", "conto", "product", "bankname",
  ]

  let separator: UInt8
  /// The column titles, which are empty if the file has no header.
  let titles: [String]
  private(set) var places: [StatementField: Int] = [:]
  /// The columns whose cells are the text of an entry.
  private(set) var texts: [Int] = []
  /// Those of the ``texts`` that describe the account, such as `Account Name`.
  private(set) var accountTexts: [Int] = []
  let count: Int

  /// Returns a line as a header, or as the first row if options give the columns by number. Returns
  /// nil unless it has a date and an amount.
  static func named(by line: HeaderLine, _ options: BankFileOptions) -> Self? {
    for (separator, cells) in line.splits where (2...1000).contains(cells.count) {
      let named = Self(cells, separator, options)
      guard named.isComplete else { continue }
      let isRow = [.date, .valueDate].compactMap { named.places[$0] }.contains {
        cells[$0].bytes.count(where: \.isDigit) >= 4
      }
      let found = isRow ? Self(cells.map { _ in Cell(bytes: []) }, separator, options) : named
      if found.isComplete { return found }
    }
    return nil
  }

  private init(_ cells: [Cell], _ separator: UInt8, _ options: BankFileOptions) {
    let written = cells.map { $0.bytes.bankText() }
    self.separator = separator
    count = cells.count
    titles = written.allSatisfy(\.isEmpty) ? [] : written
    let words = written.map(Self.word)
    func place(of given: String) -> Int? {
      guard let number = Int(given) else {
        return written.firstIndex { $0.lowercased() == given.lowercased() }
          ?? words.firstIndex { !$0.isEmpty && $0 == Self.word(given) }
      }
      return (1...cells.count).contains(number) ? number - 1 : nil
    }
    for (field, given) in options.columns { places[field] = place(of: given) }
    var taken = Set(places.filter { $0.key != .code }.values).union(
      options.ignoredColumns.compactMap(place))
    for (field, names) in Self.names where options.columns[field] == nil {
      if options.columns[.amount] != nil, field == .debit || field == .credit { continue }
      let shared: Int? = field == .code ? places[.sign] : nil
      let found = names.lazy.compactMap { name in
        words.indices.first { words[$0] == name && (!taken.contains($0) || $0 == shared) }
      }.first
      // An account after the date is the other party's.
      let date = places[.date] ?? places[.valueDate] ?? 0
      guard let found else { continue }
      let isOwn = names.prefix(3).contains(words[found]) || words.contains("accountname")
      guard field != .account || found < date || isOwn else { continue }
      places[field] = found
      // `Valuta` is a date in some languages, and the currency in others.
      if words[found] != "valuta", field != .code { taken.insert(found) }
    }
    if places[.debit] == nil || places[.credit] == nil {
      places[.debit] = nil
      places[.credit] = nil
    }
    // Beside a fee, the net amount is what moves the balance.
    if places[.fee] != nil, options.columns[.amount] == nil,
      let net = words.firstIndex(where: ["net", "netamount", "netto"].contains)
    {
      places[.amount] = net
      places[.fee] = nil
      taken.insert(net)
    }
    texts = words.indices.filter { !taken.contains($0) && words[$0] != "valuta" }
    accountTexts = texts.filter { place in Self.accountWords.contains(where: words[place].contains)
    }
    // Under `Amount (EUR)`, another currency is that of a purchase abroad.
    if unit(of: [.amount, .debit, .credit])?.code != nil, options.columns[.currency] == nil {
      places[.currency] = nil
    }
  }

  private var isComplete: Bool {
    places[.date] ?? places[.valueDate] != nil
      && (places[.amount] != nil || places[.debit] != nil && places[.credit] != nil)
  }

  /// Returns the currency's code or symbol in the title of the first of these fields that has one.
  func unit(of fields: [StatementField]) -> AmountUnit? {
    guard !titles.isEmpty else { return nil }
    return fields.compactMap { places[$0] }.lazy.compactMap { AmountUnit(titles[$0]) }.first
  }

  func word(_ place: Int) -> String { titles.isEmpty ? "" : Self.word(titles[place]) }

  /// Returns the name of a column for an error message.
  func name(_ place: Int) -> String {
    let title: String = titles.dropFirst(place).first ?? ""
    return "column \(place + 1)" + (title.isEmpty ? "" : " (\(title.prefix(60)))")
  }

  /// Returns how an option can name a column: by its title if that is unique.
  func argument(_ place: Int) -> String {
    let title: String = titles.dropFirst(place).first ?? ""
    let isUnique: Bool = titles.count { $0.lowercased() == title.lowercased() } == 1
    return isUnique && !title.isEmpty && Int(title) == nil ? title : "\(place + 1)"
  }

  /// Returns whether a column has the title of a date.
  func isDate(_ place: Int) -> Bool {
    Self.names.contains { [.date, .valueDate].contains($0.0) && $0.1.contains(word(place)) }
  }

  func isType(_ place: Int) -> Bool { word(place).hasSuffix("type") }

  /// Returns whether a title is absent, or is like `D/H`.
  func isAbbreviation(_ place: Int) -> Bool {
    titles.isEmpty || titles[place].isEmpty || titles[place].contains("/")
  }

  /// Returns whether another column than this one describes the entries.
  func isBesideDescription(_ place: Int) -> Bool {
    !["description", "text", "memo", "details", "category"].contains(word(place))
      && (texts.count > 1 || places[.party] != nil)
  }

  var isNet: Bool { places[.amount].map { word($0).hasPrefix("net") } ?? false }

  /// Whether the currency column may belong to a second amount, as for a purchase abroad. It does
  /// not if it directly follows the main amount.
  var mayHaveForeignCurrency: Bool {
    guard let place = places[.currency] else { return false }
    let names: [String] = Self.names.first { $0.0 == .amount }?.1.filter { $0.count > 5 } ?? []
    let hasOwn: Bool = texts.contains { word($0).hasSuffix("currency") }
    return !hasOwn
      && texts.contains { other in
        (names + ["original", "foreign"]).contains { word(other).contains($0) }
          && (abs(other - place) == 1 || places[.amount] != place - 1)
      }
  }

  func state(in layout: inout BankFileOptions) {
    let code: String? = layout.columns[.code]
    layout.columns = places.mapValues(argument)
    layout.columns[.code] = code
    layout.ignoredColumns = (0..<count).filter {
      !texts.contains($0) && !places.values.contains($0)
    }
    .map(argument)
  }

  /// Normalizes a column title to lower-case ASCII, without its currency.
  static func word(_ name: String) -> String {
    let accented = zip("äöüéèêëàáâçíóúñå".unicodeScalars, "aoueeeeaaaciouna".unicodeScalars)
    var parts = name.prefix(100).lowercased().split { !$0.isLetter && !$0.isNumber }
    if parts.count > 1 { parts.removeAll { ["utc", "gmt", "euro", "euros"].contains($0) } }
    if parts.count > 1, let code = AmountUnit(name)?.code?.lowercased() {
      parts.removeAll { [code, "en"].contains(String($0)) }
      if parts.count > 1, parts.last == "in", !["paid", "money"].contains(parts[0]) {
        parts.removeLast()
      }
    }
    let letters = parts.joined().unicodeScalars.map { scalar in
      scalar.isASCII ? scalar : accented.first { $0.0 == scalar }?.1 ?? scalar
    }
    return String(String.UnicodeScalarView(letters.filter(\.isASCII)))
  }
}
