import Ledger
import LedgerRecords
import Bytes
import LedgerModel
import NodeRuntime
import Replica

/// One linearizable read of a balance.
struct BalanceRead {
  let host: Int
  let account: [UInt8]
  let currency: Currency
  /// Virtual time of the sending, nanoseconds.
  let invoked: Int64
  /// The balance that was read, minor units; 0 if the account does not exist. Nil until the node
  /// answers.
  var readBalance: Int128?
  /// Virtual time at which the client received the answer, nanoseconds.
  var answered: Int64?
}

/// All linearizable reads.
struct ReadHistory {
  private(set) var reads: [BalanceRead] = []
  /// Reads granted during the current call. Their balances are read from the ledger when it
  /// returns.
  var granted: [Int] = []

  mutating func begin(_ read: BalanceRead) -> Int {
    reads.append(read)
    return reads.count - 1
  }

  mutating func record(_ read: Int, _ balance: Int128) { reads[read].readBalance = balance }

  mutating func finish(_ read: Int, now: Int64) { reads[read].answered = now }
}

extension World {
  /// A client reads the balance of a payment's sender at a node, or at any. Returns its number.
  @discardableResult func beginRead(of draft: PaymentDraft, at position: Int? = nil) -> Int {
    let read = reads.begin(
      BalanceRead(
        host: position ?? placeForClients(), account: draft.sender,
        currency: draft.currency, invoked: now))
    schedule(.read(read), in: workload.random.span(50 * Span.microsecond...2 * Span.millisecond))
    return read
  }

  func deliverRead(_ number: Int) {
    let host = hosts[reads.reads[number].host]
    guard host.pausedUntil <= now else {
      return schedule(.read(number), in: host.pausedUntil - now)
    }
    act(host, host.life) { node, _ in node.read(token: UInt64(number)) }
  }

  func readAnswered(_ answer: ReadAnswer, at host: SimulatedHost) {
    if case .granted = answer.result { reads.granted.append(Int(answer.token)) }
  }

  /// Reads the balances for granted reads directly after the grant, as a server does.
  func readGranted(_ host: SimulatedHost, _ process: SimulatedProcess) {
    let granted = reads.granted
    reads.granted.removeAll(keepingCapacity: true)
    for number in granted where reads.reads[number].host == host.position {
      let read = reads.reads[number]
      let balance = readLedger(of: process) { $0.balance(of: read.account, read.currency) ?? 0 }
      reads.record(number, balance)
      statistics.readCount += 1
      schedule(
        .readResult(number),
        in: workload.random.span(50 * Span.microsecond...2 * Span.millisecond))
    }
  }

  /// Checks that reads are linearizable, per account. The log fixes the order of payments, so a
  /// read must return a balance that was valid at some time between its sending and its answer.
  ///
  /// A payment takes effect at its commit: after it was first sent and before it is first answered.
  /// Successive reads must not go back in the log.
  func checkReads() throws(Violation) {
    var histories: [BalanceKey: [BalanceRead]] = [:]
    var keys: [BalanceKey] = []
    for read in reads.reads where read.readBalance != nil {
      let key = BalanceKey(account: read.account, currency: read.currency)
      if histories[key] == nil { keys.append(key) }
      histories[key, default: []].append(read)
    }
    for key in keys {
      let steps = checks.ledger.balances(of: key.account, key.currency)
      try Self.check(histories[key, default: []], against: steps, commits: commitTimes)
    }
  }

  private struct BalanceKey: Hashable {
    let account: [UInt8]
    let currency: Currency
  }

  /// Assigns each read of one account to the earliest possible position in the log, in the order of
  /// the answers. A read must not need an earlier position than a read that ended before it was
  /// sent.
  private static func check(
    _ reads: [BalanceRead], against steps: [(sequence: Int, balance: Int128)], commits: [Int64]
  ) throws(Violation) {
    /// End time of each checked read, and the position assigned to it.
    var placed: [(time: Int64, position: Int)] = []
    for read in reads.sorted(by: { ($0.answered ?? .max) < ($1.answered ?? .max) }) {
      // A read sees all payments that were committed before it was sent.
      var position = steps.lastIndex { commits[$0.sequence] < read.invoked } ?? 0
      for earlier in placed where earlier.time < read.invoked {
        position = max(position, earlier.position)
      }
      while position < steps.count, steps[position].balance != read.readBalance { position += 1 }
      guard position < steps.count else {
        throw Violation(
          "reads are linearizable",
          "a read sent at \(read.invoked) ns returned balance "
            + "\(read.readBalance.map { "\($0)" } ?? "none"), which is older than a payment "
            + "committed or a balance returned before it was sent")
      }
      if let answered = read.answered { placed.append((answered, position)) }
    }
  }

  func operatorAnswered(_ answer: OperatorAnswer) {
    if case .done = answer.result { statistics.operatorCount += 1 }
    trace.note(now, "operator \(answer.token): \(answer.result)")
  }
}
