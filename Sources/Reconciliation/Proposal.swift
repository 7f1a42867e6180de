import LedgerRecords
import PaymentFiles
import PlainText

/// The ids of proposed payments: `bank-DAY-HASH-N`. They depend on the account, the day and the
/// amount alone, because another statement of that day may have other texts and another order.
struct ProposalID {
  private static let prefix = "bank-"

  let account: String
  let currency: Currency

  /// The id without its number. HAZARD: with other ids, earlier proposals would be booked again.
  func stem(day: Day, amount: Int128) -> String {
    "\(Self.prefix)\(day.digits)-\("\(account)\n\(currency.code)\n\(amount)".digest.prefix(16))-"
  }

  /// The day, the stem and the number of an id that has this form. A person may have added to it.
  static func parts(of id: String) -> (day: Day, stem: String, number: String)? {
    let (bytes, length) = (id.utf8, prefix.utf8.count + 26)
    guard bytes.starts(with: prefix.utf8), let day = Day(digits: bytes.dropFirst(prefix.utf8.count))
    else { return nil }
    let texts = [bytes.prefix(length), bytes.dropFirst(length).prefix(while: \.isDigit)]
      .map { String(decoding: $0, as: UTF8.self) }
    return (day, texts[0], texts[1])
  }
}

/// What only the bank has, as payments.
package struct Proposal {
  package struct Payment {
    fileprivate let stem: String
    fileprivate var number = 0
    fileprivate let item: BankItem

    package var id: String { stem + String(number) }
  }

  package private(set) var payments: [Payment] = []
  /// The ids of the bank's entries that are left out, because an open one in the ledger has their
  /// amount.
  package private(set) var withheld: [String] = []
  private let mirror: Mirror
  private let currency: Currency
  /// The ids in the ledger and in this proposal, and for each stem the last number that was tried.
  private var used: Set<String>
  private var numbers: [String: Int] = [:]

  package init(_ reconciliation: Reconciliation) {
    (mirror, currency) = (reconciliation.mirror, reconciliation.bank.currency)
    used = Set(mirror.movements.map(\.id))
    let ids = ProposalID(account: mirror.name, currency: currency)
    let inLedger = reconciliation.items.filter { $0.status == .onlyInLedger && !$0.isExplained }
    let amounts = Set(inLedger.map(\.difference) + [reconciliation.remainder.earlier])
    for open in reconciliation.items where open.status == .onlyAtBank && !open.isExplained {
      let item = reconciliation.bank.items[open.bank[0]]
      guard !amounts.contains(item.amount) else {
        withheld.append(item.id)
        continue
      }
      payments.append(Payment(stem: ids.stem(day: item.date, amount: item.amount), item: item))
      renumber(payments.count - 1)
    }
  }

  /// Gives a payment the next free id. That of a rejected one cannot be used again.
  package mutating func renumber(_ place: Int) {
    repeat {
      numbers[payments[place].stem, default: 0] += 1
      payments[place].number = numbers[payments[place].stem] ?? 1
    } while !used.insert(payments[place].id).inserted
  }

  package mutating func remove(_ place: Int) { payments.remove(at: place) }

  /// A payment file. `other`: the account on the other side of each payment.
  package func csv(other: String) -> [UInt8] {
    let columns = PaymentFile.columns + [PaymentFile.dateField, PaymentFile.proposalColumn]
    var bytes = Array(columns.joined(separator: ",").utf8) + [0x0d, 0x0a]
    for payment in payments {
      let item = payment.item
      let accounts =
        item.amount * mirror.sign.factor < 0 ? [mirror.name, other] : [other, mirror.name]
      let day = max(item.date, mirror.closedThrough.map { $0 + 1 } ?? .first)
      let amount = Amount.text(minorUnits: abs(item.amount), currency: currency)
      let cells =
        [payment.id] + accounts + [
          amount, currency.code, item.proposedReference, "\(day)", item.id,
        ]
      bytes += Escaping.csv(cells, guardsFormulas: false).utf8
      bytes += [0x0d, 0x0a]
    }
    return bytes
  }
}

extension BankItem {
  /// Its text as a reference that nodes take, and that no spreadsheet takes for a formula.
  var proposedReference: String {
    let details = entry.details
    let all = (details.texts + details.party + [details.endToEndID] + details.references).joined(
      separator: " ")
    let visible = all.unicodeScalars.filter {
      $0.isASCII || (try? NameText.reference(Array("a\($0)a".utf8))) != nil
    }
    let text = visible.drop { "=+-@' ".unicodeScalars.contains($0) }.prefix(
      NameText.referenceScalarCountMax)
    return NameText.trimmed(String(text))
  }
}
