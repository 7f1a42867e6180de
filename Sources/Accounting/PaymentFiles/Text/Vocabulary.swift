/// The words with which bank statements and payment files give a row's direction and status.
///
/// No list is complete. A reader may refuse a row because of a word, but must not take the absence
/// of one as a confirmation.
enum Vocabulary {
  enum Status {
    /// Money has moved.
    case booked
    /// The payment was accepted or sent, which says nothing about a bank's balance.
    case approved
    /// Money has not moved yet, and is expected to.
    case pending
    /// The payment is waiting to be made. At a bank these words have other meanings too.
    case due
    case draft
    /// Money has not moved, and will not.
    case failed
    /// The row was taken back, or takes another one back. Money may have moved.
    case undone
  }

  /// A word for a status. `isClear` means that it is rarely used for anything else.
  struct StatusWord {
    let status: Status
    let isClear: Bool

    /// Whether the word says that no file may pay or import its row.
    var forbidsPaying: Bool { [.draft, .failed, .undone].contains(status) }
  }

  static func set(_ text: String) -> Set<String> {
    Set(text.split(separator: " ").map(String.init))
  }

  // MARK: - Directions

  private static let clearDebits: Set<String> = set("dbit debit débit debet debe soll")
  private static let clearCredits: Set<String> = set("crdt credit crédit haben haber")
  private static let debits: Set<String> = clearDebits.union(
    set("d dr db deb s dare belastung af out outgoing outbound outflow ausgang withdrawal -"))
  private static let credits: Set<String> = clearCredits.union(
    set("c cr cre h avere gutschrift bij in incoming inbound inflow eingang deposit +"))

  /// Returns whether a word in lower case marks a debit or a credit, or nil if it does neither.
  static func isDebit(_ key: String) -> Bool? {
    debits.contains(key) ? true : credits.contains(key) ? false : nil
  }

  /// Like ``isDebit(_:)``, but also for phrases such as `Money In`, and for words that show a
  /// direction without saying from whose side.
  static func suggestsDebit(_ key: String) -> Bool? {
    let all: [String] = words(Array(key.utf8)).filter {
      !["money", "payment", "funds"].contains($0)
    }
    guard all.count == 1, !key.contains(where: \.isNumber) else { return isDebit(key) }
    return ["sent", "send", "spend", "spent"].contains(all[0])
      ? true : ["received", "receive"].contains(all[0]) ? false : isDebit(all[0])
  }

  /// Returns whether a word is rarely used for anything but a direction.
  static func isClearDirection(_ key: String) -> Bool {
    clearDebits.contains(key) || clearCredits.contains(key)
  }

  // MARK: - Statuses

  private static let lists: [(status: Status, clear: String, others: String)] = [
    (
      .booked,
      """
      booked posted cleared completed settled executed processed reconciled successful succeeded \
      gebucht verbucht umsatzgebucht abgeschlossen ausgeführt geboekt voltooid uitgevoerd \
      comptabilisé exécuté terminé effectué completado contabilizado completata contabilizzato \
      eseguito
      """, "book complete paid done success ok"
    ),
    (.approved, "", "applied approved accepted confirmed sent freigegeben"),
    (
      .pending, "pending vorgemerkt umsatzvorgemerkt ausstehend pendiente pdng inflight",
      "offen authorised authorized scheduled processing memo attente"
    ),
    (.due, "unpaid", "new open ready due queued created"),
    (
      .draft, "draft unposted notposted unapproved entwurf ungebucht brouillon borrador bozza",
      "concept parked"
    ),
    (
      .failed,
      """
      failed unsuccessful rejected declined denied refused cancelled canceled void voided reverted \
      aborted fehlgeschlagen abgelehnt rjct canc échoué refusé fallido rechazado mislukt fallito
      """, ""
    ),
    (
      .undone,
      """
      cancel cancellation deleted reversed reversal reverses refund refunded chargeback bounced \
      creditnote discarded generalumkehr \
      failure storno storniert gelöscht annulé anulado annullato stornato geannuleerd
      """, "fail error returned expired"
    ),
  ]

  private static let statuses: [String: StatusWord] = lists.reduce(into: [:]) { all, list in
    for word in set(list.clear) { all[word] = StatusWord(status: list.status, isClear: true) }
    for word in set(list.others) { all[word] = StatusWord(status: list.status, isClear: false) }
  }

  /// Returns the status that a text in lower case consists of.
  static func status(_ key: String) -> StatusWord? {
    statuses[key] ?? statuses[key.filter { !" _-".contains($0) }]
  }

  /// Returns whether a bank has booked an entry with this status, or nil if it does not say that.
  static func isBooked(_ key: String) -> Bool? {
    switch status(key)?.status {
    case .booked: true
    case .pending, .failed: false
    case .approved, .due, .draft, .undone, nil: nil
    }
  }

  // MARK: - Texts

  /// Normalizes a cell for comparison.
  static func key(_ cell: [UInt8]) -> String { cell.bankText(byteCountMax: 100).lowercased() }

  /// The runs of letters at the beginning of a cell, in lower case.
  static func words(_ cell: [UInt8]) -> [String] {
    cell.prefix(100).split { $0 < 0x80 && ($0 | 0x20) &- 0x61 >= 26 }.map { word in
      let text: String = word.map { $0 < 0x80 ? $0 | 0x20 : $0 }.text
      return word.contains { $0 >= 0x80 } ? text.lowercased() : text
    }
  }

  /// The words of a column's name, which may be joined as in `isVoided`.
  static func words(ofName name: String) -> [String] {
    var spaced: [UInt8] = []
    for byte in name.utf8.prefix(100) {
      if byte &- 0x41 < 26, (spaced.last ?? 0) &- 0x61 < 26 { spaced.append(0x20) }
      spaced.append(byte)
    }
    return words(spaced)
  }
}
