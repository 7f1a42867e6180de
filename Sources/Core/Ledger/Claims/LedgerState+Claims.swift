import LedgerRecords
package import Bytes

/// The payments that a ledger which was made from claims can refund.
struct ClaimedPayments: Sendable {
  /// Maps each claimed account's number in the full ledger to its number in this one.
  var ownNumbers: [UInt32: Int] = [:]
  var earlier: [EventSequence: StatedPayment] = [:]
  /// The payment details of each event that was applied after the claims were loaded.
  var own: [StatedPayment] = []
}

/// The kinds of the items in claims. Each follows a u8 for its kind and a u32 for its length.
private enum ClaimKind: UInt8 {
  case head = 1, account, steps, id
}

/// Writing and reading what a segment needs to be replayed alone (<doc:SegmentClaims>).
extension LedgerState {
  /// Returns what the events since ``beginNotingUse()`` have used of the ledger before them.
  package func claims() -> [UInt8] {
    guard let used else { preconditionFailure("nothing was noted") }
    var writer = ByteWriter()
    func item(_ kind: ClaimKind, _ bytes: [UInt8]) {
      writer.integer(kind.rawValue)
      writer.integer(UInt32(bytes.count))
      writer.append(contentsOf: bytes)
    }
    for part in used.head.parts { item(.head, part.bytes) }
    for (number, state) in used.accounts.sorted(by: { $0.number < $1.number }) {
      item(.account, value(of: number, state) + key(of: accounts.key(number)))
    }
    for (_, all) in used.steps.sorted(by: { $0.key < $1.key }) where !all.isEmpty {
      item(.steps, value(of: all, used.shares))
    }
    let known = used.ids.values.filter { !$0.entry.isEmpty }
    for id in known.sorted(by: { $0.entry.sequence < $1.entry.sequence }) {
      let words = id.entry.words + (id.payment ?? StatedPayment()).words
      item(.id, words.flatMap { word in withUnsafeBytes(of: word.littleEndian) { Array($0) } })
    }
    return writer.bytes
  }

  func key(of account: AccountKey) -> [UInt8] {
    var writer = ByteWriter(capacity: 20 + account.name.count)
    writer.storedCurrency(account.currency)
    writer.append(contentsOf: account.name)
    return writer.bytes
  }

  func value(of number: Int, _ state: AccountState) -> [UInt8] {
    var writer = ByteWriter(capacity: 64)
    writer.integer(hidden.number(number))
    writer.integer(state.sums.balance)
    state.encode(into: &writer)
    return writer.bytes
  }

  func value(of all: some Sequence<StepFacts>, _ shares: ShareTable) -> [UInt8] {
    var writer = ByteWriter()
    for facts in all { shares.store(facts.renumbered(hidden.number), into: &writer) }
    return writer.bytes
  }

  /// Creates a ledger that has only what the claims say, and takes all else for absent. It notes
  /// what it uses, so that the claims can be checked. Without claims it is the empty ledger.
  package init(claims bytes: borrowing RawSpan, seed: UInt64) throws(DecodeError) {
    self.init(seed: seed)
    claimed = ClaimedPayments()
    var reader = ByteReader(bytes)
    var items = [(kind: UInt8, range: Range<Int>)]()
    while !reader.isAtEnd {
      let kind = try reader.integer(UInt8.self, in: bytes)
      items.append((kind, try reader.skip(Int(try reader.integer(UInt32.self, in: bytes)))))
    }
    if !items.isEmpty { try load(items, in: bytes) }
    beginNotingUse()
  }

  private mutating func load(
    _ items: [(kind: UInt8, range: Range<Int>)], in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    let parts = items.prefix { $0.kind == ClaimKind.head.rawValue }
    let head = try LedgerHead(parts.map(\.range), in: bytes)
    lastSequence = head.lastSequence
    digest = head.digest
    cluster = head.cluster
    currencyFacts = head.currencies
    counts = head.counts
    steps.movementCount = head.movementCount
    results.outcomes.frontier = head.outcomes
    for (kind, range) in items.dropFirst(parts.count) {
      var reader = ByteReader(range)
      let isValid =
        switch ClaimKind(rawValue: kind) {
        case .account: try loadAccount(&reader, in: bytes, head)
        case .steps: try loadSteps(&reader, in: bytes, head)
        case .id: try loadID(&reader, in: bytes)
        case .head, nil: false
        }
      guard isValid, reader.isAtEnd else {
        throw .invalidField("claims.item", offset: range.lowerBound)
      }
    }
    hidden.accountCount = Int(head.accountCount) - accounts.count
    hidden.openHoldCount = Int(head.openHoldCount) - steps.openHoldCount
    guard hidden.openHoldCount >= 0 else { throw .invalidField("claims.holds", offset: 0) }
  }

