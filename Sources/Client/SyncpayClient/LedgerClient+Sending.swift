/// What became of one operation of a batch request.
package struct Delivery<Value: Sendable>: Sendable {
  /// The ledger's decision, which may be a rejection, or why there is none.
  package let result: Result<Value, ClientError>
  /// The response about this operation, or nil if only whole requests have failed.
  package let item: BatchItem?
  package let attempts: OutcomeClassifier
}

extension LedgerClient {
  typealias Outcome = Result<LedgerEvent, ClientError>

  /// The maximum number of operations and bytes in one request. nginx takes 1 MiB by default.
  private static let listLimits = (count: 1000, byteCount: 1_000_000)

  private static let droppedIDs: ClientError = .invalidOptions(
    "a leg has an id, but its group has none; call with(id:) on the group. Nothing was sent.")

  /// Applies an operation once, and returns its outcome with its entries. Concurrent calls may
  /// share a request; see ``Options/batching``.
  @discardableResult
  public func send(_ operation: LedgerOperation) async throws(ClientError) -> LedgerEvent {
    guard !operation.dropsIDs else { throw Self.droppedIDs }
    let line = OperationLine(operation.body)
    let deadline: ContinuousClock.Instant = .now + timeout
    var attempts = OutcomeClassifier()
    var isCounted: Bool = false
    if let batches, SharedBatch.mayHave(line), !Task.isCancelled {
      if let (batch, place) = batches.enter(line, deadline: deadline, with: self) {
        switch await batch.dismissal(at: place) {
        case .decided(let outcome): return try outcome.get()
        case .alone(let earlier): attempts = earlier
        }
      } else {
        isCounted = true
      }
    }
    defer { if isCounted { batches?.finish(with: self) } }
    let sent = await send(
      [line], BatchOptions(hasEntries: true), after: [attempts], until: deadline
    ) {
      item, _ in try? LedgerEvent(reading: item.document)
    }
    return try sent.deliveries[0].result.flatMap(\.outcome).get()
  }

  /// Applies independent operations, and returns the outcome of each. They are applied in order,
  /// unless a failure makes it send some of them again: use a group for those that need each other.
  /// The time limit holds for each request, of up to a thousand.
  public func send(_ operations: [LedgerOperation]) async -> [Result<LedgerEvent, ClientError>] {
    await send(operations, entries: true)
  }

  /// Applies independent operations. Without `entries` it is faster, and each event has only its
  /// id, type, code, sequence and `isDuplicate`.
  public func send(
    _ operations: [LedgerOperation], entries: Bool
  ) async -> [Result<LedgerEvent, ClientError>] {
    guard !operations.contains(where: \.dropsIDs) else {
      return operations.map { _ in .failure(Self.droppedIDs) }
    }
    var results: [Outcome] = []
    while results.count < operations.count {
      var list: [OperationLine] = []
      var byteCount: Int = 0
      for operation in operations[results.count...].prefix(Self.listLimits.count) {
        let line = OperationLine(operation.body)
        byteCount += line.json.count + 1
        guard list.isEmpty || byteCount <= Self.listLimits.byteCount else { break }
        list.append(line)
      }
      let (deliveries, failure) = await send(list, BatchOptions(hasEntries: entries)) {
        item, line in
        try? entries
          ? LedgerEvent(reading: item.document) : LedgerEvent(brief: item.document, type: line.type)
      }
      results += deliveries.map { $0.result.flatMap(\.outcome) }
      // The remaining batches would fail in the same way, each after its own timeout.
      if let failure { results += operations[results.count...].map { _ in .failure(failure) } }
    }
    return results
  }

  /// Returns what ``send(_:)->LedgerEvent`` would do now. Nothing is logged, and a rejection is no
  /// error.
  public func dryRun(_ operation: LedgerOperation) async throws(ClientError) -> LedgerTrial {
    try await dryRun([operation])[0].get()
  }

