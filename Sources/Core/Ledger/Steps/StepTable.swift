import LedgerRecords
import Bytes

/// The facts of holds and captures, of the payments whose records do not state them, and of those
/// that were refunded. A node keeps only those of open holds, and those that changed recently.
struct StepTable: Sendable {
  /// The number of facts from which a chunk takes no further event. An insertion moves the facts of
  /// one chunk, and a change after ``image()`` copies them.
  static let fullCount = 1024

  /// All facts of some successive events. An image of the ledger shares it until it changes.
  private struct Chunk {
    /// A lower bound of the chunk's events, which is greater than all events of earlier chunks.
    var first: EventSequence
    /// The chunk's facts, sorted by id.
    var facts: [StepFacts] = []
    var openHoldCount = 0
    /// A lower bound of ``StepFacts/segment`` among the facts that are not open holds.
    var endedSegmentMin = UInt32.max
    /// An upper bound of ``StepFacts/segment`` among the chunk's facts.
    var segmentMax: UInt32 = 0
    /// Where the chunk was last written in the spill file. While ``facts`` is empty, they are only
    /// there.
    var slot: StepSpill.Slot?

    var isSpilled: Bool { slot != nil && facts.isEmpty }

    init(_ facts: some Sequence<StepFacts>, from first: EventSequence) {
      // A copy has no unused capacity.
      self.first = first
      self.facts = facts.map(\.self)
      for one in self.facts {
        segmentMax = max(segmentMax, one.segment)
        if one.isOpenHold {
          openHoldCount += 1
        } else {
          endedSegmentMin = min(endedSegmentMin, one.segment)
        }
      }
    }

    func facts(from id: StepID) -> ArraySlice<StepFacts> { facts[place(of: id)...] }

    /// Adds facts, or replaces and returns those with their id.
    @inline(__always)
    mutating func set(_ new: StepFacts) -> StepFacts? {
      segmentMax = max(segmentMax, new.segment)
      if new.isOpenHold {
        openHoldCount += 1
      } else {
        endedSegmentMin = min(endedSegmentMin, new.segment)
      }
      let place: Int = place(of: new.id)
      guard place < facts.count else {
        facts.append(new)
        return nil
      }
      guard facts[place].id == new.id else {
        facts.insert(new, at: place)
        return nil
      }
      if facts[place].isOpenHold { openHoldCount -= 1 }
      return exchange(&facts[place], with: new)
    }

    func place(of id: StepID) -> Int {
      guard !facts.isEmpty, id <= facts[facts.count - 1].id else { return facts.count }
      return facts.withUnsafeBufferPointer { facts in
        let last: StepID = facts[facts.count - 1].id
        let first: StepID = facts[0].id
        guard id > first else { return 0 }
        // The ids are spread about evenly, so a search that widens from an estimate reads little.
        let spacing: UInt64 = (last.rawValue - first.rawValue) / UInt64(facts.count - 1)
        var low: Int = min(Int((id.rawValue - first.rawValue) / spacing), facts.count - 1)
        var high: Int = low
        while facts[low].id > id { low = max(2 * low - high - 1, 0) }
        while facts[high].id < id { high = min(2 * high - low + 1, facts.count - 1) }
        return low + partition(high - low) { facts[low + $0].id < id }
      }
    }
  }

  /// The chunks, sorted by event. None is empty.
  private var chunks: [Chunk] = []
  /// The deadlines of the open holds, perhaps repeated, and some that have ended or were replaced.
  private var deadlines = DeadlineQueue()
  /// The holds whose timeouts wait for a timestamp that proves the time.
  private var unstarted: [StepID] = []
  /// A lower bound of the events that have an open hold.
  private var firstOpen = EventSequence.zero
  /// The number of facts.
  private(set) var count = 0
  private(set) var openHoldCount = 0
  /// All that ended up to this segment has been evicted.
  private var evictedSegment: UInt32 = 0
  /// The number of the steps with an ``EntryStep`` that moved money.
  var movementCount: UInt64 = 0
  /// What open holds have added to spending limits.
  var shares = ShareTable()

  /// The temporary file for the older chunks in an audit report, or nil on a node.
  var spill: StepSpill?
  /// With a ``spill``: an event of each chunk in memory, in the order of their arrival.
  private var resident: [EventSequence] = []

  /// Returns a chunk with its facts.
  private func loaded(_ chunk: Chunk) -> Chunk {
    guard chunk.isSpilled, let slot = chunk.slot, let spill else { return chunk }
    var whole: Chunk = chunk
    whole.facts = spill.read(slot)
    return whole
  }

