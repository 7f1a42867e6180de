/// The names of the months in English, German, Dutch, French, Spanish, Italian and Portuguese.
enum MonthNames {
  private static let names: [String] = [
    "january januar jänner januari janvier enero gennaio janeiro",
    "february februar februari février fevrier febrero febbraio fevereiro",
    "march märz maerz mrz maart mrt mars marzo março",
    "april avril abril aprile",
    "may mai mei mayo maggio maio",
    "june juni juin junio giugno junho",
    "july juli juillet julio luglio julho",
    "august augustus août aout agosto",
    "september septembre septiembre settembre setembro",
    "october oktober octobre octubre ottobre outubro",
    "november novembre noviembre novembro",
    "december dezember décembre decembre diciembre dicembre dezembro",
  ]

  /// The months that each beginning of three or more letters may mean.
  private static let months: [String: Set<Int>] = names.enumerated().reduce(into: [:]) {
    all, month in
    for name in Vocabulary.set(month.element) {
      for count in 3...name.count {
        all[String(name.prefix(count)), default: []].insert(month.offset + 1)
      }
    }
  }

  /// Abbreviations that are also ordinary words.
  private static let homonyms: Set<String> = Vocabulary.set("ago gen mag out set")

  /// Returns the month, from 1, that a name or its abbreviation in lower case means.
  static func month(_ word: String) -> Int? {
    months[word].flatMap { $0.count == 1 ? $0.first : nil }
  }

  /// Returns whether a word in lower case is the name of any month, or its abbreviation.
  static func isBeginning(_ word: String) -> Bool { months[word] != nil }

  /// Returns whether a word in a text, outside a date, is likely to be a month.
  static func isMonth(_ word: String) -> Bool { month(word) != nil && !homonyms.contains(word) }
}
