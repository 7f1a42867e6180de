import LedgerRecords

/// The hashes of the texts of open holds, so that most captures need not read them again.
package struct RecentHolds {
  /// The maximum number of holds in each of the two generations.
  private static let holdCountMax: Int = 32_768

  private var recentHolds: [StepName: [UInt64]] = [:]
  private var olderHolds: [StepName: [UInt64]] = [:]

  package init() {}

  /// Remembers the window's holds. Returns the hashes that each leg inherits, or nil where the
  /// referenced operation must be read.
  package mutating func texts(in window: IndexWindow) -> [[UInt64]?] {
    guard !window.legs.isEmpty else { return [] }
    var texts: [[UInt64]?] = Array(repeating: [], count: window.legs.count)
    let hashes: [UInt64] = window.hashes
    for one in window.operations where one.outcome == .applied {
      for place in one.legs {
        let name: StepName = window.legs[place].name
        switch window.legs[place].role {
        case .hold(let own):
          if recentHolds.count >= Self.holdCountMax {
            olderHolds = exchange(&recentHolds, with: [:])
          }
          recentHolds[name] = own.map { hashes[$0] } + one.groupTexts.map { hashes[$0] }
        case .reference(let endsHold):
          texts[place] =
            (endsHold ? recentHolds.removeValue(forKey: name) : recentHolds[name])
            ?? olderHolds[name]
        }
      }
    }
    return texts
  }
}
