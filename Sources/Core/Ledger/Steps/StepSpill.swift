import Bytes
import Synchronization

/// A temporary file for the older facts of a report's ``StepTable``. A node reads those from its
/// results instead, which a report does not have or does not trust.
final class StepSpill: Sendable {
  /// Where the facts of a chunk are in the file, counted in facts.
  struct Slot: Sendable {
    let start: Int
    let capacity: Int
    var count: Int
  }

  private struct State {
    var file: (any DerivedFile)?
    var end: Int = 0
    /// The chunks that were read last, by their starts.
    var cached: [Int: [StepFacts]] = [:]
    var isUnwritable: Bool = false
    var isUnreadable: Bool = false
  }

  private static let cachedCountMax: Int = 64
  private static var stride: Int { MemoryLayout<StepFacts>.stride }

  /// The number of chunks that stay in memory.
  let residentCountMax: Int
  private let storage: any DerivedFileStorage
  private let state: Mutex<State> = Mutex(State())

  init(in storage: any DerivedFileStorage, residentCountMax: Int) {
    self.storage = storage
    self.residentCountMax = residentCountMax
  }

  /// Whether a read has failed, so that the ledger lacked facts.
  var isUnreadable: Bool { state.withLock { $0.isUnreadable } }

  /// Writes facts, in their earlier slot if they fit. Returns nil if they must stay in memory.
  func write(_ facts: [StepFacts], over earlier: Slot?) -> Slot? {
    state.withLock { state in
      guard !state.isUnwritable else { return nil }
      let capacity: Int = facts.count * (earlier == nil ? 1 : 2)
      var slot = Slot(start: state.end, capacity: capacity, count: 0)
      if let earlier, earlier.capacity >= facts.count {
        slot = earlier
      } else {
        state.end += capacity
      }
      slot.count = facts.count
      state.cached[slot.start] = nil
      do {
        let file: any DerivedFile = try state.file ?? storage.create(.zero ... .zero)
        state.file = file
        try facts.withUnsafeBytes { try file.write($0, at: UInt64(slot.start * Self.stride)) }
        return slot
      } catch {
        state.isUnwritable = true
        storage.failed(error as? DerivedFileProblem ?? .damaged)
        return nil
      }
    }
  }

  /// Returns the facts in a slot; none after a failure.
  func read(_ slot: Slot) -> [StepFacts] {
    state.withLock { state in
      if let known = state.cached[slot.start] { return known }
      let file: (any DerivedFile)? = state.file
      let facts: [StepFacts] = Array(unsafeUninitializedCapacity: slot.count) { buffer, count in
        let bytes = UnsafeMutableRawBufferPointer(
          start: buffer.baseAddress, count: slot.count * Self.stride)
        if (try? file?.read(at: UInt64(slot.start * Self.stride), into: bytes)) != nil {
          count = slot.count
        }
      }
      if facts.count < slot.count { state.isUnreadable = true }
      if state.cached.count >= Self.cachedCountMax { state.cached = [:] }
      state.cached[slot.start] = facts
      return facts
    }
  }
}

extension LedgerState {
  /// From now on, keeps the facts of about `stepCount` steps in memory, and older ones in a file.
  /// For reports. Precondition: the ledger is empty, and no image of it is made.
  package mutating func spillSteps(
    to storage: any DerivedFileStorage, beyond stepCount: Int = 1 << 20
  ) {
    precondition(lastSequence == .zero && !evictsSteps)
    steps.spill = StepSpill(in: storage, residentCountMax: stepCount / StepTable.fullCount)
  }
}
