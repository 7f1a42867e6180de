import LedgerRecords
import PaymentFiles
import PlainText

/// The ids of proposed payments: `bank-DAY-HASH-N`. They depend on the account, the day and the
/// amount alone, because another statement of that day may have other texts and another order.
struct ProposalID {
  private static let prefix = "bank-"

  let account: String
  let currency: Currency

  /// Returns the id without its number. HAZARD: with other ids, earlier proposals would be booked
  /// again.
  func stem(day: Day, amount: Int128) -> String {
    "\(Self.prefix)\(day.digits)-\("\(account)\n\(currency.code)\n\(amount)".digest.prefix(16))-"
  }

  /// Returns the day, the stem and the number of an id that has this form. A person may have added
  /// to it.
  static func parts(of id: String) -> (day: Day, stem: String, number: String)? {
    let (bytes, length) = (id.utf8, prefix.utf8.count + 26)
    guard bytes.starts(with: prefix.utf8), let day = Day(digits: bytes.dropFirst(prefix.utf8.count))
    else { return nil }
    let texts = [bytes.prefix(length), bytes.dropFirst(length).prefix(while: \.isDigit)]
      .map { String(decoding: $0, as: UTF8.self) }
    return (day, texts[0], texts[1])
  }
}

/// Payments that would book the entries which only the bank has.
package struct Proposal {
  package struct Payment {
    fileprivate let stem: String
    fileprivate var number = 0
    fileprivate let item: BankItem
    /// The amount and text of the bank's entry, or of one part of its batch.
    package let amount: Int128
    fileprivate let details: BankDetails

    package var id: String { stem + String(number) }
  }

  /// Money at the bank that the ledger may lack, and that is not proposed.
  package struct Withheld {
    /// The id of the bank's entry.
    package let id: String
    let date: Day
    /// Minor units, with the bank's sign.
    package let amount: Int128
    package let why: String
  }

  package private(set) var payments: [Payment] = []
  package private(set) var withheld: [Withheld] = []
  private let mirror: Mirror
  private let currency: Currency
  /// The ids in the ledger and in this proposal, and for each stem the last number that was tried.
  private var used: Set<String>
  private var numbers: [String: Int] = [:]

  /// Builds the proposal. `checked` is the ids of the bank's entries that a person has found to be
  /// new. `distant` is the account's entries outside the days that were compared.
  package init(
    _ reconciliation: Reconciliation, checked: Set<String> = [], distant: [Movement] = []
  ) {
    (mirror, currency) = (reconciliation.mirror, reconciliation.bank.currency)
    used = Set(mirror.movements.map(\.id))
    let ids = ProposalID(account: mirror.name, currency: currency)
    var wanted: [(dated: Dated, details: BankDetails)] = []
    for open in reconciliation.items where !open.isExplained && !open.bank.isEmpty {
      let (place, item) = (open.bank[0], reconciliation.bank.items[open.bank[0]])
      let parts: [(amount: Int128, details: BankDetails)] =
        open.status == .onlyAtBank ? [(item.amount, item.entry.details)] : open.lackingParts
      wanted += parts.map { (Dated(place: place, day: item.date, amount: $0), $1) }
      guard parts.isEmpty, open.difference != 0 else { continue }
      withhold(item, -open.difference, "it is \(open.status.rawValue): \(open.why)")
    }
    guard !wanted.isEmpty else { return }
    wanted.sort { $0.dated.day < $1.dated.day }
    let rule: Withholding = Withholding(
      reconciliation, wanted: wanted.map(\.dated), distant: distant)
    for (position, (one, details)) in wanted.enumerated() {
      let item: BankItem = reconciliation.bank.items[one.place]
      if let why = rule.reason(at: position, isChecked: checked.contains(item.id)) {
        withhold(item, one.amount, why)
        continue
      }
      let stem: String = ids.stem(day: one.day, amount: one.amount)
      payments.append(Payment(stem: stem, item: item, amount: one.amount, details: details))
      renumber(payments.count - 1)
    }
  }

  private mutating func withhold(_ item: BankItem, _ amount: Int128, _ why: String) {
    withheld.append(Withheld(id: item.id, date: item.date, amount: amount, why: why))
  }

  /// Gives a payment the next free id. That of a rejected one cannot be used again.
  package mutating func renumber(_ place: Int) {
    repeat {
      numbers[payments[place].stem, default: 0] += 1
      payments[place].number = numbers[payments[place].stem] ?? 1
    } while !used.insert(payments[place].id).inserted
  }

  /// Withholds a payment whose id the ledger has for another one.
  package mutating func withholdPaid(_ place: Int) {
    let payment: Payment = payments.remove(at: place)
    withhold(
      payment.item, payment.amount, "\(payment.id) was paid with another amount, date or account")
  }

  /// Returns a payment file. `other` is the account on the other side of each payment.
  package func csv(other: String) -> [UInt8] {
    let columns = PaymentFile.columns + [PaymentFile.dateField, PaymentFile.proposalColumn]
    var bytes = Array(columns.joined(separator: ",").utf8) + [0x0d, 0x0a]
    for payment in payments {
      let item = payment.item
      let accounts =
        payment.amount * mirror.sign.factor < 0 ? [mirror.name, other] : [other, mirror.name]
      let day = max(item.date, mirror.closedThrough.map { $0 + 1 } ?? .first)
      let amount = Amount.text(minorUnits: abs(payment.amount), currency: currency)
      let cells =
        [payment.id] + accounts + [
          amount, currency.code, payment.details.proposedReference, "\(day)", item.id,
        ]
      bytes += Escaping.csv(cells, guardsFormulas: false).utf8
      bytes += [0x0d, 0x0a]
    }
    return bytes
  }
}

extension BankDetails {
  /// The entry's text as a reference that nodes take, and that no spreadsheet takes for a formula.
  var proposedReference: String {
    let all = (texts + party + [endToEndID] + references).joined(separator: " ")
    let visible = all.unicodeScalars.filter {
      $0.isASCII || (try? NameText.reference(Array("a\($0)a".utf8))) != nil
    }
    let text = visible.drop { "=+-@' ".unicodeScalars.contains($0) }.prefix(
      NameText.referenceScalarCountMax)
    return NameText.trimmed(String(text))
  }
}