  /// Moves the chunks to the ``spill`` that are too many for the memory.
  mutating func spillOldest() {
    guard let spill, resident.count > spill.residentCountMax else { return }
    for place in resident.dropLast(spill.residentCountMax).map({ chunkPlace($0) })
    where !chunks[place].isSpilled {
      guard let slot = spill.write(chunks[place].facts, over: chunks[place].slot) else { break }
      chunks[place].slot = slot
      chunks[place].facts = []
    }
    resident.removeFirst(resident.count - spill.residentCountMax)
  }

  /// Returns a read-only copy of the table. With a ``spill``, it is valid until the next batch.
  func image() -> StepTable {
    var image = StepTable()
    image.chunks = chunks
    image.count = count
    image.movementCount = movementCount
    image.spill = spill
    image.shares = shares
    return image
  }

  /// Returns the chunk for the facts of an event; 0 also if there is none.
  private func chunkPlace(_ sequence: EventSequence) -> Int {
    // New facts belong to the last chunk.
    if !isEmpty, chunks[chunks.count - 1].first <= sequence { return chunks.count - 1 }
    return max(partition(chunks.count) { chunks[$0].first <= sequence } - 1, 0)
  }

  /// Returns the first facts from `id` on, if they are in its chunk.
  private func first(from id: StepID) -> StepFacts? {
    let place = chunkPlace(id.sequence)
    guard place < chunks.count else { return nil }
    guard !chunks[place].isSpilled else { return loaded(chunks[place]).facts(from: id).first }
    let inner = chunks[place].place(of: id)
    return inner < chunks[place].facts.count ? chunks[place].facts[inner] : nil
  }

  subscript(id: StepID) -> StepFacts? { first(from: id).flatMap { $0.id == id ? $0 : nil } }

  /// Returns the accounts of a step, unless that needs the ``spill``.
  func parties(inMemoryOf id: StepID) -> Parties {
    guard !isEmpty, !chunks[chunkPlace(id.sequence)].isSpilled, let facts = self[id] else {
      return .none
    }
    return Parties(sender: facts.sender, receiver: facts.receiver)
  }

  /// Returns whether there are facts of an event, or of a member of it.
  func has(_ sequence: EventSequence) -> Bool {
    first(from: StepID(sequence, member: nil))?.id.sequence == sequence
  }

  /// Returns the facts of an event and of its members, in order.
  func all(of sequence: EventSequence) -> ArraySlice<StepFacts> {
    let id = StepID(sequence, member: nil)
    let place = chunkPlace(id.sequence)
    guard place < chunks.count else { return [] }
    return loaded(chunks[place]).facts(from: id).prefix { $0.id.sequence == sequence }
  }

  var isEmpty: Bool { chunks.isEmpty }

  /// All facts in the order of their ids, in parts.
  var parts: [[StepFacts]] { chunks.map { loaded($0).facts } }

  /// Returns the parts that have the facts which changed in a segment or later.
  func parts(changedFrom segment: UInt32) -> [[StepFacts]] {
    chunks.filter { $0.segmentMax >= segment }.map { chunk in
      chunk.isSpilled ? loaded(chunk).facts.filter { $0.segment >= segment } : chunk.facts
    }
  }

  /// Removes the facts that have not changed after a segment, except those of open holds. Stops
  /// after `chunkCountMax` chunks; the next call continues.
  mutating func evict(through segment: UInt32, chunkCountMax: Int) {
    guard segment > evictedSegment else { return }
    let places = chunks.indices.filter { chunks[$0].endedSegmentMin <= segment }.prefix(
      chunkCountMax)
    for place in places.reversed() {
      let kept = chunks[place].facts.filter { $0.isOpenHold || $0.segment > segment }
      count -= chunks[place].facts.count - kept.count
      chunks[place] = Chunk(kept, from: chunks[place].first)
      if kept.isEmpty { chunks.remove(at: place) }
    }
    if places.count < chunkCountMax { evictedSegment = segment }
  }

  /// Returns the chunk that takes the facts of an event. It is made or split if necessary.
  private mutating func makeRoom(for sequence: EventSequence) -> Int {
    if chunks.isEmpty { insert(Chunk([], from: sequence), at: 0) }
    let place = chunkPlace(sequence)
    if chunks[place].isSpilled {
      chunks[place] = loaded(chunks[place])
      resident.append(chunks[place].first)
    }
    if sequence < chunks[place].first { chunks[place].first = sequence }
    guard chunks[place].facts.count >= Self.fullCount,
      let last = chunks[place].facts.last?.id.sequence, last != sequence
    else { return place }
    if last < sequence, place == chunks.count - 1 {
      insert(Chunk([], from: sequence), at: place + 1)
      chunks[place + 1].facts.reserveCapacity(Self.fullCount)
      return place + 1
    }
    let full = chunks[place]
    let middle = full.facts[full.facts.count / 2].id.sequence
    let cut = full.place(of: StepID(middle, member: nil))
    chunks[place] = Chunk(full.facts[..<cut], from: full.first)
    chunks[place].slot = full.slot
    insert(Chunk(full.facts[cut...], from: middle), at: place + 1)
    return sequence < middle ? place : place + 1
  }

