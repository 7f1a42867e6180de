import Evidence
import Synchronization

/// How a submission to a witness ended.
enum WitnessResult: String, CaseIterable, Sendable {
  case cosigned
  /// The witness knows a longer log, or another node was always faster.
  case ahead
  /// The witness says that this log does not continue the one that it knows.
  case inconsistent
  /// The witness does not know the log or its keys, or refuses the request for another reason.
  case refused
  /// The witness's response has no valid cosignature.
  case invalid
  case unreachable
}

/// The cosignatures and statistics that a node has collected from its outside witnesses. Any thread
/// may use it.
final class WitnessBoard: Sendable {
  /// The statistics of one witness since the node started.
  struct Standing: Sendable {
    let address: WitnessAddress
    var counts: [WitnessResult: UInt64] = [:]
    /// `last` is nil before the first submission has ended.
    var last: WitnessResult?
    /// When the witness last cosigned, or else when the node started.
    var cosignedAt = ContinuousClock.now

    /// Whether receipts wait for the witness.
    var isExpected: Bool { [nil, .cosigned].contains(last) }
  }

  private let state: Mutex<(standings: [Standing], checkpoints: WitnessedCheckpoints)>

  init(_ witnesses: [WitnessAddress]) {
    state = Mutex((witnesses.map { Standing(address: $0) }, WitnessedCheckpoints()))
  }

  var standings: [Standing] { state.withLock { $0.standings } }

  /// Changes the cosigned checkpoints, and returns them.
  func change(_ body: (inout WitnessedCheckpoints) -> Void) -> WitnessedCheckpoints {
    state.withLock {
      body(&$0.checkpoints)
      return $0.checkpoints
    }
  }

  /// Counts a submission to the witness at `place`. Returns the result before it.
  func note(_ result: WitnessResult, of place: Int) -> WitnessResult? {
    state.withLock {
      $0.standings[place].counts[result, default: 0] += 1
      if result == .cosigned { $0.standings[place].cosignedAt = .now }
      let before = $0.standings[place].last
      $0.standings[place].last = result
      return before
    }
  }

  /// Returns the best cosigned checkpoint with at least `size` events, and whether it is not worth
  /// waiting for a better one.
  func best(covering size: UInt64) -> (note: SignedNote?, isComplete: Bool) {
    state.withLock {
      let best = $0.checkpoints.best(covering: size)
      let expected = $0.standings.filter(\.isExpected).map(\.address.key)
      return (best?.note, (best?.witnesses ?? []).isSuperset(of: expected))
    }
  }
}
