/// The words with which bank statements give a row's direction and status.
///
/// No list is complete. A reader may refuse a row because of a word, but must not take the absence
/// of one as a confirmation.
enum Vocabulary {
  static func set(_ text: String) -> Set<String> {
    Set(text.split(separator: " ").map(String.init))
  }

  private static let debits: Set<String> = set(
    """
    dbit debit débit debet debe soll d dr db deb s dare belastung af out outgoing outbound outflow \
    ausgang withdrawal -
    """)
  private static let credits: Set<String> = set(
    """
    crdt credit crédit haben haber c cr cre h avere gutschrift bij in incoming inbound inflow \
    eingang deposit +
    """)
  private static let booked: Set<String> = set(
    """
    booked posted cleared completed settled executed processed reconciled successful succeeded \
    gebucht verbucht umsatzgebucht abgeschlossen ausgeführt geboekt voltooid uitgevoerd \
    comptabilisé exécuté terminé effectué completado contabilizado completata contabilizzato \
    eseguito book complete paid done success ok
    """)
  private static let unbooked: Set<String> = set(
    """
    pending vorgemerkt umsatzvorgemerkt ausstehend pendiente pdng inflight offen authorised \
    authorized scheduled processing memo attente failed unsuccessful rejected declined denied \
    refused cancelled canceled void voided reverted aborted fehlgeschlagen abgelehnt rjct canc \
    échoué refusé fallido rechazado mislukt fallito
    """)

  /// Returns whether a word in lower case marks a debit or a credit, or nil if it does neither.
  static func isDebit(_ key: String) -> Bool? {
    debits.contains(key) ? true : credits.contains(key) ? false : nil
  }

  /// Returns whether a bank has booked an entry with this status, or nil if it does not say that.
  static func isBooked(_ key: String) -> Bool? {
    let word: String = key.filter { !" _-".contains($0) }
    return booked.contains(word) ? true : unbooked.contains(word) ? false : nil
  }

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
