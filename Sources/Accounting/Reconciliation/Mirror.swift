package import LedgerRecords

/// An entry of the ledger's account that moved money.
package struct Movement: Sendable {
  /// Its number in the account.
  package var number: UInt64
  /// Its operation's.
  package var id: String
  /// Its day in the books.
  package var date: Day
  /// The change of the balance, in minor units.
  package var amount: Int128
  /// The other account's name.
  package var other = ""
  /// These are empty if there are none.
  package var reference = ""
  package var endToEndID = ""
  package var batchID = ""

  package init(number: UInt64, id: String, date: Day, amount: Int128) {
    (self.number, self.id, self.date, self.amount) = (number, id, date, amount)
  }
}

/// The ledger's side of a reconciliation: the account that mirrors the one at the bank.
package struct Mirror: Sendable {
  /// How the account follows the bank's.
  package enum Sign: String, CaseIterable, Sendable {
    /// Money at the bank is a negative balance: the account has sent it into the ledger.
    case mirror
    /// It is a positive one.
    case same

    package var factor: Int128 { self == .mirror ? -1 : 1 }
    var other: Sign { self == .mirror ? .same : .mirror }
  }

  package let name: String
  package let sign: Sign
  /// Its balance before the period, in minor units.
  package var opening: Int128 = 0
  /// All of the period, and those around it that may have been in transit.
  package var movements: [Movement] = []
  package var closedThrough: Day?

  package init(name: String, sign: Sign) { (self.name, self.sign) = (name, sign) }
}
