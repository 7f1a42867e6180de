import LedgerRecords

/// Refuses an unread column whose name or values show that its rows must not all be booked alike.
struct ColumnCheck {
  private typealias Value = UnreadColumn.Value

  private static let falseWords: Set<String> = Vocabulary.set(
    "false f no n nein non nee falsch faux null none nil n/a \\n - [] {}")

  private let unread: UnreadColumn
  private let isHistory: Bool
  private let filled: [Value]

  init(_ unread: UnreadColumn, isHistory: Bool) {
    self.unread = unread
    self.isHistory = isHistory
    filled = unread.filled
  }

  /// Returns whether a value means "no" or "nothing", as a blank and a zero do.
  static func isFalse(_ key: String) -> Bool {
    falseWords.contains(key) || key.utf8.allSatisfy("0.,".utf8.contains)
  }

  func run() throws(FileFault) {
    switch unread.column.purpose {
    case .direction:
      if let value = filled.first(where: { !Self.isFalse($0.key) }) { throw directionFault(value) }
    case .status: try checkStatuses(unread.values)
    case .possibleStatus: if mayHaveStatuses { try checkStatuses(unread.values) }
    case .objection:
      try require("may mark rows that have failed or were taken back") { Self.isFalse($0.key) }
    case .confirmation(let status):
      // In a list of payouts, the rows to pay are those that are not paid yet.
      let isList: Bool =
        !isHistory && status == .booked && unread.values.contains { Self.isFalse($0.key) }
      try require("gives a status") { Self.isFalse($0.key) == isList }
    case .card, .unknown: break
    }
    guard !isFreeText else { return }
    if unread.column.purpose != .card, hasDirections { throw directionFault(filled[0]) }
    if hasStatuses { try checkStatuses(filled) }
  }

  private var isFreeText: Bool {
    let sentences: [Value] = filled.filter {
      $0.key.contains(" ") && Self.status(ofCategory: $0) == nil
        && Vocabulary.suggestsDebit($0.key) == nil
    }
    return unread.hasMore || filled.isEmpty || 2 * count(sentences) > count(filled)
  }

  private func count(_ values: [Value]) -> Int { values.reduce(0) { $0 + $1.count } }

  // MARK: - Directions

  private var hasDirections: Bool {
    let known: [Value] = filled.filter { Vocabulary.suggestsDebit($0.key) != nil }
    let clear: [Value] = known.filter { Vocabulary.isClearDirection($0.key) }
    func hasBoth(_ values: [Value]) -> Bool {
      Set(values.map { Vocabulary.suggestsDebit($0.key) }).count > 1
    }
    // Countries, grades and sizes have the same short codes, but among others.
    let areWords: Bool = known.contains { $0.key.count > 2 } && 2 * count(known) >= count(filled)
    return clear.count == filled.count || hasBoth(clear)
      || hasBoth(known) && (known.count == filled.count || areWords)
      || Set(filled.map { Int($0.key) }) == [1, -1]
  }

  private func directionFault(_ value: Value) -> FileFault {
    fault(
      at: value, "may give the direction of a row", selecting: [value],
      more: isHistory ? " For the columns account, debit and credit, use --journal." : "")
  }

  // MARK: - Statuses

  /// Returns the status in a short value such as `draft` or `Payment Reversal`.
  private static func status(ofCategory value: Value) -> Vocabulary.StatusWord? {
    if let whole = Vocabulary.status(value.key) { return whole }
    let words: [String] = Vocabulary.words(value.written)
    guard words.count == 2, let last = Vocabulary.status(words[1]) else { return nil }
    return last.isClear && last.forbidsPaying ? last : nil
  }

  /// Whether the values alone show that they are statuses.
  private var hasStatuses: Bool {
    let known: [Vocabulary.StatusWord] = filled.compactMap(Self.status(ofCategory:))
    return known.contains(where: \.isClear) || known.count == filled.count && known.count > 1
  }

  /// Whether the values of a column such as `state` are statuses. States of a country have
  /// capitals, and one of them is `OK`.
  private var mayHaveStatuses: Bool {
    let hasWord: Bool = filled.contains { value in
      value.key.count > 2 && Vocabulary.status(value.key) != nil
        || Vocabulary.words(value.written).compactMap(Vocabulary.status).contains {
          $0.isClear || $0.forbidsPaying
        }
    }
    let areCodes: Bool = filled.allSatisfy {
      Int($0.key) != nil || $0.key.count > 2 && $0.written.first.map { $0 &- 0x61 < 26 } == true
    }
    return hasWord || areCodes && filled.count > 1 && !unread.hasMore
  }

  /// Throws unless all rows are booked, or in a file of payouts all are still to be paid.
  private func checkStatuses(_ values: [Value]) throws(FileFault) {
    func has(_ value: Value, _ statuses: [Vocabulary.Status]) -> Bool {
      Vocabulary.status(value.key).map { statuses.contains($0.status) } ?? false
    }
    // Beside booked rows, approved ones have not been paid yet.
    let due: [Vocabulary.Status] = isHistory ? [.approved] : [.approved, .pending, .due]
    let hasBooked: Bool = values.contains { has($0, [.booked]) }
    let isList: Bool = isHistory ? !hasBooked : values.contains { has($0, due) }
    let wanted: [Vocabulary.Status] = isList ? due : [.booked]
    guard let bad = (filled + values).first(where: { !has($0, wanted) }) else { return }
    let good: [Value] = values.filter { has($0, wanted) }
    let blank: [Value] = unread.values.filter(\.key.isEmpty)
    let isBlankUsual: Bool = good.isEmpty || values.count < unread.values.count
    throw fault(at: bad, "gives a status", selecting: good + (isBlankUsual ? blank : []))
  }

  // MARK: - Messages

  private func require(_ finding: String, _ isGood: (Value) -> Bool) throws(FileFault) {
    guard let bad = unread.values.first(where: { !isGood($0) }) else { return }
    throw fault(at: bad, finding, selecting: unread.values.filter(isGood))
  }

  private func fault(at value: Value, _ finding: String, selecting good: [Value], more: String = "")
    -> FileFault
  {
    let column: ColumnName = unread.column
    let selected: [[UInt8]] =
      (1...8).contains(good.count) ? good.map(\.written) : [Array("VALUE".utf8)]
    return FileFault(
      line: value.line,
      "\(column.title) is \(value.written.shown). That column is not read, but \(finding)"
        + (unread.values.count > 1 ? ": it has \(unread.samples)" : "")
        + ". Pass \(selected.map(column.option(selecting:)).joined(separator: " ")) to book just"
        + " those rows, or \(column.ignoringOption) to book all rows alike.\(more)")
  }
}
