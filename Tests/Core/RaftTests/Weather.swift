import Bytes
import Raft

/// Frequencies of the faults in a simulation.
struct FaultSchedule {
  /// Lost messages, per 100 messages.
  var lost = 0
  /// Repeated messages, per 100 messages.
  var repeated = 0
  /// Longest delay of a message, ticks.
  var delayMax = 1
  /// Faults per 1000 ticks.
  var disturbances = 0
  /// Chance per tick that a disk does some work, percent.
  var diskWorks = 100
  /// Chance per tick that a leader receives proposals, percent.
  var proposals = 20
  /// Chance per tick that a node receives a read, percent.
  var reads = 20
  /// Chance per tick that a leader is asked to change the members, percent.
  var changes = 2

  /// Random frequencies for one seed.
  static func random(_ generator: inout SeededGenerator) -> FaultSchedule {
    FaultSchedule(
      lost: Int.random(in: 0...25, using: &generator),
      repeated: Int.random(in: 0...25, using: &generator),
      delayMax: Int.random(in: 1...5, using: &generator),
      disturbances: Int.random(in: 30...150, using: &generator),
      diskWorks: Int.random(in: 20...100, using: &generator),
      proposals: Int.random(in: 2...40, using: &generator))
  }
}

/// Counts of events in all runs. They show whether the test covered enough.
struct FaultCounts {
  var leaders = 0
  var truncations = 0
  var crashes = 0
  var commits = 0
  var transfers = 0
  var refusals = 0
  var changes = 0
  var removals = 0
  var reads = 0
  var losses = 0
}
