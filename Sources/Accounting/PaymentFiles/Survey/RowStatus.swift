/// Checks the column in which a file says whether each payment was made.
///
/// A word for a failure stops the file. So does an unknown word if the rows differ in their status,
/// because it may be the one that marks the payments which must not be made.
struct RowStatus {
  private static let failures: Set<String> = BankWords.set(
    """
    failed failure fail unsuccessful error rejected declined denied refused cancelled canceled \
    void voided reverted reversed returned bounced expired aborted fehlgeschlagen abgelehnt \
    rjct canc storniert échoué refusé annulé fallido rechazado
    """)
  /// Statuses that mean "paid", in addition to the words with which banks mark booked entries.
  private static let paidStatuses: Set<String> = BankWords.set(
    "applied approved accepted confirmed sent")
  /// Statuses of payments that are still due. They are paid in a file of payouts, but have moved no
  /// money in an imported history.
  private static let dueStatuses: Set<String> = BankWords.set(
    """
    new open offen ready due unpaid pending queued created scheduled processing authorized \
    authorised pdng inflight
    """
  )

  /// The first status that is not known, and whether the rows differ.
  private var unknown: (line: Int, text: [UInt8])?
  private var first: [UInt8]?
  private var isMixed: Bool = false

  /// Returns whether a status says that a row must not move money.
  static func isUnpaid(_ text: [UInt8], inHistory: Bool) -> Bool {
    BankWords.words(text).contains {
      failures.contains($0) || inHistory && dueStatuses.contains($0)
    }
  }

  mutating func take(_ row: FileRow) throws(FileFault) {
    guard let (column, text) = row.status, text != first else { return }
    let key: String = BankWords.key(text)
    isMixed = isMixed || first.map(BankWords.key) ?? key != key
    first = first ?? text
    let isKnown: Bool =
      key.isEmpty || BankWords.booked.contains(key) || Self.paidStatuses.contains(key)
      || Self.dueStatuses.contains(key)
    if !isKnown, unknown == nil { unknown = (row.line, text) }
    guard isMixed, let unknown else { return }
    throw FileFault(
      line: unknown.line,
      "'\(column)' is \(unknown.text.shown), and other rows have another status. Remove "
        + "the lines that must not be paid, and pass --ignore-column '\(column)'.")
  }
}
