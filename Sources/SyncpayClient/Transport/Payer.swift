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
    var reason = "no try was made"
    var tries = 0
    var mayBeMade = false
    var notUpgraded: Answer?
    var rounds = NodeRounds(nodes, startingAt: first, policy)
    while let attempt = await rounds.next() {
      let name = attempt.node.name
      tries += 1
      do throws(NoAnswer) {
        let answer = try await rounds.send(request, attempt, with: client)
        if answer.isSuccess, answer.body?["transaction_id"]?.text == id {
          return (.acknowledged(answer), tries)
        }
        let code = answer.body?["code"]?.text
        if code == "cluster_not_upgraded" { notUpgraded = answer }
        // A node of the earlier version does not have the route or a field. The other answer says
        // what to do.
        if let notUpgraded, code == "path_unknown" || answer.status == 400, !mayBeMade {
          return (.refused(notUpgraded), tries)
        }
        if answer.isWorthRetrying {
          mayBeMade = mayBeMade || answer.mayHaveRecorded
          reason = "\(name): \(answer.sentence)"
        } else if answer.isOfNode {
          // A conflict (409) concerns this id itself. Any other refusal says nothing about an
          // earlier try.
          guard mayBeMade, answer.status != 409 else { return (.refused(answer), tries) }
          return (.undecided(reason: "\(name): \(answer.sentence)", mayBeMade: true), tries)
        } else {
          reason = "\(name): no syncpay node answers there"
        }
      } catch {
        reason = "\(name): \(error.reason)"
        mayBeMade = mayBeMade || !error.isUnsent
      }
      if rounds.isRoundOver, let found = await refresh?(rounds.timeLeft), !found.isEmpty {
        rounds.nodes = found
      }
    }
    return (.undecided(reason: reason, mayBeMade: mayBeMade), tries)
  }
}

extension Answer {
  /// Whether a payment may be recorded despite this error. A node says with 4xx, 503 or 507 that it
  /// has recorded nothing. Other failures may be a gateway's.
  package var mayHaveRecorded: Bool {
    guard case .string(let code) = body?["code"], body?["error"]?.text != nil else { return true }
    return code == "outcome_unknown" || !(status / 100 == 4 || status == 503 || status == 507)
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
