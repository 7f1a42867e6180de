import Bytes

/// The result of a linearizable read request.
package enum ReadResult: Hashable, Sendable {
  /// This node's ledger is at least as new as it was in the cluster when the request arrived.
  case granted
  /// This could not be confirmed in time.
  case refused(SubmissionRefusal)
}

/// The answer to one ``ReplicaInput/read(token:)``.
package struct ReadAnswer: Hashable, Sendable {
  /// The request's token.
  package var token: UInt64
  /// The result of the request.
  package var result: ReadResult
}

/// Pending linearizable reads of this node's clients. Many reads share one request to the leader
/// (thesis §6.4).
struct LinearizableReads {
  /// What waits for the leader's confirmation.
  enum Purpose {
    /// The replica's own read after a start, see ``Replica/hasCaughtUp``.
    case catchingUp
    /// A client's read.
    case read(token: UInt64)
    /// Results that were found in this node's ledger, such as those of retries.
    case outcomes(SubmissionAnswer)
  }

  /// A waiting read.
  struct Waiting {
    let purpose: Purpose
    /// The tick at which it arrived.
    let tick: Int
  }

  /// A read request to the leader that is not answered yet.
  private struct Asked {
    let context: UInt64
    let tick: Int
    let reads: [Waiting]
  }

  /// Reads that arrived after the last request was sent.
  private var unasked: [Waiting] = []
  private var asked: [Asked] = []
  /// Reads that can be answered when the log is applied up to `index`.
  private var confirmed: [(index: LogIndex, reads: [Waiting])] = []
  /// Whether the latest request is probably lost.
  private var isOverdue: Bool = false
  private var contextNext: UInt64
  /// Number of all waiting reads.
  private(set) var count = 0

  /// `firstContext` must be random, so that a late answer to a request from before a restart does
  /// not match a current one.
  init(firstContext: UInt64) { contextNext = firstContext }

  var hasUnasked: Bool { !unasked.isEmpty || isOverdue }

  mutating func add(_ purpose: Purpose, tick: Int) {
    unasked.append(Waiting(purpose: purpose, tick: tick))
    count += 1
  }

  /// Puts all reads that have no request yet into one request, and returns its context.
  mutating func ask(tick: Int) -> UInt64 {
    defer { contextNext &+= 1 }
    asked.append(Asked(context: contextNext, tick: tick, reads: unasked))
    unasked.removeAll()
    isOverdue = false
    return contextNext
  }

  /// Records the leader's answer, which also confirms the reads of all earlier requests. Ignores
  /// answers to unknown requests, which are late or repeated.
  mutating func confirm(_ context: UInt64, index: LogIndex) {
    guard let position = asked.firstIndex(where: { $0.context == context }) else { return }
    for question in asked[...position] where !question.reads.isEmpty {
      confirmed.append((index, question.reads))
    }
    asked.removeFirst(position + 1)
    isOverdue = isOverdue && !asked.isEmpty
  }

  /// Makes another request due if the latest one was sent at or before `tick`. The earlier ones
  /// stay valid, because their answers may only be slow.
  mutating func askOnceMore(ifAskedUpTo tick: Int) {
    asked.trimPrefix(while: \.reads.isEmpty)
    isOverdue = asked.last.map { $0.tick <= tick } ?? false
  }

  /// Ends a request without an answer. Its reads go into the next request.
  mutating func giveUp(_ context: UInt64) {
    guard let position = asked.firstIndex(where: { $0.context == context }) else { return }
    unasked.append(contentsOf: asked.remove(at: position).reads)
  }

  /// Ends all requests sent at or before `tick`.
  mutating func giveUp(askedUpTo tick: Int) {
    for question in asked where question.tick <= tick { unasked.append(contentsOf: question.reads) }
    asked.removeAll { $0.tick <= tick }
  }

  /// Puts all reads into the next request, also those that are confirmed. A confirmation says
  /// nothing about the log of another leader, which after a restore may be of another history.
  mutating func askAgain() {
    giveUp(askedUpTo: .max)
    unasked.append(contentsOf: confirmed.flatMap(\.reads))
    confirmed.removeAll()
  }

  /// Removes and returns the reads that can be answered with the log applied up to `applied`.
  mutating func takeReady(applied: LogIndex) -> [Waiting] {
    guard confirmed.contains(where: { $0.index <= applied }) else { return [] }
    let ready = confirmed.filter { $0.index <= applied }.flatMap(\.reads)
    confirmed.removeAll { $0.index <= applied }
    count -= ready.count
    return ready
  }

  /// Removes and returns the reads that arrived at or before `tick`.
  mutating func takeExpired(upTo tick: Int) -> [Waiting] {
    var expired = unasked.filter { $0.tick <= tick }
    unasked.removeAll { $0.tick <= tick }
    for (position, question) in asked.enumerated().reversed()
    where question.reads.contains(where: { $0.tick <= tick }) {
      // All reads of a request expire with its oldest one, because they arrived at almost the same
      // time.
      expired.append(contentsOf: question.reads)
      asked.remove(at: position)
    }
    for (position, group) in confirmed.enumerated().reversed()
    where group.reads.contains(where: { $0.tick <= tick }) {
      expired.append(contentsOf: group.reads)
      confirmed.remove(at: position)
    }
    count -= expired.count
    return expired
  }
}
