package import Bytes
import HybridTime
package import Ledger
import PlainText

/// An entry of an account, with what statements and exports say of it. Amounts are minor units.
package struct BookEntry: Sendable {
  /// Its account.
  package let account: AccountKey
  /// Its number there, from 1.
  package var number: UInt64 = 0
  /// Its event.
  package var sequence: UInt64 = 0
  /// The id of its operation; empty for an expiry.
  package var id = ""
  /// The type of its step.
  package var type = ""
  /// The other account's name.
  package var other = ""
  /// Empty if there is none.
  package var reference = ""
  /// In statements: that of the hold or the payment that it names; empty if there is none.
  package var originalReference = ""
  /// That of its step, and that of a group under other keys; ascending by key. A statement shows
  /// only the ``endToEndID``, because its reader may have no right to operations.
  package var metadata: [(key: String, value: String)] = []
  /// The signed change of the balance.
  package var change: Int128 = 0
  /// The sums after it.
  package var sums = BookSums()
  /// Its corrected time, and the interval that stamps prove; nanoseconds since 1970.
  package var time: (corrected: Int64, earliest: Int64?, latest: Int64?) = (0, nil, nil)
  /// See `PaymentMoment.logTime`.
  var logTime: Int64 = .min

  package var isForced: Bool = false
  /// The date that the client gave.
  package var valueDate: Day?
  /// Its day in the books, where a ``BookCalendar`` was asked.
  package var date: Day?
  /// The hold that it makes or changes, and the signed change of what that reserves.
  var held: (name: StepName?, id: StepID?, change: Int128)?

  /// The hold or the payment that it names. An expiry knows only the event of its hold.
  package private(set) var original: (id: TransactionID?, sequence: EventSequence?, member: Int?)?

  /// An empty entry.
  package init(of account: AccountKey) { self.account = account }

  /// An entry of an operation. `corrected`: the time of its event. Of an expiry, `expired` is its
  /// hold, and `operation` may be that which made the hold.
  package init(
    _ named: NamedEntry, of operation: ClientOperation?, expired: StepID?, corrected: Int64,
    _ moment: PaymentMoment
  ) {
    let entry = named.entry
    (account, number, sequence) = (named.account, entry.number, entry.sequence.rawValue)
    (type, other) = (entry.type.name, String(decoding: named.otherAccount.name, as: UTF8.self))
    (change, sums) = (entry.change, BookSums(entry.sums))
    time = (corrected, moment.earliest, moment.latest)
    logTime = moment.logTime
    if let step = entry.step, step.heldChange != 0 || step.type == .hold {
      let id = expired ?? StepID(entry.sequence, member: step.member)
      let content = operation?.content.members.dropFirst(step.member ?? 0).first
      let used = content?.references.first?.name
      let own = operation.map { StepName($0.id, member: id.member) }
      let change = entry.side == .credit ? step.heldChange : -step.heldChange
      held = (expired == nil ? used ?? own : own, id, change)
    }
    if let expired { original = (nil, expired.sequence, expired.member) }
    guard let operation, entry.type != .expiry else { return }
    original = operation.original(of: entry).map { ($0.id, nil, $0.member) }
    (id, valueDate, isForced) = (operation.id.text, operation.valueDate, operation.isForced(entry))
    reference = String(
      decoding: operation.reference(member: entry.step?.member) ?? [], as: UTF8.self)
    metadata = operation.content.metadata?.texts ?? []
    if let member = entry.step?.member, operation.isGroup,
      let own = operation.members.dropFirst(member).first?.metadata?.texts
    {
      metadata = (own + metadata.filter { pair in !own.contains { $0.key == pair.key } }).sorted {
        $0.key < $1.key
      }
    }
  }

  /// Takes ``originalReference``. `name`: that of its ``original``.
  package mutating func takeReference(of name: StepName, from originals: Originals) {
    let accounts = [account, AccountKey(name: Array(other.utf8), currency: account.currency)]
    let text = originals.reference(
      of: name, returnedBetween: change > 0 ? accounts : accounts.reversed())
    originalReference = String(decoding: text ?? [], as: UTF8.self)
  }

  /// Sets its ``date``.
  package mutating func takeDate(from calendar: BookCalendar) {
    date = valueDate ?? calendar.day(of: EventSequence(sequence), time: time.corrected)
  }

  /// Whether it is of a payment, a capture or a refund.
  package var isMovement: Bool { StepType.allCases.contains { $0.movesMoney && $0.name == type } }

  /// The names of ``dateCells``.
  package static let dateColumns = ["value_date", "date"]
  package var dateCells: [String] { [valueDate, date].map { $0?.description ?? "" } }

  /// ``shownReference``, with its value date if it has one.
  var datedReference: String {
    [shownReference, valueDate.map { "(dated \($0))" } ?? ""].filter { !$0.isEmpty }.joined(
      separator: " ")
  }

  /// Its reference for people: its own, or else its original's.
  var shownReference: String { reference.isEmpty ? originalReference : reference }

  static let endToEndKey = "end_to_end_id"
  static let originalKey = "original_reference"

  /// The payer's own id of the payment, as a pain.001 has given it.
  var endToEndID: String? { metadata.first { $0.key == Self.endToEndKey }?.value }

  static let keys: [StaticString] = [
    "account", "currency", "number", "sequence", "transaction_id", "type", "other_account",
    "amount", "balance", "held_in", "held_out", "reference", "time", "earliest", "latest",
  ]
  /// The names of ``cells``, as in the API.
  package static let columns = keys.map(\.description)
  /// The positions of the integers.
  package static let integerColumns = 2...3
  private static let amountColumns = 7...10

  /// Its values as text; empty if they are absent.
  package var cells: [String] {
    let times = [time.corrected, time.earliest, time.latest].map {
      $0.map { TimeText.text(nanoseconds: $0, decimals: 9) } ?? ""
    }
    let amounts = [change, sums.balance, sums.heldIn, sums.heldOut].map(account.money)
    return [account.text, account.currency.code, "\(number)", "\(sequence)", id, type, other]
      + amounts + [reference] + times
  }

  /// ``cells`` and `more` as a line of CSV, without its end.
  package func csv(guardsFormulas: Bool, more: [String] = []) -> [UInt8] {
    var bytes: [UInt8] = []
    for (place, cell) in (cells + more).enumerated() {
      if place > 0 { bytes.append(UInt8(ascii: ",")) }
      let isGuarded = guardsFormulas && !Self.amountColumns.contains(place)
      Escaping.appendCSV(cell, guardsFormula: isGuarded, to: &bytes)
    }
    return bytes
  }
}

/// What an account has at one point, in minor units.
package struct BookSums: Sendable {
  /// Received − sent.
  package var balance: Int128 = 0
  /// What open holds have reserved for it.
  package var heldIn: Int128 = 0
  /// What they have reserved of its money.
  package var heldOut: Int128 = 0

  /// Those of a new account.
  package init() {}

  /// Those of the ledger.
  package init(_ sums: AccountSums) {
    (balance, heldIn, heldOut) = (sums.balance, sums.heldIn, sums.heldOut)
  }
}

extension AccountKey {
  var text: String { String(decoding: name, as: UTF8.self) }

  func money(_ minorUnits: Int128) -> String {
    Amount.text(minorUnits: minorUnits, currency: currency)
  }
}
