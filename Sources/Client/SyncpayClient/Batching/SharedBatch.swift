import Synchronization

/// The calls of one shared request. They have begun within a few milliseconds, so one deadline
/// serves them all.
final class SharedBatch: Sendable {
  /// The most operations and bytes in a shared request.
  private static let countMax: Int = 100
  private static let byteCountMax: Int = 16_000
  /// A node treats the whole request differently if it has an operation of one of these types.
  private static let unsharedTypes: [String] = ["annotate", "close_period", "define_currency"]
  /// A node refuses all operations of a request if one needs a feature level that the log lacks.
  private static let notUpgraded: String = "cluster_not_upgraded"

  /// How a call leaves its batch.
  enum Dismissal: Sendable {
    case decided(LedgerClient.Outcome)
    /// The call must send its operation alone, after these attempts.
    case alone(OutcomeClassifier)
  }

  private struct Caller {
    let line: OperationLine
    var attempts = OutcomeClassifier()
    /// Whether it is in the attempt that is under way.
    var isUnderWay: Bool = false
    var dismissal: Dismissal?
    var waiter: CheckedContinuation<Dismissal, Never>?

    mutating func dismiss(_ dismissal: Dismissal) {
      guard self.dismissal == nil else { return }
      self.dismissal = dismissal
      waiter.take()?.resume(returning: dismissal)
    }

    /// Ends the call without an outcome from a node.
    mutating func end(cause: String) {
      let error: ClientError =
        attempts.isInDoubt || isUnderWay
        ? .inDoubt(transactionID: line.id, cause: cause) : .unavailable(cause: cause)
      dismiss(.decided(.failure(error)))
    }
  }

  private struct State {
    var callers: [Caller]
    var byteCount: Int
    var deadline: ContinuousClock.Instant
    var task: Task<Void, Never>?

    /// The places of the callers that are still in the batch.
    var present: [Int] { callers.indices.filter { callers[$0].dismissal == nil } }
  }

  /// No call joins it after this time.
  let due: ContinuousClock.Instant
  private let state: Mutex<State>

  static func mayHave(_ line: OperationLine) -> Bool {
    line.json.count + "[]".count <= byteCountMax && !unsharedTypes.contains(line.type)
  }

  init(_ first: OperationLine, deadline: ContinuousClock.Instant, due: ContinuousClock.Instant) {
    precondition(Self.mayHave(first))
    self.due = due
    let byteCount: Int = first.json.count + "[]".count
    state = Mutex(State(callers: [Caller(line: first)], byteCount: byteCount, deadline: deadline))
  }

  /// Returns the call's place, or nil if there is no room for it.
  func add(_ line: OperationLine, deadline: ContinuousClock.Instant) -> Int? {
    state.withLock { state in
      let byteCount: Int = state.byteCount + line.json.count + ",".count
      guard state.callers.count < Self.countMax, byteCount <= Self.byteCountMax, .now < due else {
        return nil
      }
      state.callers.append(Caller(line: line))
      state.byteCount = byteCount
      state.deadline = max(state.deadline, deadline)
      return state.callers.count - 1
    }
  }

  /// Waits until the call at this place leaves the batch, or until its task is cancelled.
  func dismissal(at place: Int) async -> Dismissal {
    await withTaskCancellationHandler {
      await withCheckedContinuation { waiter in
        state.withLock { state in
          if let dismissal = state.callers[place].dismissal {
            waiter.resume(returning: dismissal)
          } else {
            state.callers[place].waiter = waiter
          }
        }
      }
    } onCancel: {
      // HAZARD: the runtime holds this task's status lock here, and resuming a task takes that lock
      // while `state` is held. Taking `state` here could therefore deadlock.
      Task.detached { self.cancel(at: place) }
    }
  }

  private func cancel(at place: Int) {
    let unneeded: Task<Void, Never>? = state.withLock { state in
      state.callers[place].end(cause: "cancelled")
      return state.present.isEmpty ? state.task : nil
    }
    unneeded?.cancel()
  }

  /// Sends the operations in a task of their own, which sees no caller's task-local values.
  func start(with client: LedgerClient, then finish: @escaping @Sendable () -> Void) {
    state.withLock { state in
      let isNeeded: Bool = !state.present.isEmpty
      state.task = Task.detached {
        if isNeeded { await self.send(with: client) }
        finish()
      }
    }
  }

  private func send(with client: LedgerClient) async {
    var sent: [(place: Int, line: OperationLine)] = []
    var lateCause: String?
    do throws(ClientError) {
      try await client.retry(deadline: state.withLock { $0.deadline }) {
        sent = state.withLock { state in
          let places: [Int] = state.present
          for place in places { state.callers[place].isUnderWay = true }
          return places.map { ($0, state.callers[$0].line) }
        }
        return OperationLine.request(sent.map(\.line), BatchOptions(hasEntries: true))
      } judge: { reply in
        let items: [LedgerClient.Outcome]? = OperationLine.items(reply, about: sent.map(\.line)) {
          item, _ in try? LedgerEvent(reading: item.document)
        }?.map { $0.result.flatMap(\.outcome) }
        return state.withLock { Self.record(reply, items, at: sent.map(\.place), in: &$0) }
      }
    } catch {
      if case .unavailable(let cause) = error { lateCause = cause }
    }
    state.withLock { state in
      // One operation may have caused a refusal. Alone, each call meets only its own error.
      for place in state.present {
        if let lateCause { state.callers[place].end(cause: lateCause) }
        state.callers[place].dismiss(.alone(state.callers[place].attempts))
      }
    }
  }

  /// Notes what an attempt says about each of its operations. Returns the reason for another
  /// attempt, or nil if no caller is left for one.
  private static func record(
    _ reply: Result<Answer, NoAnswer>, _ items: [LedgerClient.Outcome]?, at places: [Int],
    in state: inout State
  ) -> String? {
    var cause: String?
    var mustPart: Bool = false
    if items == nil, case .success(let answer) = reply {
      // A gateway may refuse a whole request because of one operation in it.
      let isRefusal: Bool =
        answer.status / 100 == 4 && ![408, 421, 425, 429].contains(answer.status)
      mustPart = answer.isSuccess || isRefusal || answer.nodeErrorCode == notUpgraded
    }
    for (number, place) in places.enumerated() {
      state.callers[place].isUnderWay = false
      guard let item = items?[number] else {
        if state.callers[place].attempts.note(reply) != .retry { mustPart = true }
        continue
      }
      let id: String = state.callers[place].line.id
      if let outcome = state.callers[place].attempts.outcome(item, of: id) {
        state.callers[place].dismiss(.decided(outcome))
      } else if case .failure(let error) = item {
        cause = error.description
        if case .refused(_, notUpgraded, _) = error { mustPart = true }
      }
    }
    return mustPart || state.present.isEmpty ? nil : cause ?? reply.failureReason
  }
}
