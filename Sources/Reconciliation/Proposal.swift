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

  /// Finds the ledger's entries that were proposed, with their days at the bank, and keeps the other
  /// steps from them.
  func setAside(in matcher: inout Matcher) -> [(entry: Int, day: Day)] {
    let found = matcher.openEntries.compactMap { entry -> (entry: Int, day: Day)? in
      let one = matcher.ledger[entry]
      guard one.id.utf8.starts(with: Self.prefix.utf8),
        let day = Day(digits: one.id.utf8.dropFirst(Self.prefix.utf8.count)),
        one.id.hasPrefix(stem(day: day, amount: one.amount))
      else { return nil }
      return (entry, day)
    }
    for (entry, _) in found { matcher.setAside(entry: entry) }
    return found
  }
}

extension Matcher {
  private struct DayAndAmount: Hashable {
    let day: Day
    let amount: Int128
  }

  /// Links proposed entries with open ones of their day and amount; first with those whose text they
  /// have. Returns those of the period that were proposed from an earlier statement.
  mutating func match(_ proposed: [(entry: Int, day: Day)]) -> [Int] {
    guard !proposed.isEmpty else { return [] }
    var groups = Groups<DayAndAmount, Bucket>()
    for (entry, day) in proposed {
      groups.update(.init(day: day, amount: ledger[entry].amount), from: Bucket()) {
        $0.ledger.append(entry)
      }
    }
    for probe in openProbes where !probes[probe].isPart {
      let item = bank[probes[probe].item]
      groups.update(.init(day: item.date, amount: item.amount)) { $0.probes.append(probe) }
    }
    for (_, bucket) in groups.all {
      var byText = Dictionary(grouping: bucket.probes.reversed()) {
        bank[probes[$0].item].proposedReference
      }
      let rest = bucket.ledger.filter { entry in
        guard let probe = byText[ledger[entry].reference]?.popLast() else { return true }
        link([probe], [entry], .proposed)
        return false
      }
      for (probe, entry) in zip(bucket.probes.filter { !probes[$0].isLinked }, rest) {
        link([probe], [entry], .proposed)
      }
    }
    return proposed.filter { $0.day < days.lowerBound && days.contains(ledger[$0.entry].date) }.map(
      \.entry)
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
  private let mirror: Mirror
  private let currency: Currency
  /// The ids in the ledger and in this proposal, and for each stem the last number that was tried.
  private var used: Set<String>
  private var numbers: [String: Int] = [:]

  package init(_ reconciliation: Reconciliation) {
    (mirror, currency) = (reconciliation.mirror, reconciliation.bank.currency)
    used = Set(mirror.movements.map(\.id))
    let ids = ProposalID(account: mirror.name, currency: currency)
    for open in reconciliation.items where open.status == .onlyAtBank && !open.isExplained {
      let item = reconciliation.bank.items[open.bank[0]]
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
  fileprivate var proposedReference: String {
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
