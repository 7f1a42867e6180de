package import Bytes
import Raft

/// Whether this host is fit to lead: its disk has enough free space, and its clock is near those of
/// a majority. A leader that is not fit transfers leadership.
package struct LeaderFitness: Sendable {
  /// Whether the disk is short of free space.
  package private(set) var isDiskShort = false
  /// The time that the corrected clocks of a majority of the voters have reached, minus this node's
  /// corrected time, nanoseconds. Zero until the other clocks are known; a peer's clock is queried
  /// before the peer can vote.
  package var majorityClockOffset: Int64 = 0
  /// Whether the node has just started and is still comparing its clock with the other nodes'
  /// clocks.
  package var isClockSettling = false
  /// The lasting round trip to each peer.
  package var roundTripNanoseconds: [NodeID: Int64] = [:]
  private let clockOffsetMax: Int64
  private let waitTicks: Int
  /// The tick from which the next transfer may be tried, and the number of transfers tried.
  private var (dueTick, tryCount) = (0, 0)

  /// Time between two transfers, in longest election timeouts.
  private static let waitTimeouts = 10

  init(_ configuration: ReplicaConfiguration) {
    clockOffsetMax = configuration.hybridAheadNanosecondsMax
    waitTicks = Self.waitTimeouts * configuration.raft.electionTicksMax
  }

  /// Whether this node's corrected time differs from the majority's by no more than the limit.
  package var isClockNear: Bool { majorityClockOffset.magnitude <= UInt64(clockOffsetMax) }

  /// Records whether the disk is short of free space.
  mutating func setDiskShort(_ isShort: Bool, tick: Int) {
    if isShort, !isDiskShort { dueTick = tick }
    isDiskShort = isShort
  }

  /// The node to which an unfit leader transfers leadership now. Nil if the leader is fit, is the
  /// only voter, or tried a transfer recently.
  ///
  /// The leader does not know which other node is fit. So it tries the voters in turn, a different
  /// one each time.
  mutating func successor(of id: NodeID, among voters: [NodeID], tick: Int) -> NodeID? {
    guard isDiskShort || !isClockNear, tick >= dueTick else { return nil }
    let round = voters.filter { $0 > id } + voters.filter { $0 < id }
    guard !round.isEmpty else { return nil }
    let target = round[tryCount % round.count]
    (dueTick, tryCount) = (tick + waitTicks, tryCount + 1)
    return target
  }
}
