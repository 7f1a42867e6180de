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

/// Gets files of results again while the ledger goes on.
package protocol ResultsRestorer: AnyObject, Sendable {
  /// Returns at once. It is called after each failed read, from any thread.
  func restore(_ lost: LostResults)
}