  private mutating func loadAccount(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan, _ head: LedgerHead
  ) throws(DecodeError) -> Bool {
    let number = try reader.integer(UInt32.self, in: bytes)
    let balance = try reader.integer(Int128.self, in: bytes)
    var state = try AccountState(from: &reader, in: bytes)
    state.sums.balance = balance
    let currency = try reader.storedCurrency(in: bytes)
    let name = bytes.extracting(try reader.skip(reader.remaining)).withUnsafeBytes { [UInt8]($0) }
    // No log reaches larger sums, so the rules do not expect them.
    let sums =
      [
        balance, state.sums.received, state.sums.heldIn, state.sums.heldOut,
      ] + (state.allowances?.all.map(\.spent) ?? [])
    let limit = 1 << 120 + (turnovers[currency] ?? 0).magnitude
    guard sums.allSatisfy({ $0.magnitude < limit }), state.terms.version < 1 << 60,
      (1...NameText.nameByteCountMax).contains(name.count), accounts.find(name, currency) == nil,
      currencyList[like: currency] == currency, number < head.accountCount,
      claimed?.ownNumbers.updateValue(accounts.count, forKey: number) == nil
    else { return false }
    _ = accounts.open(AccountKey(name: name, currency: currency), state)
    hidden.numbers.append(number)
    return true
  }

  private mutating func loadSteps(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan, _ head: LedgerHead
  ) throws(DecodeError) -> Bool {
    while !reader.isAtEnd,
      let facts = try steps.shares.load(from: &reader, in: bytes, accountCount: head.accountCount)
    {
      guard let sender = claimed?.ownNumbers[UInt32(facts.sender)],
        let receiver = claimed?.ownNumbers[UInt32(facts.receiver)], sender != receiver,
        facts.id.sequence <= lastSequence, steps[facts.id] == nil
      else { return false }
      steps.set(facts.renumbered { UInt32($0 == facts.sender ? sender : receiver) })
    }
    return true
  }

  private mutating func loadID(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Bool {
    var words: [UInt64] = []
    for _ in 0..<6 { words.append(try reader.integer(UInt64.self, in: bytes)) }
    let entry = TransactionEntry(
      keyHigh: words[0], keyLow: words[1], fingerprint: words[2], packed: words[3])
    let payment = StatedPayment(
      sender: UInt32(truncatingIfNeeded: words[4]), receiver: UInt32(words[4] >> 32),
      minorUnits: Int64(bitPattern: words[5]))
    let location = transactions.locate(entry.key, at: transactions.position(entry.key))
    guard entry.isStorable, entry.sequence > .zero, entry.sequence <= lastSequence,
      location.entry.isEmpty, payment.minorUnits >= 0,
      payment == StatedPayment()
        || payment.sender != payment.receiver
          && [payment.sender, payment.receiver].allSatisfy({ claimed?.ownNumbers[$0] != nil })
    else { return false }
    transactions.insert(entry, at: location)
    claimed?.earlier[entry.sequence] = payment
    return true
  }

  /// Like `resolveOriginals`, in a ledger that was made from claims.
  mutating func resolveClaimedOriginals() {
    guard let claimed else { return }
    let first = lastSequence.next.rawValue - UInt64(claimed.own.count)
    func account(_ number: UInt32) -> AccountKey {
      accounts.key(claimed.ownNumbers[number] ?? Int(number) - hidden.accountCount)
    }
    for step in decodedSteps.elements where step.stated.mayNamePayment {
      guard let sequence = recentSequence(ofOriginal: step), !steps.has(sequence) else { continue }
      let stated =
        sequence.rawValue < first
        ? claimed.earlier[sequence] : claimed.own[Int(sequence.rawValue - first)]
      var original = Original(sequence: sequence)
      if let stated, stated != StatedPayment() {
        original.payment = PaymentOperation(
          sender: account(stated.sender), receiver: account(stated.receiver),
          minorUnits: Int128(stated.minorUnits))
      }
      originals[step.original] = original
    }
  }

  /// Keeps what the applied payments of the batch state, in a ledger that was made from claims.
  mutating func keepStatedPayments(_ outcomes: ArraySlice<Outcome>, in records: borrowing RawSpan) {
    guard var claimed = claimed.take() else { return }
    for (event, outcome) in zip(decoded.elements, outcomes) {
      var payment = StatedPayment()
      if outcome.code == .applied, let (sender, receiver) = event.parties.numbers {
        payment.sender = hidden.number(sender)
        payment.receiver = hidden.number(receiver)
        payment.minorUnits = event.amount
      } else if outcome.code == .applied, event.hasID {
        payment = stated(self.payment(of: event, in: records))
      }
      claimed.own.append(payment)
    }
    self.claimed = claimed
  }
}

extension StatedPayment {
  var parties: UInt64 { UInt64(sender) | UInt64(receiver) << 32 }
  var words: [UInt64] { [parties, UInt64(minorUnits)] }
}

extension TransactionEntry {
  var words: [UInt64] { [keyHigh, keyLow, fingerprint, packed] }
}
