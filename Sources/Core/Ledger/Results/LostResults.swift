package import Bytes

/// The results of a segment whose file could not be read.
package struct LostResults: Sendable {
  let facts: SegmentFacts

  /// The segment's events, which name the file.
  package var events: ClosedRange<EventSequence> { facts.times.events }

  /// Throws unless a file has exactly these results. Reads all of it.
  package func check(_ file: any DerivedFile) throws(DerivedFileProblem) {
    try ResultsFile(file, of: facts).checkAll()
  }
}

/// Restores lost result files in the background.
package protocol ResultsRestorer: AnyObject, Sendable {
  /// Starts restoring a segment's results, and returns at once. Any thread calls it after each
  /// failed read.
  func restore(_ lost: LostResults)
}