  private mutating func insert(_ chunk: Chunk, at place: Int) {
    chunks.insert(chunk, at: place)
    if spill != nil { resident.append(chunk.first) }
  }

  /// Adds facts, or replaces those with their id.
  mutating func set(_ facts: StepFacts) {
    let place = makeRoom(for: facts.id.sequence)
    let old: StepFacts? = chunks[place].set(facts)
    if old == nil { count += 1 }
    openHoldCount += (facts.isOpenHold ? 1 : 0) - (old?.isOpenHold == true ? 1 : 0)
    guard facts.isOpenHold else { return }
    if openHoldCount == 1 { firstOpen = facts.id.sequence }
    guard facts.timeoutSeconds > 0 else { return }
    if let deadline = facts.deadlineNanoseconds {
      if old?.deadlineNanoseconds != deadline { deadlines.insert(.init(deadline, facts.id)) }
    } else if old?.awaitsTime != true {
      unstarted.append(facts.id)
    }
  }

  /// The open holds after `id` among about `visitedCountMax` facts, until `visit` returns false.
  /// Returns the last id that it has passed, or nil if there are no further facts.
  func visitOpenHolds(
    after id: StepID, visitedCountMax: Int, _ visit: (StepFacts) -> Bool
  ) -> StepID? {
    var last = id
    var visitedCount = 0
    for chunk in chunks[chunkPlace(max(id.sequence, firstOpen))...]
    where chunk.openHoldCount > 0 {
      guard visitedCount < visitedCountMax else { return last }
      for facts in loaded(chunk).facts(from: id) where facts.id > id {
        if facts.isOpenHold, !visit(facts) { return last }
        (last, visitedCount) = (facts.id, visitedCount + 1)
      }
    }
    return nil
  }

  // MARK: Timeouts

  /// The open holds whose timeouts wait.
  var unstartedHolds: [StepID] { unstarted.filter { self[$0]?.isOpenHold == true } }

  /// Starts the timeouts that were waiting for a trusted timestamp. `latest` is the upper bound of
  /// the current time.
  mutating func startTimeouts(at latest: Int64) {
    guard !unstarted.isEmpty else { return }
    for id in unstarted {
      guard var facts = self[id], facts.isOpenHold else { continue }
      facts.startTimeout(at: latest)
      set(facts)
    }
    unstarted = []
  }

  /// All open holds, the oldest first.
  var openHolds: [StepFacts] {
    var holds: [StepFacts] = []
    _ = visitOpenHolds(after: StepID(rawValue: 0), visitedCountMax: .max) { hold in
      holds.append(hold)
      return true
    }
    return holds
  }

  /// Starts those timeouts again that have started after `now`, which a clock step has discredited.
  /// Unless `now` is proven, they wait for a time that is.
  mutating func restartTimeouts(after now: Int64, isProven: Bool) {
    for var hold in openHolds {
      let timeout: Int64 = Int64(hold.timeoutSeconds) * 1_000_000_000
      guard let deadline = hold.deadlineNanoseconds, deadline.minus(timeout) > now else { continue }
      hold.replaceTimeout(hold.timeoutSeconds, at: isProven ? now : nil)
      set(hold)
    }
  }

  /// The earliest deadline of an open hold, after ``tidy()``.
  var nextDeadline: Int64? { deadlines.first?.nanoseconds }

  private func isCurrent(_ deadline: DeadlineQueue.Deadline) -> Bool {
    self[deadline.hold].map { $0.isOpenHold && $0.deadlineNanoseconds == deadline.nanoseconds }
      ?? false
  }

  /// Forgets the deadlines that no longer apply: the earliest ones, and all if they are many.
  mutating func tidy() {
    if deadlines.count > 2 * openHoldCount + 1024 {
      deadlines = DeadlineQueue(Set(deadlines.all.filter(isCurrent)))
    }
    while let first = deadlines.first, !isCurrent(first) {
      deadlines.removeFirst()
    }
    if unstarted.count > 2 * openHoldCount + 1024 {
      unstarted = unstarted.filter { self[$0]?.isOpenHold == true }
    }
    guard openHoldCount > 0 else { return }
    let first = chunks[chunkPlace(firstOpen)...].first { $0.openHoldCount > 0 }
    firstOpen = first?.first ?? .zero
  }

  /// Up to `limit` open holds whose deadlines are at or before `time`, the earliest first.
  func due(by time: Int64, limit: Int) -> [StepID] {
    var due: [StepID] = []
    deadlines.visitInOrder { next in
      guard next.nanoseconds <= time, due.count < limit else { return false }
      if isCurrent(next), due.last != next.hold { due.append(next.hold) }
      return true
    }
    return due
  }
}
