import PaymentFiles

/// Whether a statement proves that the bank has booked an entry, once and with this sign.
struct EntryProof {
  let hasOpening, isSignStated: Bool
  /// What is missing from the proof, or nil if nothing is.
  var gap: String?
  /// Whether the statement lacks a balance, and whether another statement may have the same entry.
  let isOfBareStatement: Bool
  var mayRepeat: Bool = false

  /// `addsUp` is that of the statement.
  init(_ entry: BankEntry, of statement: ReadStatement, addsUp: Bool?) {
    hasOpening = statement.opening != nil
    isSignStated = statement.areSignsStated && !entry.hasOtherType
    isOfBareStatement = addsUp == nil
    let options: [String] =
      (statement.opening == nil || entry.isBeforeBalances ? ["--opening-balance"] : [])
      + (statement.closing == nil || entry.isAfterBalances ? ["--closing-balance"] : [])
    let gaps: [(isOpen: Bool, text: String)] = [
      (!statement.areSignsStated, "its signs are not stated; check with --show, and pass --signs"),
      (entry.hasOtherType, "its type contradicts the sign of its amount"),
      (!options.isEmpty, "its file lacks a balance; pass " + options.joined(separator: " and ")),
      (addsUp == false, "its statement does not add up"),
    ]
    let open: [String] = gaps.filter(\.isOpen).map(\.text)
    gap = open.isEmpty ? nil : open.joined(separator: ", and ")
  }
}
