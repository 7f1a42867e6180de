import Bytes
import LedgerRecords
import PaymentFiles
import Reconciliation

/// A firm with two bank accounts, over a year. Amounts are whole euros.
struct SeededYear {
  struct Entry {
    let account: String
    let amount: Int
    let text: String
    /// The day of its booking at the bank.
    let day: Int
    /// An earlier day on which downloads show it until then.
    var firstShown: Int?
    /// Whether those downloads show it as pending, and not as booked.
    var isPending = false
    /// Whether only the bank has it.
    var isNew = true
  }

  private struct Booking {
    let id, sender, receiver, reference: String
    let amount: Int128
    let date: Day
    var stamp: ProposalStamp?
  }

  static let accounts = ["current", "savings"]
  static let monthEnds = [31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365]

  private(set) var entries: [Entry] = []
  /// The firm's own payments, which the bank books later.
  private var issued: [(day: Int, entry: Entry)] = []
  private var bookings: [Booking] = []
  private(set) var outdatedCount = 0
  var chance: SeededGenerator

  init(seed: UInt64) {
    chance = SeededGenerator(seed: seed)
    for (start, end) in zip([0] + Self.monthEnds, Self.monthEnds) {
      for account in Self.accounts {
        add(account, -12, "Account fee", on: end - draw(0...1))
        add(account, draw(1...9), "Interest", on: end)
      }
      for _ in 0..<draw(0...3) { add("current", -15, "Wire fee", on: draw(start + 1...end)) }
      let sweep = (amount: 1000 * draw(1...3), day: draw(start + 1...end))
      entries += [("current", -1), ("savings", 1)].map {
        Entry(account: $0, amount: $1 * sweep.amount, text: "Sweep", day: sweep.day)
      }
      for _ in 0..<draw(2...5) {
        let day = draw(start + 1...end)
        let amount = [-1, 1][draw(0...1)] * (4000 + 997 * issued.count + draw(0...900))
        let entry = Entry(
          account: "current", amount: amount, text: "Invoice A\(1000 + issued.count)",
          day: day + draw(0...20), isNew: false)
        issued.append((day, entry))
        entries.append(entry)
      }
    }
  }

  private mutating func add(_ account: String, _ amount: Int, _ text: String, on day: Int) {
    var entry = Entry(account: account, amount: amount, text: text, day: day)
    if draw(0...2) == 0 {
      entry = Entry(
        account: account, amount: amount, text: text, day: day + draw(1...3), firstShown: day,
        isPending: draw(0...1) == 0)
    }
    entries.append(entry)
  }

