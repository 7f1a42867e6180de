package import Bytes
package import Ledger
import Synchronization

/// Finds the events that have some terms (Ledger's decision 0007).
///
/// The newest events are in an ``OpenRun``, and all earlier ones in files of sorted runs, which are
/// merged in the background. Any thread may search. The owner makes one of the other calls at a
/// time.
package final class TermIndex: Sendable {
  private struct State {
    /// The runs from the first event on, without a gap. The open run follows them.
    var runs: [SealedRun] = []
    var open = OpenRun(after: .start)
    /// The runs behind a gap. Each is taken over when the events before it have been added again.
    var waiting: [SealedRun] = []
    /// For each merge in progress, its last event.
    var mergeEnds: [EventSequence] = []

    var hasClosedGap: Bool { waiting.first?.identity.start.sequence == open.end.sequence }

    mutating func append(_ run: SealedRun) {
      runs.append(run)
      open = OpenRun(after: run.identity.end)
    }

    mutating func takeWaitingRuns() { while hasClosedGap { append(waiting.removeFirst()) } }
  }

  /// Whether a run was missing or could not be used when the index was opened.
  package let hasDroppedRuns: Bool
  private let storage: any DerivedFileStorage
  private let settings: UInt64
  private let state: Mutex<State>
  private let isClosed = Atomic(false)

  /// Opens the runs that were made with these settings from this history, and removes all others.
  /// `mark` returns the log's mark at an event, or nil if the log is shorter.
  package init(
    in storage: any DerivedFileStorage, settings: UInt64,
    mark: (EventSequence) throws -> UInt64?
  ) throws {
    // A merged run comes before the runs that it replaces, which a crash may have left.
    let all: [ClosedRange<EventSequence>] = storage.ranges().sorted {
      ($0.lowerBound, $1.upperBound) < ($1.lowerBound, $0.upperBound)
    }
    var runs: [SealedRun] = []
    for events in all where events.lowerBound > runs.last?.identity.end.sequence ?? .zero {
      if let run = try? SealedRun(events, settings: settings, in: storage) { runs.append(run) }
    }
    // A run that a valid one continues needs no look at the log, whose segments may be archived.
    var initial = State()
    for run in runs.reversed() {
      let end: IndexPosition = run.identity.end
      if try initial.waiting.first?.identity.start == end || mark(end.sequence) == end.mark {
        initial.waiting.insert(run, at: 0)
      }
    }
    let kept = Set(initial.waiting.map(\.identity.events))
    for events in all where !kept.contains(events) { storage.remove(events) }
    initial.takeWaitingRuns()
    hasDroppedRuns = all.contains { [end = initial.open.end.sequence] in $0.upperBound > end }
    self.storage = storage
    self.settings = settings
    state = Mutex(initial)
  }

  /// All events up to this one can be searched.
  package var end: EventSequence { state.withLock { $0.open.end.sequence } }

  /// The size of the files.
  package var byteCount: Int {
    state.withLock { ($0.runs + $0.waiting).reduce(0) { $0 + Int($1.byteCount) } }
  }

  /// Whether a run is corrupted or was removed. The index must then be closed and opened again.
  package var isDamaged: Bool { state.withLock { $0.runs.contains(where: \.isLost) } }

  /// Returns the next event after `sequence` at which a run ends or a gap closes. One call of
  /// ``add(_:through:)`` must not pass it.
  package func limit(after sequence: EventSequence) -> EventSequence {
    let count: UInt64 = OpenRun.eventCountMax
    let bounds: [EventSequence] = state.withLock {
      $0.waiting.flatMap { [$0.identity.start.sequence, $0.identity.end.sequence] }
    }
    return bounds.filter { $0 > sequence }
      .reduce(EventSequence((sequence.rawValue / count + 1) * count), min)
  }

  /// Adds the terms of the events after ``end`` and up to `position`. Precondition: no seal is due.
  package func add(_ terms: TermRows, through position: IndexPosition) {
    precondition(!isSealDue && position.sequence <= limit(after: end), "the open run has room")
    state.withLock { $0.open.add(terms, through: position) }
  }

  /// Whether ``seal()`` must be called before more events are added.
  package var isSealDue: Bool { state.withLock { $0.open.isFull || $0.hasClosedGap } }

  /// The free space that ``seal()`` needs.
  package var sealByteCountMax: Int { state.withLock { $0.open.byteCountMax } }

  /// Writes the open run to a file, if it has events. Searches continue meanwhile.
  package func seal() throws {
    let open: OpenRun = state.withLock { $0.open }
    guard !open.isEmpty else { return }
    let identity = RunIdentity(settings: settings, start: open.start, end: open.end)
    let run: SealedRun = try RunWriter.write(identity, in: storage) { try open.write(to: &$0) }
    state.withLock {
      $0.append(run)
      $0.takeWaitingRuns()
    }
    mergeIfDue()
  }

  /// Ends the merges, and removes the damaged runs. Only searches may follow.
  package func close() {
    isClosed.store(true, ordering: .relaxed)
    // Listing the files waits until the merges have ended.
    _ = storage.ranges()
    for run in state.withLock({ $0.runs }) where run.isLost { storage.remove(run.identity.events) }
  }

  /// Returns the events of a term in a range that contains `key.event`.
  func postings(around key: ChunkKey) throws(DerivedFileProblem) -> Postings {
    var newest: Postings?
    let run: SealedRun? = state.withLock { state in
      let run = state.runs.first { key.event <= $0.identity.end.sequence.rawValue }
      if run == nil { newest = state.open.postings(around: key) }
      return run
    }
    guard let found = try run?.postings(around: key) ?? newest else { throw .damaged }
    return found
  }

  /// Starts a merge if there are too many runs. While a long merge is in progress, the runs after
  /// it are merged among themselves, so that their number stays small.
  private func mergeIfDue() {
    let free: UInt64? = storage.freeByteCount
    let inputs: [SealedRun] = state.withLock { state in
      let busy: EventSequence = state.mergeEnds.max() ?? .zero
      let start: Int = state.runs.count { $0.identity.end.sequence <= busy }
      guard state.runs.count - start > MergePolicy.fileCountMax,
        let places = MergePolicy.filesToMerge(
          in: start..<state.runs.count, sizes: state.runs.map { ($0.pageCount, $0.byteCount) },
          freeByteCount: free)
      else { return [] }
      state.mergeEnds.append(state.runs[places.upperBound - 1].identity.end.sequence)
      return Array(state.runs[places])
    }
    if !inputs.isEmpty { storage.beside { self.merge(inputs) } }
  }

  private func merge(_ inputs: [SealedRun]) {
    let end: EventSequence = inputs[inputs.count - 1].identity.end.sequence
    defer { state.withLock { $0.mergeEnds.removeAll { $0 == end } } }
    do {
      let merged: SealedRun = try SealedRun.merging(inputs, in: storage) {
        isClosed.load(ordering: .relaxed)
      }
      state.withLock { state in
        let start: Int = state.runs.prefix { $0 !== inputs[0] }.count
        state.runs.replaceSubrange(start..<start + inputs.count, with: [merged])
      }
      for run in inputs { storage.remove(run.identity.events) }
    } catch let problem as DerivedFileProblem where problem != .damaged {
      storage.failed(problem)
    } catch {
      // The merge was cancelled, or ``isDamaged`` reports its input.
    }
  }
}
