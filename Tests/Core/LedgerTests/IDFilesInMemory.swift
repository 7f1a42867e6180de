import Bytes
import Ledger
import Synchronization

/// Files of old transaction ids in memory. A copy has the same complete files.
final class IDFilesInMemory: DerivedFileStorage {
  final class File: DerivedFile {
    let bytes: Mutex<[UInt8]>
    let readCount = Atomic(0)
    let hasName = Atomic(true)

    var isLinked: Bool { hasName.load(ordering: .relaxed) }

    init(_ bytes: [UInt8] = []) { self.bytes = Mutex(bytes) }

    func size() throws(DerivedFileProblem) -> UInt64 { UInt64(bytes.withLock { $0.count }) }

    func read(
      at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
    ) throws(DerivedFileProblem) {
      readCount.add(1, ordering: .relaxed)
      let piece = bytes.withLock { Array($0.dropFirst(Int(offset)).prefix(buffer.count)) }
      guard piece.count == buffer.count else { throw .damaged }
      buffer.copyBytes(from: piece)
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(DerivedFileProblem) {
      self.bytes.withLock { all in
        all += repeatElement(0, count: max(0, Int(offset) - all.count))
        all.replaceSubrange(Int(offset)..<min(Int(offset) + bytes.count, all.count), with: bytes)
      }
    }

    func sync() throws(DerivedFileProblem) {}
  }

  private struct State {
    var complete: [ClosedRange<EventSequence>: File] = [:]
    var partial: [ClosedRange<EventSequence>: File] = [:]
    var saved = EventSequence.zero
    var failuresLeft = 0
    var failureCount = 0
    var openCount = 0
    var freeByteCount: UInt64?
  }

  private let state = Mutex(State())
  private let start: @Sendable (@escaping @Sendable () -> Void) -> Void

  /// `start` runs the work that writes a file; by default at once.
  init(start: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void = { $0() }) {
    self.start = start
  }

  func copy() -> IDFilesInMemory {
    let copy = IDFilesInMemory()
    let files = state.withLock { $0.complete.mapValues { $0.bytes.withLock { $0 } } }
    copy.state.withLock { $0.complete = files.mapValues { File($0) } }
    return copy
  }

  /// The next files cannot be created.
  func fail(_ count: Int) { state.withLock { $0.failuresLeft = count } }

  /// Reads of the present files so far.
  var readCount: Int {
    state.withLock { $0.complete.values.reduce(0) { $0 + $1.readCount.load(ordering: .relaxed) } }
  }

  var failureCount: Int { state.withLock { $0.failureCount } }

  var openCount: Int { state.withLock { $0.openCount } }

  /// Gives a file's name to a copy, and returns the file itself.
  func replace(_ range: ClosedRange<EventSequence>) -> File? {
    state.withLock { state in
      guard let old = state.complete[range] else { return nil }
      state.complete[range] = File(old.bytes.withLock { $0 })
      return old
    }
  }

  func change(_ range: ClosedRange<EventSequence>, _ body: (inout [UInt8]) -> Void) {
    state.withLock { $0.complete[range] }?.bytes.withLock { body(&$0) }
  }

  func ranges() -> [ClosedRange<EventSequence>] {
    state.withLock { $0.complete.keys.sorted { $0.lowerBound < $1.lowerBound } }
  }

  func open(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    guard let file = state.withLock({ $0.complete[range] }) else { throw .file("missing") }
    state.withLock { $0.openCount += 1 }
    return file
  }

  func create(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    let file = File()
    let fails = state.withLock { state in
      state.partial[range] = file
      state.failuresLeft -= 1
      return state.failuresLeft >= 0
    }
    if fails { throw .file("no room") }
    return file
  }

  func complete(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) {
    state.withLock { $0.complete[range] = $0.partial.removeValue(forKey: range) }
  }

  func remove(_ range: ClosedRange<EventSequence>) {
    state.withLock { $0.complete.removeValue(forKey: range) }?.hasName
      .store(false, ordering: .relaxed)
  }

  func beside(_ work: @escaping @Sendable () -> Void) { start(work) }

  var freeByteCount: UInt64? {
    get { state.withLock { $0.freeByteCount } }
    set { state.withLock { $0.freeByteCount = newValue } }
  }

  func failed(_ problem: DerivedFileProblem) { state.withLock { $0.failureCount += 1 } }

  var savedThrough: EventSequence { state.withLock { $0.saved } }

  func saved(through sequence: EventSequence) { state.withLock { $0.saved = sequence } }
}
