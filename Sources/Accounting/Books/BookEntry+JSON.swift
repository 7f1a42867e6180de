import HybridTime
package import PlainText
package import Ledger

extension BookEntry: JSONRepresentable {
  /// An object with ``columns``, as a statement has it. What is absent is null.
  package func write(to json: inout JSONWriter) {
    json.beginObject()
    writeCells(to: &json)
    json.key("original_reference")
    if originalReference.isEmpty { json.null() } else { json.string(originalReference) }
    json.member("end_to_end_id", endToEndID)
    json.endObject()
  }

  /// The same with `metadata`, as an export has it.
  package func export(to json: inout JSONWriter) {
    json.beginObject()
    writeCells(to: &json)
    json.key("metadata")
    if metadata.isEmpty { json.null() } else { json.verbatim(Array(metadataText.utf8)) }
    json.endObject()
  }

  /// The members of what a bank's statement may repeat of it. Those that are absent are left out.
  package func write(movementTo json: inout JSONWriter) {
    json.member("number", number)
    json.member("transaction_id", id)
    json.member("date", date?.description)
    json.member("amount", account.money(change))
    json.member("other_account", other)
    json.member("reference", shownReference.isEmpty ? nil : shownReference)
    json.member("end_to_end_id", endToEndID)
    json.member(
      "payment_information_id", metadata.first { $0.key == "payment_information_id" }?.value)
  }

  /// The metadata as a JSON object; empty if there is none.
  package var metadataText: String {
    guard !metadata.isEmpty else { return "" }
    var json = JSONWriter()
    json.beginObject()
    for (key, value) in metadata {
      json.key(utf8: Array(key.utf8))
      json.string(value)
    }
    json.endObject()
    return String(decoding: json.bytes, as: UTF8.self)
  }

  private func writeCells(to json: inout JSONWriter) {
    for (place, (key, cell)) in zip(Self.keys, cells).enumerated() {
      json.key(key)
      if cell.isEmpty {
        json.null()
      } else if Self.integerColumns.contains(place) {
        json.number(verbatim: cell)
      } else {
        json.string(cell)
      }
    }
    json.member(isForced: isForced)
    json.member("value_date", valueDate?.description)
    json.member("date", date?.description)
  }

  /// Reads the object of a statement. `cell` returns a member's text. Nil if it is no entry.
  package init?(of account: AccountKey, _ cell: (String) -> String?) {
    func moment(_ key: String) -> Int64? { cell(key).flatMap { try? TimeText.nanoseconds($0) } }
    guard let number = cell("number").flatMap({ UInt64($0) }),
      let sequence = cell("sequence").flatMap({ UInt64($0) }), let sums = BookSums(cell),
      let change = BookSums.units(cell("amount")), let corrected = moment("time")
    else { return nil }
    self.init(of: account)
    (self.number, self.sequence, self.change, self.sums) = (number, sequence, change, sums)
    (id, type) = (cell("transaction_id") ?? "", cell("type") ?? "")
    (other, reference) = (cell("other_account") ?? "", cell("reference") ?? "")
    originalReference = cell(Self.originalKey) ?? ""
    valueDate = cell("value_date").flatMap { Day(text: $0.utf8) }
    date = cell("date").flatMap { Day(text: $0.utf8) }
    time = (corrected, moment("earliest"), moment("latest"))
    metadata = cell(Self.endToEndKey).map { [(Self.endToEndKey, $0)] } ?? []
  }
}

extension BookSums {
  /// The minor units of an amount that has its currency's decimals.
  static func units(_ text: String?) -> Int128? { text.flatMap { Int128($0.filter { $0 != "." }) } }

  func json(_ account: AccountKey) -> JSONMembers {
    [
      "balance": account.money(balance), "held_in": account.money(heldIn),
      "held_out": account.money(heldOut),
    ]
  }

  /// Reads them from an object of a statement. `cell` returns a member's text.
  package init?(_ cell: (String) -> String?) {
    guard let balance = Self.units(cell("balance")), let heldIn = Self.units(cell("held_in")),
      let heldOut = Self.units(cell("held_out"))
    else { return nil }
    self.init()
    (self.balance, self.heldIn, self.heldOut) = (balance, heldIn, heldOut)
  }
}
