/// The symbols that people write beside amounts.
enum CurrencySymbols {
  /// Several currencies share a symbol, so such a symbol can confirm a currency, but not name one.
  private static let currencies: [String: String] = [
    "$": "USD CAD AUD NZD SGD HKD TWD MXN ARS CLP COP UYU DOP JMD TTD BBD BSD BZD FJD NAD XCD",
    "US$": "USD", "$US": "USD", "C$": "CAD NIO", "CA$": "CAD", "A$": "AUD", "AU$": "AUD",
    "NZ$": "NZD", "S$": "SGD", "HK$": "HKD", "NT$": "TWD", "MX$": "MXN", "R$": "BRL", "€": "EUR",
    "£": "GBP EGP GIP FKP SHP", "¥": "JPY CNY", "￥": "JPY CNY", "JP¥": "JPY", "円": "JPY",
    "CN¥": "CNY", "元": "CNY TWD", "₹": "INR", "RS": "INR PKR LKR NPR MUR", "₩": "KRW", "₽": "RUB",
    "₺": "TRY", "TL": "TRY", "₪": "ILS", "₴": "UAH", "₫": "VND", "₦": "NGN", "₱": "PHP", "฿": "THB",
    "₸": "KZT", "₾": "GEL", "₵": "GHS", "৳": "BDT", "FR": "CHF", "SFR": "CHF",
    "KR": "SEK NOK DKK ISK", "ZŁ": "PLN", "KČ": "CZK", "FT": "HUF", "LEI": "RON MDL", "R": "ZAR",
    "RP": "IDR", "RM": "MYR", "KSH": "KES", "S/": "PEN", "KD": "KWD", "BD": "BHD",
  ]

  /// Returns the code of the only currency that has a symbol, or nil.
  static func onlyCurrency(of symbol: String) -> String? {
    currencies[symbol.uppercased()].flatMap { $0.contains(" ") ? nil : $0 }
  }

  /// Returns whether a text is a currency's code, or one of its symbols, perhaps with a point after
  /// it.
  static func isSymbol(_ text: String, of code: String) -> Bool {
    let symbol = String(text.uppercased().dropLast(text.hasSuffix(".") ? 1 : 0))
    return symbol == code || currencies[symbol]?.split(separator: " ").contains(code[...]) == true
  }
}
