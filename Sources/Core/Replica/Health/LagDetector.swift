import Bytes

/// Detects that one part of this node, such as its disk, lags behind the same part of a majority of
/// the other voters.
///
/// It waits for one index at a time. The part lags if the others have passed that index long ago.
/// "Long" grows with the time that they needed themselves, so a batch that is slow everywhere, or
/// disks that are all slow, make no node lag.
struct LagDetector {
  private struct Awaited {
    var index: LogIndex
    let sinceTick: Int
    /// The tick at which the others had reached `index`; nil until then.
    var passedTick: Int?
  }

  /// Whether the part lags. That ends when it has caught up, or has reached an index in time.
  private(set) var isLagging: Bool = false
  /// How long the part has taken for the last two indexes, the newer one last.
  private var recentTicks: (Int, Int) = (0, 0)
  private var awaited: Awaited?
  /// The least time by which a part must be later than the others to lag.
  private let patienceTicks: Int

  init(patienceTicks: Int) { self.patienceTicks = patienceTicks }

  /// How long the part usually takes. A single slow turn does not count.
  var usualTicks: Int { min(recentTicks.0, recentTicks.1) }

  /// For how long the awaited index has not been reached; 0 if the part has nothing to do.
  func waitedTicks(at tick: Int) -> Int { awaited.map { tick - $0.sinceTick } ?? 0 }

  /// Processes one tick. The part has `reached` an index, and has work up to the index `due`. The
  /// same part of a majority of the other voters has reached `others`.
  mutating func tick(_ tick: Int, reached: LogIndex, due: LogIndex, others: LogIndex) {
    // A truncation may have removed the awaited index.
    if let old = awaited, reached >= min(old.index, due) {
      isLagging = isOverdue(old, at: tick)
      recentTicks = (recentTicks.1, tick - old.sinceTick - 1)
      awaited = nil
    }
    guard reached < due else {
      isLagging = false
      return
    }
    var current: Awaited = awaited ?? Awaited(index: due, sinceTick: tick)
    if current.passedTick == nil, others >= current.index { current.passedTick = tick }
    if isOverdue(current, at: tick) { isLagging = true }
    awaited = current
  }

  private func isOverdue(_ awaited: Awaited, at tick: Int) -> Bool {
    guard let passed = awaited.passedTick else { return false }
    return tick - passed >= patienceTicks + 2 * (passed - awaited.sinceTick)
  }
}
