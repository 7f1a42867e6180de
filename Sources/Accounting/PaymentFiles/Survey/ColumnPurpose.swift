/// What the name of an unread column suggests about its cells.
enum ColumnPurpose: Equatable {
  case direction
  case status
  /// A name such as `state`, which may also be part of an address.
  case possibleStatus
  /// A name such as `is_voided` or `reversal_of`: a filled cell speaks against its row.
  case objection
  /// A name such as `posted` or `settled_at`: a false or empty cell speaks against its row.
  case confirmation(Vocabulary.Status)
  /// A name such as `card_type`, under which `credit` and `debit` are kinds of cards.
  case card
  case unknown

  private static let directionTitles: Set<String> = Set(
    [StatementField.sign, .debit, .credit].flatMap(\.titles) + ["side", "dir", "richtung"]
  ).subtracting(["type", "transactiontype", "indicator", "spent", "received", "cargo"])
  private static let statusTitles: Set<String> = Vocabulary.set("status statut estado stato")
  private static let possibleTitles: Set<String> = Vocabulary.set(
    "state result outcome stage phase zustand état etat ergebnis esito")
  /// Things other than a payment that have a status.
  private static let otherSubjects: Set<String> = Vocabulary.set(
    """
    marital civil tax vat kyc customer client member membership loyalty employee employment user \
    account shipping delivery
    """)
  /// Words that may accompany a status in the name of a flag or a time.
  private static let flagWords: Set<String> = Vocabulary.set(
    "is was has been flag yn at on am date time utc entry transaction payment row gu")
  /// Words that may accompany a failure or a reversal in the name of a column with its details.
  private static let detailWords: Set<String> = Vocabulary.set(
    "of by id ids ref reference no number reason code message amount")

  init(ofName name: String) {
    let words: [String] = Vocabulary.words(ofName: name)
    let title: String = StatementColumns.word(name)
    let sides: Set<Bool> = Set(words.compactMap(Vocabulary.isDebit))
    let own: [String] = words.filter { !Self.flagWords.contains($0) }
    let isSide: Bool = own.count == 1 && Vocabulary.isClearDirection(own[0])
    if isSide || Self.directionTitles.contains(title) || words.contains("direction")
      || sides.count == 2
    {
      self = .direction
    } else if title.contains("status") || words.contains(where: Self.statusTitles.contains) {
      self = words.contains(where: Self.otherSubjects.contains) ? .unknown : .status
    } else if words.last.map(Self.possibleTitles.contains) == true {
      self = .possibleStatus
    } else if words.contains("card") || words.contains("funding") {
      self = .card
    } else if own == ["posting"] || own == ["captured"] {
      self = .confirmation(.booked)
    } else {
      self = Self.ofFlag(own)
    }
  }

  private static func ofFlag(_ words: [String]) -> ColumnPurpose {
    let rest: [String] = words.filter { !detailWords.contains($0) }
    guard rest.count == 1,
      let word = Vocabulary.status(rest[0])
        ?? Vocabulary.status(String(rest[0].trimmingPrefix("is")))
    else { return .unknown }
    if word.forbidsPaying || word.status == .pending && word.isClear { return .objection }
    let confirms: Bool = [.booked, .approved].contains(word.status) && rest == words
    return confirms && !["book", "sent"].contains(rest[0]) ? .confirmation(word.status) : .unknown
  }
}
