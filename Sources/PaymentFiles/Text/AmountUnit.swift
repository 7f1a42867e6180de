import LedgerRecords

/// What a name such as `Amount (EUR)` says of the amounts under it.
struct AmountUnit {
  /// Codes that are also words. They count only in capitals, and last or before `amount`.
  private static let words = [
    "all", "bob", "cup", "gel", "mad", "mop", "pen", "rub", "sos", "top", "try",
  ]
  private static let scales = ["cent", "cents", "pence", "thousands", "millions", "minor"]

  /// A currency's code.
  let code: String?
  /// A currency's symbol, or a word for another unit than the currency's.
  let symbol: String?

  /// Nil if the name says nothing of it.
  init?(_ name: String) {
    var tokens = [""]
    for character in name.prefix(200) {
      let isPart = character.isLetter || character.isCurrencySymbol
      // `amountEUR`, `Amount€`
      let isNew = tokens[tokens.count - 1].last?.isLowercase == true && !character.isLowercase
      if !isPart || isNew { tokens.append("") }
      if isPart { tokens[tokens.count - 1].append(character) }
    }
    tokens.removeAll(where: \.isEmpty)
    code = tokens.first { token in
      let letters = Array(token.uppercased().utf8)
      let standsAlone =
        token == tokens.last || tokens.dropFirst().map { $0.lowercased() } == ["amount"]
      return (try? Currency(iso4217: letters.span.bytes)) != nil
        && (token == token.uppercased() && standsAlone || !Self.words.contains(token.lowercased()))
    }?.uppercased()
    symbol =
      tokens.first { Self.scales.contains($0.lowercased()) }
      ?? tokens.first { $0.contains(where: \.isCurrencySymbol) }
    if code == nil, symbol == nil { return nil }
  }

  /// Throws unless a ``symbol`` fits a currency.
  static func require(_ symbol: String, of code: String) throws(FileFault) {
    guard !CurrencySymbols.isSymbol(symbol, of: code),
      symbol.lowercased() != "minor" || AmountText.decimals(of: code) > 0
    else { return }
    let cure =
      scales.contains(symbol.lowercased())
      ? "Write the amounts in \(code), under another name." : "Name the currency with --currency."
    throw FileFault(
      "the name of the amount has '\(symbol)', which is not its currency, \(code). \(cure)")
  }
}
