import Glibc
package import LedgerRecords
import PlainText

/// The result of a payment.
package enum PaymentResult: Sendable {
  /// It was made.
  case acknowledged(Answer)
  /// A definite refusal: the same payment would be refused again.
  case refused(Answer)
  /// The time is up. `mayBeMade`: true if a node may have recorded the payment; false if none has.
  case undecided(reason: String, mayBeMade: Bool)
}

/// Sends operations until there is a definite answer or the time is up.
package struct Payer: Sendable {
  /// Sends the requests.
  package let client: NodeClient
  /// Invariant: not empty.
  package let nodes: [NodeAddress]
  /// The time limits.
  package let policy: RetryPolicy
  /// Finds the nodes again after each round, within a time. They must belong to the same cluster.
  package var refresh: (@Sendable (Duration) async -> [NodeAddress])?

  /// A payer from its parts.
  package init(
    client: NodeClient, nodes: [NodeAddress], policy: RetryPolicy,
    refresh: (@Sendable (Duration) async -> [NodeAddress])? = nil
  ) {
    (self.client, self.nodes, self.policy, self.refresh) = (client, nodes, policy, refresh)
  }

  /// Sends the request of an operation with this id. `first`: the position of the first node.
  package func send(
    _ request: NodeRequest, id: String, startingAt first: Int = 0
  ) async -> (PaymentResult, tries: Int) {
    var reason = "no request was sent"
    var tries = 0
    var classifier = OutcomeClassifier()
    var notUpgraded: Answer?
    var rounds = NodeRounds(nodes, startingAt: first, policy)
    while let attempt = await rounds.next() {
      tries += 1
      var reply = await rounds.reply(to: request, attempt, with: client)
      if case .success(let answer) = reply, let named = answer.body?["transaction_id"]?.text {
        if named != id {
          reply = .failure(NoAnswer(reason: "its response is about another operation"))
        } else if answer.isSuccess, ["success", "applied"].contains(answer.body?["status"]?.text) {
          return (.acknowledged(answer), tries)
        }
      }
      reason = "\(attempt.node.name): \(reply.failureReason)"
      let verdict = classifier.note(reply)
      if case .success(let answer) = reply {
        let code = answer.body?["code"]?.text
        switch verdict {
        case .retry: if code == "cluster_not_upgraded" { notUpgraded = answer }
        case .inDoubt: return (.undecided(reason: reason, mayBeMade: true), tries)
        case .rejected, .refused:
          // During an upgrade, a node of the last release lacks a new route or field. The other
          // answer says what to do.
          let isOfOldNode = code == "path_unknown" || answer.status == 400
          return (.refused(isOfOldNode ? notUpgraded ?? answer : answer), tries)
        }
      }
      if rounds.isRoundOver, let found = await refresh?(rounds.timeLeft), !found.isEmpty {
        rounds.nodes = found
      }
    }
    return (.undecided(reason: reason, mayBeMade: classifier.isInDoubt), tries)
  }
}

extension TransactionID {
  /// A new id in the form of a ULID. The client creates it, so that the payment can be sent again
  /// after a lost answer.
  package static func random() -> TransactionID {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return TransactionID(
      unixMilliseconds: UInt64(max(0, time.tv_sec)) * 1000 + UInt64(time.tv_nsec) / 1_000_000,
      randomHigh: .random(in: 0 ... .max), randomLow: .random(in: 0 ... .max))
  }
}
