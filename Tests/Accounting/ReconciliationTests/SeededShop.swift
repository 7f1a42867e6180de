import Bytes
import LedgerRecords
import Reconciliation

/// A shop whose bank groups the money differently than its ledger does. The bank nets bills with
/// credit notes, pays out several days of card sales at once, splits payments, spreads payment
/// runs over days, and clears cheques late. Withdrawals are held until the bank has paid them.
/// Amounts are cents.
struct SeededShop {
  struct Entry {
    let day, amount: Int
    let party, text: String
    /// Whether only the bank has it.
    var isNew = false
  }

  static let lastDay = 60

  private(set) var ledger: [Movement] = []
  private(set) var bank: [Entry] = []
  /// The days on which each hold is open.
  private(set) var holds: [(days: Range<Int>, amount: Int)] = []
  private var chance: SeededGenerator

  init(seed: UInt64) {
    chance = SeededGenerator(seed: seed)
    let salesMax = draw(0...6)
    let payoutDays = draw(2...7)
    let feeShare = draw(0...1) * 29
    let hasDailyFee = draw(0...1) == 1
    var unpaid = 0
    for today in 1...Self.lastDay {
      for _ in 0..<draw(0...salesMax) {
        let amount = draw(500...20_000)
        book(today, amount, "orders/\(ledger.count)")
        unpaid += amount
      }
      if today % payoutDays == 0, unpaid > 0 {
        // The ledger does not know the fee that some providers keep.
        add(today + 2, unpaid - unpaid * feeShare / 1000, "Cardpay", "Payout")
        unpaid = 0
      }
      trade(on: today)
      if hasDailyFee { add(today, -150, "", "Terminal rent", isNew: true) }
      switch draw(0...14) {
      case 0: add(today, -1500, "", "Wire fee", isNew: true)
      case 1: add(today, -draw(50...3000), "", "Charges", isNew: true)
      case 2: add(today, draw(1...900), "", "Interest", isNew: true)
      case 3: add(today, -draw(2000...12_000), "Utilities", "Direct debit", isNew: true)
      default: break
      }
    }
  }

  private mutating func trade(on today: Int) {
    let name = ["alder", "birch", "cedar", "hazel", "larch"][draw(0...4)]
    let amount = draw(3000...200_000)
    switch draw(0...9) {
    case 0, 1:
      book(today, -amount, "suppliers/\(name)")
      add(today + draw(2...25), -amount, "", "Cheque paid")
    case 2:
      let credit = draw(100...amount / 2)
      book(today, -amount, "suppliers/\(name)")
      book(today + draw(0...1), credit, "suppliers/\(name)")
      add(today + draw(1...3), credit - amount, name, "Our account with you")
    case 3:
      let part = draw(amount / 10...amount * 9 / 10)
      book(today, amount, "customers/\(name)")
      add(today + draw(0...2), part, name, "First part")
      add(today + draw(2...6), amount - part, name, "The rest")
    case 4:
      book(today, amount, "customers/\(name)")
      add(today + draw(0...3), amount, name, "Transfer")
    case 5:
      let parts = (0..<draw(2...9)).map { _ in draw(3000...200_000) }
      book(today, -parts.reduce(0, +), "payables")
      for part in parts { add(today + draw(0...3), -part, name, "Invoice") }
    case 6:
      let paid = today + draw(0...2)
      holds.append((today..<paid + 11, amount))
      add(paid, -amount, name, "Withdrawal")
      book(paid + 11, -amount, "wallets/\(name)")
    default: break
    }
  }

  private mutating func draw(_ range: ClosedRange<Int>) -> Int {
    Int.random(in: range, using: &chance)
  }

  private mutating func book(_ number: Int, _ amount: Int, _ other: String) {
    var one = Movement(
      number: 0, id: "own-\(ledger.count)", date: day(number), amount: Int128(-amount))
    one.other = other
    ledger.append(one)
  }

  private mutating func add(
    _ day: Int, _ amount: Int, _ party: String, _ text: String, isNew: Bool = false
  ) {
    bank.append(Entry(day: day, amount: amount, party: party, text: text, isNew: isNew))
  }

  /// The camt.053 of some days. Its opening balance is dated `openedOn`.
  func statement(_ days: ClosedRange<Int>, openedOn: Int) -> String {
    func sum(_ cents: Int) -> String {
      "<Amt Ccy='EUR'>\(abs(cents) / 100).\(abs(cents) / 10 % 10)\(abs(cents) % 10)</Amt>"
        + "<CdtDbtInd>\(cents < 0 ? "DBIT" : "CRDT")</CdtDbtInd>"
    }
    let ends = [
      ("OPBD", days.lowerBound - 1, openedOn), ("CLBD", days.upperBound, days.upperBound),
    ].map { code, last, date in
      let balance = bank.reduce(0) { $1.day <= last ? $0 + $1.amount : $0 }
      return "<Bal><Tp><Cd>\(code)</Cd></Tp>\(sum(balance))<Dt><Dt>\(day(date))</Dt></Dt></Bal>"
    }
    let entries = bank.enumerated().filter { days.contains($1.day) }.sorted { $0.1.day < $1.1.day }
      .map { number, one in
        let role = one.amount < 0 ? "Cdtr" : "Dbtr"
        return
          "<Ntry>\(sum(one.amount))<BookgDt><Dt>\(day(one.day))</Dt></BookgDt><AcctSvcrRef>B\(number)</AcctSvcrRef>"
          + "<NtryDtls><TxDtls><RltdPties><\(role)><Nm>\(one.party)</Nm></\(role)></RltdPties>"
          + "<RmtInf><Ustrd>\(one.text)</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>"
      }
    return "<BkToCstmrStmt><Stmt>\(ends.joined())\(entries.joined())</Stmt></BkToCstmrStmt>"
  }
}
