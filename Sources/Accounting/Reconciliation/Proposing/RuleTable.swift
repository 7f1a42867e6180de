import PaymentFiles

/// Finds the first of the user's rules that fits an entry at the bank.
struct RuleTable {
  private struct Rule {
    let given: ProposalRule
    let text: [String]
    let code: [String]
  }

  private let rules: [Rule]
  /// The rules by the first word of their text, or else of their code.
  private let byFirstWord: [String: [Int]]

  init(_ given: [ProposalRule]) {
    let rules: [Rule] = given.map {
      Rule(given: $0, text: $0.text.words, code: Self.words($0.code))
    }
    self.rules = rules
    byFirstWord = Dictionary(grouping: rules.indices) { (rules[$0].text + rules[$0].code)[0] }
  }

  /// A spreadsheet drops the zeros with which a code may begin.
  private static func words(_ code: String) -> [String] {
    code.words.map { word in Int(word).map(String.init) ?? word }
  }

  func rule(for entry: BankEntry) -> ProposalRule? {
    guard !rules.isEmpty else { return nil }
    let details: BankDetails = entry.details
    let own: [String] = details.texts.filter { !entry.accountTexts.contains($0) }
    let texts: [[String]] = (own + details.party + details.references).map(\.words)
    let codes: [[String]] = entry.codes.map(Self.words)
    let places: [Int] = Set((texts + codes).joined()).flatMap { byFirstWord[$0] ?? [] }.sorted()
    return places.lazy.map { rules[$0] }.first { rule in
      rule.given.isOut == entry.amount.isNegative
        && abs(entry.amount.units) <= rule.given.amountMax.units
        && (rule.text.isEmpty || texts.contains { $0.contains(rule.text) })
        && (rule.code.isEmpty || codes.contains { $0.contains(rule.code) })
    }?.given
  }
}
