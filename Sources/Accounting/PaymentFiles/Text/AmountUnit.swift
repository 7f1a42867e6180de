import LedgerRecords

/// What a name such as `Amount (EUR)` says of the amounts under it.
struct AmountUnit {
  /// Codes that are also words. They count only in capitals, and last or before `amount`.
  private static let codesThatAreWords = [
    "all", "bob", "cup", "gel", "mad", "mop", "pen", "rub", "sos", "top", "try",
  ]
  private static let minorUnits = ["cent", "cents", "pence", "minor"]
  private static let scales =
    minorUnits + ["thousands", "millions", "000", "000s", "sats", "satoshi", "wei", "gwei"]
  /// Words that can appear in the position of a unit without being one, such as "net".
  private static let qualifiers: Set<Substring> = Set(
    """
    amount amt net gross netto brutto total sum due paid pay payout payment incl excl vat tax mwst \
    ttc ht required mandatory dr cr in out full tx txn
    """.split(separator: " "))

  /// A currency's code.
  let code: String?
  /// A currency's symbol, or a word for another unit than the currency's.
  let symbol: String?
  /// A word that stands where a currency does, and is no known one; in capitals.
  private(set) var unknownCode: String?
  /// Whether ``unknownCode`` was not in capitals, and so may just describe the amounts, as in
  /// `Amount (salary)`.
  private(set) var isMereWord: Bool = false

  /// Parses a column name, or returns nil if it states no unit. `currencies` are the ledger's
  /// custom currencies.
  init?(_ name: String, currencies: CurrencyList = CurrencyList()) {
    let tokens = Self.tokens(name)
    let bracketed = Self.tokens(name.drop { !"([".contains($0) })
    let whole: [String] = name.prefix(200).split { !$0.isLetter && !$0.isNumber }.map(String.init)
    // `stETH` is not ETH.
    let parts: [String] = whole.flatMap {
      $0.lowercased().contains("amount") ? Self.tokens($0) : [$0]
    }
    let joined: [String] = Self.joinedWords(in: name)
    let defined: String? = (parts + joined).last { part in
      currencies[code: part.uppercased().utf8] != nil
        && (try? Currency(iso4217: part.uppercased())) == nil
    }
    let hasLowercase: Bool = name.contains(where: \.isLowercase)
    let other: String? = parts.indices.last { place in
      let word = parts[place]
      let before = parts[..<place].last?.lowercased()
      let isInCapitals: Bool = hasLowercase && word.suffix(2).allSatisfy { !$0.isLowercase }
      return word.count > 1 && word.first?.isLetter == true && word.allSatisfy(\.isASCII)
        && !Self.qualifiers.contains(word.lowercased()[...])
        && (isInCapitals && !word.dropLast().allSatisfy(\.isLowercase) || bracketed == [word]
          || place == parts.count - 1 && (before == "in" || before == "amount" && word.count <= 4))
    }.map { parts[$0] }
    let standard: String? = tokens.first { token in
      let standsAlone =
        token == tokens.last || tokens.dropFirst().map { $0.lowercased() } == ["amount"]
      return (try? Currency(iso4217: token.uppercased())) != nil
        && (parts.contains(token) || parts.count == 1)
        && (token == token.uppercased() && standsAlone
          || !Self.codesThatAreWords.contains(token.lowercased()))
    }
    let isEuro: Bool = tokens.contains { ["euro", "euros"].contains($0.lowercased()) }
    // `GBP_VOUCHER` is not GBP, also where it is not known to be a currency.
    if defined == nil, let standard, standard == standard.uppercased(),
      let longer = joined.last(where: {
        $0.split(separator: "_").contains(standard[...]) && Self.isCode($0)
      })
    {
      code = nil
      symbol = nil
      unknownCode = longer
      isMereWord = true
      return
    }
    code = (defined ?? standard)?.uppercased() ?? (isEuro ? "EUR" : nil)
    symbol =
      tokens.first { Self.scales.contains($0.lowercased()) }
      ?? tokens.first { $0.contains(where: \.isCurrencySymbol) }
    guard code == nil, symbol == nil else { return }
    guard let other else { return nil }
    unknownCode = other.uppercased()
    isMereWord = other.last?.isLowercase == true
  }

  /// All runs of several words that underscores join, the longest last.
  private static func joinedWords(in name: String) -> [String] {
    name.prefix(200).split { !$0.isLetter && !$0.isNumber && $0 != "_" }.flatMap { word in
      let parts: [Substring] = Array(word.split(separator: "_").prefix(8))
      return parts.indices.flatMap { end in (0..<end).map { parts[$0...end].joined(separator: "_") }
      }
    }.sorted { $0.count < $1.count }
  }

  private static func isCode(_ word: String) -> Bool {
    Currency(code: word.utf8, exponent: 0) != nil
      && word.lowercased().split(separator: "_").allSatisfy {
        !qualifiers.contains($0) && !scales.contains(String($0))
      }
  }

  private static func tokens(_ name: some StringProtocol) -> [String] {
    var tokens: [String] = [""]
    for character in name.prefix(200) {
      let isPart: Bool = character.isLetter || character.isNumber || character.isCurrencySymbol
      // Split names like `amountEUR` and `Amount€`.
      let isNew = tokens[tokens.count - 1].last?.isLowercase == true && !character.isLowercase
      if !isPart || isNew { tokens.append("") }
      if isPart { tokens[tokens.count - 1].append(character) }
    }
    return tokens.filter { !$0.isEmpty }
  }

  static func isScale(_ symbol: String) -> Bool { scales.contains(symbol.lowercased()) }

  static func isMinorUnit(_ symbol: String) -> Bool { minorUnits.contains(symbol.lowercased()) }

  /// Throws unless a ``symbol`` fits a currency.
  static func require(_ symbol: String, of code: String, mayBeMinor: Bool = false) throws(FileFault)
  {
    guard !CurrencySymbols.isSymbol(symbol, of: code),
      symbol.lowercased() != "minor" || AmountText.decimals(of: code) > 0
    else { return }
    let cure =
      mayBeMinor && isMinorUnit(symbol)
      ? "Pass --minor-units."
      : scales.contains(symbol.lowercased())
        ? "Write the amounts in \(code), and rename the column."
        : "Name the currency with --currency, or rename the column."
    throw FileFault(
      "the title of the amount column has '\(symbol)', which is not its currency, \(code). "
        + "\(cure)")
  }
}