  mutating func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &chance) }

  /// Books the firm's own payments of a day.
  mutating func begin(_ today: Int) {
    for (_, one) in issued.filter({ $0.day == today }) {
      bookings.append(
        Booking(
          id: "own-\(bookings.count)", sender: one.amount > 0 ? one.account : "trade",
          receiver: one.amount > 0 ? "trade" : one.account, reference: one.text,
          amount: Int128(100 * abs(one.amount)), date: day(today)))
    }
  }

  func movements(of account: String, through sequence: Int = .max) -> [Movement] {
    bookings.prefix(sequence).filter { [$0.sender, $0.receiver].contains(account) }.enumerated()
      .map { place, one in
        let isSender = one.sender == account
        var movement = Movement(
          number: UInt64(place + 1), id: one.id, date: one.date,
          amount: isSender ? -one.amount : one.amount)
        movement.other = isSender ? one.receiver : one.sender
        movement.reference = one.reference
        return movement
      }
  }

  /// Reconciles a download of some days, as the bank shows them `today`. Returns the proposal.
  mutating func propose(_ account: String, _ days: ClosedRange<Int>, today: Int, isFinal: Bool)
    throws -> [UInt8]?
  {
    let shown = entries.filter { $0.account == account && $0.firstShown ?? $0.day <= today }.map {
      (
        day: $0.day <= today ? $0.day : $0.firstShown ?? 0, entry: $0,
        isPending: $0.isPending && $0.day > today
      )
    }.sorted { $0.day < $1.day }
    let opening = shown.reduce(0) {
      $1.day < days.lowerBound && !$1.isPending ? $0 + $1.entry.amount : $0
    }
    let rows = shown.filter { days.contains($0.day) }
    let booked = rows.filter { !$0.isPending }.map { ($0.day, $0.entry.amount, $0.entry.text) }
    let closing = booked.reduce(opening) { $0 + $1.1 }
    let form = isFinal ? 0 : draw(0...4)
    guard form == 0 || !booked.isEmpty else { return nil }
    // The last form is a card's, whose signs are reversed. The user does not say so.
    let sign = form == 4 ? -1 : 1
    var balance = opening
    let csv = rows.sorted { !$0.isPending && $1.isPending }.map { row in
      balance += row.isPending ? 0 : row.entry.amount
      let hasBalance = [1, 4].contains(form) && !row.isPending
      return "\(day(row.day)),\(row.entry.text),\(sign * row.entry.amount),"
        + (hasBalance ? "\(sign * balance)\n" : "\n")
    }
    let file =
      form == 0
      ? statement(days: days, opening: opening, booked)
      : "Date,Text,Amount,Balance\n" + csv.joined()
    // The command reads the entries near the period, and the balance before them.
    let all = movements(of: account)
    let start = day(days.lowerBound - 60)
    let scene = try Scene(
      files: [file], ledger: all.filter { $0.date >= start },
      opening: all.reduce(0) { $1.date < start ? $0 - Int($1.amount) / 100 : $0 },
      signs: form == 4 ? nil : .amount,
      account: account, balances: form == 2 ? (opening, closing) : (nil, nil))
    let sweep = account == "current" ? "out,5000,savings" : "in,5000,current"
    let rules = "fee,,out,25,fees\nfee,,in,25,fees\ninterest,,in,25,income\nsweep,,\(sweep)"
    let proposal = try scene.proposal(rules, sequence: bookings.count)
    lastReasons = proposal.withheld.map(\.why)
    return proposal.payments.isEmpty ? nil : proposal.csv(against: "suspense")
  }

  private(set) var lastReasons: [String] = []

  /// Pays a proposal as `syncpay pay --file` does.
  mutating func pay(_ proposal: [UInt8]) throws {
    var file = try PaymentFile(FileInput(proposal), ReadingOptions())
    let payments = try file.next(countMax: .max)
    let rows = try payments.compactMap { try ProposedRow($0) }
    let account = String(decoding: rows[0].account.name, as: UTF8.self)
    let seen = movements(of: account, through: Int(rows[0].stamp.sequence))
    let age = ProposalAge(rows, entries: movements(of: account), seenCount: UInt64(seen.count))
    var stamps: [String: ProposalStamp] = [:]
    for id in age.otherProposals { stamps[id] = bookings.first { $0.id == id }?.stamp }
    for (payment, verdict) in zip(payments, age.verdicts(stamps: stamps)) {
      if case .outdated = verdict { outdatedCount += 1 }
      guard verdict == .current else { continue }
      let draft = try payment.draft()
      bookings.append(
        Booking(
          id: draft.id.text, sender: payment[.sender], receiver: payment[.receiver],
          reference: payment[.reference], amount: draft.amountMinorUnits,
          date: payment.day ?? .first, stamp: rows[0].stamp))
    }
  }

  /// For each amount, how many more proposed entries the ledger has than the bank has shown by
  /// `today`. With `bookedThrough`, the bank's side has only what it has booked by that day.
  func surplus(of account: String, today: Int, bookedThrough: Int? = nil) -> [Int: Int] {
    var counts: [Int: Int] = [:]
    for one in movements(of: account) where one.id.hasPrefix("bank-") {
      counts[Int(one.amount) / -100, default: 0] += 1
    }
    for one in entries where one.account == account && one.isNew {
      let shown = one.isPending ? one.day : one.firstShown ?? one.day
      if bookedThrough.map({ one.day <= $0 }) ?? (shown <= today) {
        counts[one.amount, default: 0] -= 1
      }
    }
    return counts
  }

  /// Both sides of an amount, for the message of a failure.
  func history(of amount: Int, in account: String) -> String {
    let own = entries.filter { $0.account == account && $0.amount == amount }
    let booked = movements(of: account).filter { $0.amount == Int128(-100 * amount) }
    return
      "bank: \(own.map { "\($0.firstShown.map { "\(day($0))>" } ?? "")\(day($0.day))" })\nledger: "
      + "\(booked.map { one in "\(one.date) \(bookings.first { $0.id == one.id }?.stamp as Any)" })"
  }
}
