/// One of the two accounts of a payment.
package enum PaymentParty: UInt8, Sendable, BitwiseCopyable {
  /// The account that pays.
  case sender = 1
  /// The account that is paid.
  case receiver
}

/// Why the ledger does not apply an operation.
package struct Rejection: Error, Hashable, Sendable {
  /// The first rule that the operation breaks.
  package let code: OutcomeCode
  /// The account at fault, if the code does not say which it is.
  package let party: PaymentParty?
  /// The position of the member that a group is rejected for.
  package let member: Int?

  /// A rejection from its parts.
  package init(_ code: OutcomeCode, of party: PaymentParty? = nil, member: Int? = nil) {
    (self.code, self.party, self.member) = (code, party, member)
  }

  /// Reads ``word``; nil if it has no code.
  package init?(word: Int64) {
    guard let code = OutcomeCode(rawValue: UInt8(truncatingIfNeeded: word)) else { return nil }
    let party = PaymentParty(rawValue: UInt8(truncatingIfNeeded: word >> 8))
    self.init(code, of: party, member: word >> 16 == 0 ? nil : Int(word >> 16) - 1)
  }

  /// From the lowest byte on: the code, the party or 0, and 1 + the member or 0.
  package var word: Int64 {
    Int64(code.rawValue) | Int64(party?.rawValue ?? 0) << 8 | Int64(member.map { $0 + 1 } ?? 0)
      << 16
  }

  /// The field of the request that is at fault; nil if there is none, or if it is not known.
  package var field: String? {
    party.map { $0 == .sender ? "sender" : "receiver" } ?? explanation.field
  }

  /// The cause, and the cure if there is one, as a clause.
  package var reason: String { explanation.reason }

  private var explanation: (field: String?, reason: String) {
    let account = party.map { $0 == .sender ? "the sender" : "the receiver" } ?? "an account"
    return switch code {
    case .balanceOverflow: ("amount", "a balance would exceed 128 bits")
    case .sameAccount: ("receiver", "sender and receiver are the same account")
    case .exponentMismatch:
      ("currency", "this ledger uses another number of decimals for the currency")
    case .accountsFull:
      (nil, "the ledger has reached its maximum number of accounts; use existing accounts")
    case .insufficientFunds:
      ("amount", "the sender would fall below its floor; add money to it, or lower its floor")
    case .unknownAccount: (nil, "\(account) does not exist in this currency; open it first")
    case .accountFrozen: (nil, "\(account) is frozen")
    case .accountClosed: (nil, "\(account) is closed")
    case .aboveCeiling: ("amount", "the receiver would rise above its ceiling")
    case .accountExists: ("account", "the account exists in this currency; change it instead")
    case .versionDiffers:
      ("expected_version", "the account has another version; read it again")
    case .balanceNotZero: ("state", "only an account with a balance of 0 can be closed")
    case .currencyExists: ("currency", "the ledger has this currency already")
    case .holdUnknown: ("hold", "no applied hold has this id; in a group, name its member too")
    case .holdCaptured: ("hold", "a capture has ended the hold; refund that, or make a new hold")
    case .holdVoided: ("hold", "the hold was voided; make a new hold or a payment")
    case .holdExpired: ("hold", "the hold has expired; make a new hold or a payment")
    case .amountTooPrecise: ("amount", "the amount has more decimals than the original's currency")
    case .aboveHold:
      ("amount", "the amount is more than remains of the hold; add a payment in a group")
    case .paymentUnknown:
      ("payment", "no applied payment or capture has this id; in a group, name its member too")
    case .aboveRefundable: ("amount", "less than that remains to be refunded")
    case .holdsFull: (nil, "the ledger has as many open holds as the rule holds.open_max allows")
    case .holdsOpen: ("state", "only an account without open holds can be closed; void them first")
    case .applied, .duplicate, .noted, .idReused: (nil, code.name)
    }
  }
}
