import SQLiteIndex

/// Writes the text of a page that was read.
typealias PageText = @Sendable () -> [UInt8]

/// The reads that take more than a few look-ups. Each runs within the ``ReadBudget``.
extension NodeResources {
  /// About the memory of one entry of a statement, with its text.
  private static let entryByteCount: Int = 3 << 10
  /// A shorter response fits into the buffers of its connection.
  private static let bufferedByteCountMax: Int = 64 << 10

  /// Responds with the page that `read` returns. Its text is written below the priority of
  /// payments. `entryCount` says how many entries of an account it keeps in memory.
  func page(
    entryCount: Int = 0, _ read: () async throws(HTTPProblem) -> PageText
  ) async throws(HTTPProblem) -> HTTPAnswer {
    try await writtenPage(entryCount: entryCount) { () async throws(HTTPProblem) in
      try await written(read())
    }
  }

  /// Writes a page's text below the priority of payments.
  func written(_ write: @escaping PageText) async throws(HTTPProblem) -> [UInt8] {
    do { return try await ledger.belowPayments(write) } catch { throw HTTPProblem(error) }
  }

  /// Responds with a page whose text `read` has already written.
  func writtenPage(
    entryCount: Int = 0, _ read: () async throws(HTTPProblem) -> [UInt8]
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let byteCount: Int = max(entryCount * Self.entryByteCount, ReadBudget.pageByteCount)
    let lane: ReadBudget.Lane = byteCount > ReadBudget.pageByteCount ? .long : .page
    return try await budget.run(in: lane, byteCount: byteCount) { () async throws(HTTPProblem) in
      var answer = HTTPAnswer(200, try await read())
      if answer.body.count > Self.bufferedByteCountMax {
        answer.unsent = budget.hold(answer.body.count, in: lane)
      }
      return answer
    }
  }

  /// Responds with a page from a snapshot of the index. No turn is taken while the index catches
  /// up.
  func indexedPage(
    of part: IndexPart, _ read: (StoreSnapshot) async throws(HTTPProblem) -> PageText
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let wanted = try await index.awaitApplied(in: part)
    return try await page { () async throws(HTTPProblem) in
      try await read(index.snapshot(of: part, including: wanted))
    }
  }

  /// Reads a small value with a snapshot of the index.
  func withIndex<Value>(
    _ read: (StoreSnapshot) async throws(HTTPProblem) -> Value
  ) async throws(HTTPProblem) -> Value {
    let wanted = try await index.awaitApplied(in: .books)
    return try await budget.run(in: .page) { () async throws(HTTPProblem) in
      try await read(index.snapshot(of: .books, including: wanted))
    }
  }
}
