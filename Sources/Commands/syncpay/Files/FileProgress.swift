import TerminalKit

/// Shows at a terminal how far the work on a file is.
struct FileProgress {
  private let noun: String
  private let start: ContinuousClock.Instant = .now

  /// Creates a progress display. `noun` says what is counted, such as "payments".
  init(_ noun: String) { self.noun = noun }

  /// `done` and `total` give the bar, and have any unit. There is no bar without a total.
  func show(_ count: Int, done: Int, of total: Int?) {
    guard Terminal.isProgressShown else { return }
    let seconds: Double = max((ContinuousClock.now - start) / .seconds(1), 0.001)
    var text: String = "\(count) \(noun), \(Int(Double(count) / seconds)) a second"
    if let total, total > 0 {
      let filled: Int = min(done * 20 / total, 20)
      text =
        "[" + String(repeating: "#", count: filled) + String(repeating: " ", count: 20 - filled)
        + "] \(min(done * 100 / total, 100)) %  " + text
    }
    Terminal.progress(text)
  }
}
