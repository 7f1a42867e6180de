import Synchronization

/// How a request is sent again: to the next node. After each round over all nodes there is a pause
/// that doubles from `backoffMin` to `backoffMax`; half of it is random. A node's `Retry-After`
/// lengthens the pause up to `backoffMax`.
package struct RetryPolicy: Sendable {
  /// The time limit for all attempts together.
  package var total: Duration
  /// The time limit of one attempt. Later attempts get as long as has already passed, so that a
  /// slow response can arrive.
  package var attempt: Duration
  /// The first pause.
  package var backoffMin: Duration = .milliseconds(50)
  /// The longest pause.
  package var backoffMax: Duration = .seconds(1)

  /// Creates a policy with these time limits.
  package init(total: Duration = .seconds(10), attempt: Duration = .seconds(4)) {
    self.total = total
    self.attempt = attempt
  }

  /// Returns the pause after a round, before its random part is subtracted. Rounds count from 0.
  package func pause(afterRound round: Int, retryAfter: Duration?) -> Duration {
    let doubled = backoffMin * (1 << min(round, 16))
    return min(backoffMax, max(doubled, retryAfter ?? .zero))
  }
}

/// The nodes that did not answer their last request. They are asked last, so that a node that hangs
/// does not delay each request.
package final class SilentNodes: Sendable {
  private struct State {
    var silent: Set<String> = []
    /// The nodes for which cancelled calls have waited long, the latest last.
    var suspects: [String] = []
    /// How long cancelled calls have waited for each node since its last reply, and until when.
    var unanswered: [String: (waited: Duration, until: ContinuousClock.Instant)] = [:]
  }

  /// So long may cancelled calls wait for a node in vain, before it is a suspect.
  private static let patience: Duration = .milliseconds(500)

  private let state = Mutex(State())

  /// Begins with no silent node.
  package init() {}

  fileprivate func note(_ node: NodeAddress, isSilent: Bool) {
    state.withLock { state in
      state.suspects.removeAll { $0 == node.url }
      state.unanswered[node.url] = (.zero, .now)
      if isSilent { state.silent.insert(node.url) } else { state.silent.remove(node.url) }
    }
  }

  /// A cancelled call says nothing about a node, but all callers' deadlines may be too short to
  /// find it frozen. So after a long silence it is asked late, though before the silent nodes.
  fileprivate func noteCancelled(_ node: NodeAddress, sent: ContinuousClock.Instant) {
    state.withLock { state in
      let now: ContinuousClock.Instant = .now
      let known = state.unanswered[node.url] ?? (.zero, sent)
      let waited: Duration = known.waited + (now - max(sent, known.until))
      state.unanswered[node.url] = (waited < Self.patience ? waited : .zero, now)
      guard waited >= Self.patience else { return }
      state.suspects.removeAll { $0 == node.url }
      state.suspects.append(node.url)
    }
  }

  /// Returns the nodes in the order in which to ask them, from `first` on.
  fileprivate func order(of nodes: [NodeAddress], startingAt first: Int) -> [NodeAddress] {
    let known: State = state.withLock { $0 }
    let all = nodes.indices.map { nodes[(first + $0) % nodes.count] }
    func rank(_ node: NodeAddress) -> Int {
      known.silent.contains(node.url) ? .max : known.suspects.firstIndex(of: node.url) ?? -1
    }
    return all.sorted { rank($0) < rank($1) }
  }
}

/// The attempts of one request: which node is next, how long it may take, and the pauses between
/// rounds. The caller judges the responses.
package struct NodeRounds {
  package struct Attempt: Sendable {
    /// The node to ask.
    package let node: NodeAddress
    /// The attempt's time limit.
    package let limit: Duration
  }

  /// The nodes of the next round. Invariant: not empty.
  package var nodes: [NodeAddress]
  private let first: Int
  private let policy: RetryPolicy
  private let silent: SilentNodes
  private let deadline: ContinuousClock.Instant
  /// The nodes that are left in this round.
  private var remainingNodes: ArraySlice<NodeAddress>
  private var round = 0
  private var retryAfter: Duration?

  /// Starts the timeout. `first` is the index of the first node to try, and `silent` may be shared
  /// between requests.
  package init(
    _ nodes: [NodeAddress], startingAt first: Int = 0, _ policy: RetryPolicy,
    silent: SilentNodes = SilentNodes()
  ) {
    self.nodes = nodes
    self.first = first
    self.policy = policy
    self.silent = silent
    deadline = .now + policy.total
    remainingNodes = silent.order(of: nodes, startingAt: first)[...]
  }

  /// The time until the limit for all attempts.
  package var timeLeft: Duration { max(deadline - .now, .zero) }

  /// Whether every node was tried in this round.
  package var isRoundOver: Bool { remainingNodes.isEmpty }

  /// Returns the next attempt, after a pause if a round is over. Nil when the time is up or the
  /// task is cancelled.
  package mutating func next() async -> Attempt? {
    if isRoundOver {
      let pause =
        policy.pause(afterRound: round, retryAfter: retryAfter) * Double.random(in: 0.5...1)
      try? await Task.sleep(for: min(pause, timeLeft))
      (round, retryAfter) = (round + 1, nil)
      remainingNodes = silent.order(of: nodes, startingAt: first)[...]
    }
    let time = timeLeft
    guard time > .zero, !Task.isCancelled, let node = remainingNodes.popFirst() else { return nil }
    return Attempt(node: node, limit: min(time, max(policy.attempt, policy.total - time)))
  }

  /// Makes an attempt, and notes whether the node answered and how long it asks to wait.
  package mutating func send(
    _ request: NodeRequest, _ attempt: Attempt, with client: NodeClient
  ) async throws(NoAnswer) -> Answer {
    let sent: ContinuousClock.Instant = .now
    do {
      let answer = try await client.send(request, to: attempt.node, within: attempt.limit)
      silent.note(attempt.node, isSilent: false)
      retryAfter = answer.retryAfter ?? retryAfter
      return answer
    } catch {
      if Task.isCancelled {
        silent.noteCancelled(attempt.node, sent: sent)
      } else {
        silent.note(attempt.node, isSilent: true)
      }
      throw error
    }
  }

  /// Makes an attempt, and returns a failure instead of throwing it.
  mutating func reply(
    to request: NodeRequest, _ attempt: Attempt, with client: NodeClient
  ) async -> Result<Answer, NoAnswer> {
    do { return .success(try await send(request, attempt, with: client)) } catch {
      return .failure(error)
    }
  }

  /// Begins a round with the present ``nodes``, without a pause.
  mutating func beginRound() { remainingNodes = silent.order(of: nodes, startingAt: first)[...] }

  /// Skips the other nodes of this round.
  package mutating func endRound() { remainingNodes = [] }
}
