import LedgerRecords
import Bytes

/// What a refund reads of a payment's record. All zeros for another operation, and for an amount
/// of more than 63 bits: the ledger has the facts of such a payment.
struct StatedPayment: Hashable {
  /// The accounts' numbers in the whole ledger.
  var sender: UInt32 = 0, receiver: UInt32 = 0
  var minorUnits: Int64 = 0
}

/// What a segment has read of the ledger before it, and what it found absent (<doc:SegmentClaims>).
struct UsedFacts: Sendable {
  /// An id of an earlier segment that this one repeats or refers to.
  struct KnownID {
    /// The id's entry in the transaction table, which is empty if no earlier event has the id.
    let entry: TransactionEntry
    /// The first event that needed the id.
    let usedAt: EventSequence
    /// The payment's details, or nil unless a refund has read them.
    var payment: StatedPayment?
  }

  var head: LedgerHead
  /// By account, whether it is in ``accounts``. The segment has opened all further accounts.
  var isUsed: [Bool]
  var accounts: [(number: Int, opening: AccountState)] = []
  /// Accounts that did not exist when an operation asked for them.
  var absent: Set<AccountKey> = []
  /// The steps of earlier events, as they were before the segment.
  var steps: [EventSequence: [StepFacts]] = [:]
  /// The shares of these steps, likewise.
  var shares = ShareTable()
  var ids: [TransactionKey: KnownID] = [:]

  /// Records that the segment uses an account. Precondition: it is recorded before the segment
  /// first changes it.
  @inline(__always)
  mutating func note(_ number: Int, in table: borrowing AccountTable) {
    guard number < isUsed.count, !isUsed[number] else { return }
    isUsed[number] = true
    accounts.append((number, table.state(number)))
  }
}

extension LedgerState {
  /// From now on, notes what the events use of the ledger as it is now. Precondition: it keeps all
  /// steps in memory.
  package mutating func beginNotingUse() {
    precondition(!evictsSteps)
    var used = UsedFacts(head: head, isUsed: Array(repeating: false, count: accounts.count))
    // Any batch may start the timeouts of these holds.
    for hold in steps.unstartedHolds { noteSteps(of: hold.sequence, in: &used) }
    self.used = used
    notesUse = true
  }

  /// Notes all open holds, because a clock step may change any of their deadlines. Claims that lack
  /// one then open with too few, so they do not join the segment before.
  mutating func noteOpenHolds() {
    guard var used = used.take() else { return }
    for hold in steps.openHolds { noteSteps(of: hold.id.sequence, in: &used) }
    used.head.openHoldCount -= UInt64(exchange(&hidden.openHoldCount, with: 0))
    self.used = used
  }

  private func noteSteps(of sequence: EventSequence, in used: inout UsedFacts) {
    guard sequence <= used.head.lastSequence, used.steps[sequence] == nil else { return }
    let all = Array(steps.all(of: sequence))
    used.steps[sequence] = all
    for facts in all {
      if let shares = steps.shares[facts.id] { used.shares[facts.id] = shares }
      used.note(facts.sender, in: accounts)
      used.note(facts.receiver, in: accounts)
    }
  }

  /// Notes what the prepared batch will use, as far as its records show it.
  mutating func noteUse(in records: borrowing RawSpan) throws(LedgerError) {
    guard var used = used.take() else { return }
    defer { self.used = used }
    for expiry in expiries { noteSteps(of: expiry.hold.sequence, in: &used) }
    for (index, event) in decoded.elements.enumerated() {
      if let (sender, receiver) = event.parties.numbers {
        used.note(sender, in: accounts)
        used.note(receiver, in: accounts)
      } else if event.isEnveloped {
        let sequence = EventSequence(lastSequence.next.rawValue + UInt64(index))
        for place in operations[Int(event.amount)].steps {
          let step = decodedSteps[place].stated
          guard !step.original.isEmpty else { continue }
          try note(StepName(step, in: records).id, at: sequence, in: &used)
        }
      }
    }
  }

  private func note(
    _ id: TransactionID, at sequence: EventSequence, in used: inout UsedFacts
  ) throws(LedgerError) {
    let key = TransactionKey(id)
    let position = transactions.position(key)
    var entry = transactions.locate(key, at: position).entry
    if entry.isEmpty, old.evictedThrough > .zero, old.mayContain(id, at: position) {
      var place: Int?
      do throws(TransactionHistoryError) {
        entry = try oldTransactions?.entry(of: id, key, at: position, near: &place) ?? .empty
      } catch {
        throw LedgerError(error)
      }
    }
    guard entry.sequence <= used.head.lastSequence else { return }
    var known = used.ids[key] ?? UsedFacts.KnownID(entry: entry, usedAt: sequence)
    defer { used.ids[key] = known }
    guard !entry.isEmpty, entry.code == .applied else { return }
    noteSteps(of: entry.sequence, in: &used)
    // Once the payment has facts, a search no longer reads its record.
    guard let original = originals[key], known.payment == nil || original.payment != nil else {
      return
    }
    known.payment = stated(original.payment)
    for account in original.payment?.accounts ?? [] {
      if let number = accounts.find(account.name, account.currency) {
        used.note(number, in: accounts)
      }
    }
  }

  func stated(_ payment: PaymentOperation?) -> StatedPayment {
    guard let payment, let units = Int64(exactly: payment.minorUnits),
      let sender = accounts.find(payment.sender.name, payment.sender.currency),
      let receiver = accounts.find(payment.receiver.name, payment.receiver.currency)
    else { return StatedPayment() }
    return StatedPayment(
      sender: hidden.number(sender), receiver: hidden.number(receiver),
      minorUnits: units)
  }

  /// Notes an account that an operation asks for.
  mutating func noteUse(ofAccount number: Int) { used?.note(number, in: accounts) }

  /// Notes the names that an operation has sought. Precondition: it is not committed yet.
  mutating func noteUse(of pending: borrowing PendingOperation) {
    guard var used = used.take() else { return }
    for (key, _) in pending.newKeys { used.absent.insert(key) }
    for name in pending.soughtNames {
      for currency in currencies {
        if let number = accounts.find(name, currency) {
          used.note(number, in: accounts)
        } else {
          used.absent.insert(AccountKey(name: name, currency: currency))
        }
      }
    }
    self.used = used
  }

  /// Notes that an event repeats an id.
  mutating func noteUse(of earlier: TransactionEntry, at sequence: EventSequence) {
    guard let before = used?.head.lastSequence, earlier.sequence <= before,
      used?.ids[earlier.key] == nil
    else { return }
    used?.ids[earlier.key] = UsedFacts.KnownID(entry: earlier, usedAt: sequence)
  }
}