  /// Returns what several operations would do if they were applied in order. They must fit into one
  /// request.
  public func dryRun(
    _ operations: [LedgerOperation]
  ) async throws(ClientError) -> [Result<LedgerTrial, ClientError>] {
    guard !operations.isEmpty else { return [] }
    let list = operations.map { OperationLine($0.body) }
    var trials: [Result<LedgerTrial, ClientError>] = []
    try await retry {
      OperationLine.request(list, BatchOptions(isDry: true, hasEntries: true))
    } judge: { outcome throws(ClientError) in
      let items = OperationLine.items(outcome, about: list) { item, _ in
        try? LedgerTrial(reading: item.document)
      }
      guard let items else { return try Self.cause(outcome) }
      trials = items.map(\.result)
      for case .failure(.refused(500..., let code, let message)) in trials {
        return "\(message) (\(code))"
      }
      return nil
    }
    return trials
  }

  /// Sends operations that are already encoded, in one request unless that is too large. Returns
  /// what became of each, and any failure that later batches would meet too. `first` is the
  /// position of the node that is tried first.
  package func deliver(
    _ list: [OperationLine], _ options: BatchOptions, startingAt first: Int = 0
  ) async -> (deliveries: [Delivery<BatchItem>], failure: ClientError?) {
    guard !list.isEmpty else { return ([], nil) }
    return await send(list, options, startingAt: first) { item, _ in
      !options.hasEntries || (try? LedgerTrial(reading: item.document)) != nil ? item : nil
    }
  }

  /// The same with results that `read` makes. `earlier` has each operation's previous attempts.
  private func send<Value>(
    _ list: [OperationLine], _ options: BatchOptions, startingAt first: Int = 0,
    after earlier: [OutcomeClassifier]? = nil, until deadline: ContinuousClock.Instant? = nil,
    _ read: (BatchItem, OperationLine) -> Value?
  ) async -> (deliveries: [Delivery<Value>], failure: ClientError?) {
    var results = [Delivery<Value>?](repeating: nil, count: list.count)
    var open = Array(list.indices)
    var tries: [OutcomeClassifier] = earlier ?? list.map { _ in OutcomeClassifier() }
    do throws(ClientError) {
      try await retry(startingAt: first, deadline: deadline) {
        OperationLine.request(open.map { list[$0] }, options)
      } judge: { outcome throws(ClientError) in
        guard let items = OperationLine.items(outcome, about: open.map { list[$0] }, read) else {
          let verdicts = open.map { tries[$0].note(outcome) }
          if case .success(let answer) = outcome, verdicts[0] != .retry {
            throw ClientError(answer)
          }
          return outcome.failureReason
        }
        var cause: String?
        for (place, (item, result)) in zip(open, items) {
          if let decided = tries[place].outcome(result, of: list[place].id) {
            results[place] = Delivery(result: decided, item: item, attempts: tries[place])
          } else if case .failure(let error) = result {
            cause = error.description
          }
        }
        open.removeAll { results[$0] != nil }
        return cause
      }
      return (results.compactMap(\.self), nil)
    } catch {
      var failure: ClientError? = error
      // Split the batch, because one operation may make its JSON invalid, and a node or proxy may
      // accept a smaller one.
      if case .refused(let status, _, _) = error, [400, 413].contains(status) { failure = nil }
      let half = open.count / 2
      for part in [open[..<half], open[half...]] where half > 0 && failure == nil {
        let sent = await send(
          part.map { list[$0] }, options, startingAt: first, after: part.map { tries[$0] }, read)
        for (place, delivery) in zip(part, sent.deliveries) { results[place] = delivery }
        failure = sent.failure
      }
      let last = failure ?? error
      let cause = if case .unavailable(let cause) = last { cause } else { last.description }
      let all: [Delivery<Value>] = list.indices.map { place in
        let error: ClientError =
          tries[place].isInDoubt ? .inDoubt(transactionID: list[place].id, cause: cause) : last
        return results[place]
          ?? Delivery(result: .failure(error), item: nil, attempts: tries[place])
      }
      return (all, failure)
    }
  }
}
