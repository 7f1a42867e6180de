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

  /// Returns whether an id was proposed for this account, for an amount in either direction.
  func isOwn(_ id: String, amount: Int128) -> Bool {
    guard let (day, own, _) = Self.parts(of: id) else { return false }
    return own == stem(day: day, amount: amount) || own == stem(day: day, amount: -amount)
  }

  /// Returns the day, the stem and the number of an id that has this form. A person may have added
  /// to it.
  static func parts(of id: String) -> (day: Day, stem: String, number: String)? {
    let bytes = id.utf8
    let length = prefix.utf8.count + 26
    guard bytes.starts(with: prefix.utf8), let day = Day(digits: bytes.dropFirst(prefix.utf8.count))
    else { return nil }
    let texts = [bytes.prefix(length), bytes.dropFirst(length).prefix(while: \.isDigit)]
      .map { String(decoding: $0, as: UTF8.self) }
    return (day, texts[0], texts[1])
  }
}

/// Payments that would book entries which only the bank has.
///
/// An entry is proposed only if a person has named it, or if a rule fits it and its statement
/// proves it. The ledger can have the same money in too many forms to search for them.
package struct Proposal {
  package struct Payment {
    fileprivate let stem: String
    fileprivate var number = 0
    fileprivate let item: BankItem
    /// The other account, if a rule names one.
    fileprivate let account: String?

    package var amount: Int128 { item.amount }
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
    /// The option of the command that would book it, or nil if it needs a payment of your own.
    package let option: String?
  }

  /// An entry that only the bank has.
  private struct Wanted {
    let dated: Dated
    let item: BankItem
    let rule: ProposalRule?
  }

  package private(set) var payments: [Payment] = []
  package private(set) var withheld: [Withheld] = []
  private let mirror: Mirror
  private let currency: Currency
  private let stamp: ProposalStamp
  /// The ids in the ledger and in this proposal, and for each stem the last number that was tried.
  private var used: Set<String>
  private var numbers: [String: Int] = [:]

  package init(_ result: Reconciliation, _ basis: ProposalBasis = ProposalBasis()) {
    mirror = result.mirror
    currency = result.bank.currency
    stamp = ProposalStamp(result, sequence: basis.sequence)
    used = Set(mirror.movements.map(\.id))
    let wanted: [Wanted] = findWanted(in: result, basis).sorted { $0.dated.day < $1.dated.day }
    guard !wanted.isEmpty else { return }
    let ids = ProposalID(account: mirror.name, currency: currency)
    var room: [String: Int] = Self.room(in: result, ids)
    for (one, why) in zip(wanted, Self.reasons(against: wanted, result, basis)) {
      let stem: String = ids.stem(day: one.dated.day, amount: one.dated.amount)
      if room[stem, default: 1] < 1 {
        withhold(
          one.item, one.dated.amount,
          "a proposal has booked this amount on this day; if the bank has it twice, give"
            + " statements that show both", option: nil)
      } else if let why {
        withhold(one.item, one.dated.amount, why, option: one.item.option)
      } else {
        room[stem]? -= 1
        payments.append(
          Payment(stem: stem, item: one.item, account: one.rule?.account))
        renumber(payments.count - 1)
      }
    }
  }

  /// Returns for each stem that the ledger has how many more entries the statements have with it.
  /// No rule and no option books a day and an amount more often than that.
  private static func room(in result: Reconciliation, _ ids: ProposalID) -> [String: Int] {
    var numbers: [String: Set<String>] = [:]
    var days: Set<Day> = []
    for case let (day, stem, number)? in result.ledger.map({ ProposalID.parts(of: $0.id) }) {
      numbers[stem, default: []].insert(number)
      days.insert(day)
    }
    var room: [String: Int] = numbers.mapValues { -$0.count }
    let decimals: Int = result.bank.currency.exponent
    for item in result.bank.items where days.contains(item.date) {
      let parts: [Int128] = item.entry.parts.compactMap {
        $0.amount?.minorUnits(decimals: decimals)
      }
      for amount in [item.amount] + parts { room[ids.stem(day: item.date, amount: amount)]? += 1 }
    }
    return room
  }

  /// Returns what the ledger lacks. It withholds the differences of items that have both sides.
  private mutating func findWanted(in result: Reconciliation, _ basis: ProposalBasis) -> [Wanted] {
    let rules = RuleTable(basis.rules)
    var wanted: [Wanted] = []
    for open in result.items where !open.isExplained && !open.bank.isEmpty {
      let all: [BankItem] = open.bank.map { result.bank.items[$0] }
      let whole: [Int] = all.indices.filter {
        open.status == .onlyAtBank
          || open.status == .uncertain && basis.checked.contains(all[$0].id)
      }
      wanted += whole.map {
        Wanted(
          dated: Dated(place: open.bank[$0], day: all[$0].date, amount: all[$0].amount),
          item: all[$0], rule: rules.rule(for: all[$0].entry))
      }
      guard whole.isEmpty, open.difference != 0 else { continue }
      let isWhole: Bool = open.status == .uncertain && open.difference == -all[0].amount
      withhold(
        all[0], -open.difference, "it is \(open.status.rawValue): \(open.why)",
        option: isWhole ? all[0].option : nil)
    }
    return wanted
  }

  /// Returns for each wanted entry why it is withheld, or nil if it is proposed.
  private static func reasons(
    against wanted: [Wanted], _ result: Reconciliation, _ basis: ProposalBasis
  ) -> [String?] {
    let checks = Withholding(result, wanted: wanted.map(\.dated), basis)
    var reasons: [String?] = wanted.map { one in
      guard !basis.checked.contains(one.item.id) else { return nil }
      if result.isSignDoubtful {
        return
          "the sign of the account is in doubt; try --sign \(result.mirror.sign.other.rawValue)"
      }
      if basis.lacksBankAccount { return "the files have several accounts; pass --bank-account" }
      return checks.reason(for: one.dated) ?? (one.rule == nil ? "no rule fits it" : nil)
    }
    let passed: [Int] = wanted.indices.filter {
      reasons[$0] == nil && !basis.checked.contains(wanted[$0].item.id)
    }
    if result.ledgerClosing == result.bank.closing,
      passed.reduce(0, { $0 + wanted[$1].dated.amount }) != 0
    {
      for place in passed { reasons[place] = "the closing balances agree without it" }
    }
    return reasons
  }

  private mutating func withhold(_ item: BankItem, _ amount: Int128, _ why: String, option: String?)
  {
    withheld.append(
      Withheld(id: item.id, date: item.date, amount: amount, why: why, option: option))
  }

  /// The ids of the bank's entries that are proposed.
  package var bankIDs: Set<String> { Set(payments.map(\.item.id)) }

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
      payment.item, payment.amount, "\(payment.id) was paid with another amount, date or account",
      option: nil)
  }

  /// Returns a payment file. `against` is the other account, unless a rule names one.
  package func csv(against: String) -> [UInt8] {
    let columns =
      PaymentFile.columns + [
        PaymentFile.dateField, PaymentFile.proposalColumn, PaymentFile.basisColumn,
      ]
    var stamp: ProposalStamp = stamp
    stamp.digest = String(payments.map(\.id).joined().digest.prefix(8))
    var bytes = Array(columns.joined(separator: ",").utf8) + [0x0d, 0x0a]
    for payment in payments {
      let item = payment.item
      let other: String = payment.account ?? against
      let accounts =
        payment.amount * mirror.sign.factor < 0 ? [mirror.name, other] : [other, mirror.name]
      let day = max(item.date, mirror.closedThrough.map { $0 + 1 } ?? .first)
      let amount = Amount.text(minorUnits: abs(payment.amount), currency: currency)
      let cells =
        [payment.id] + accounts + [
          amount, currency.code, item.entry.details.proposedReference, "\(day)", item.id,
          stamp.text,
        ]
      bytes += Escaping.csv(cells, guardsFormulas: false).utf8
      bytes += [0x0d, 0x0a]
    }
    return bytes
  }
}

extension BankItem {
  /// No option is offered that would book the entry with a doubtful sign.
  fileprivate var option: String? { proof.isSignStated ? "--propose-anyway \(id)" : nil }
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
