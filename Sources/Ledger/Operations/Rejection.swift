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

  /// A rejection from its parts.
  package init(_ code: OutcomeCode, of party: PaymentParty? = nil) {
    self.code = code
    self.party = party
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
    case .applied, .duplicate, .noted, .idReused: (nil, code.name)
    }
  }
}
