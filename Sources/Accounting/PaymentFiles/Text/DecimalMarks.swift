/// Finds the decimal mark of a file's amounts. In hledger's files, each currency has its own.
struct DecimalMarks {
  /// The first amount that can be read under one decimal mark only.
  typealias Evidence = (mark: DecimalMark, line: Int, text: [UInt8])

  private let stated: DecimalMark?
  private let isByCurrency: Bool
  private var byCurrency: [[UInt8]: Evidence] = [:]
  /// The evidence for the whole file.
  private(set) var common: Evidence?

  init(_ options: ReadingOptions) {
    stated = options.decimalMark
    isByCurrency = options.isHledger
  }

  /// Whether further amounts can show nothing new.
  var isComplete: Bool { stated != nil || common != nil }

  mutating func learn(from amount: [UInt8], currency: [UInt8], line: Int) {
    guard self.mark(currency: currency) == nil, !amount.allSatisfy(\.isDigit),
      let mark = AmountText(amount)?.mark
    else { return }
    if isByCurrency {
      byCurrency[currency] = (mark, line, amount)
    } else {
      common = (mark, line, amount)
    }
  }

  func evidence(currency: [UInt8]) -> Evidence? { isByCurrency ? byCurrency[currency] : common }

  func mark(currency: [UInt8] = []) -> DecimalMark? { stated ?? evidence(currency: currency)?.mark }
}
