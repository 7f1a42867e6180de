import Bytes
import DequeModule
import HybridTime
import Raft
import SegmentLog

/// Builds a leader's batches. Collects records until the pipeline has room for another batch, and
/// then builds the batch that follows the last one of the log.
struct BatchSequencer {
  /// The sequence of the next event after the log's last one.
  private(set) var nextSequence: EventSequence
  /// Batches of single payments and small groups that wait to be proposed, oldest first. None is
  /// empty.
  private var small: Deque<OpenBatch> = []
  /// The same for groups of more than ``bulkByteCountMin`` bytes.
  private var bulk: Deque<OpenBatch> = []
  /// The last batch in the log that was a bulk one; zero if there is none since this node leads.
  var bulkIndex = LogIndex.zero
  /// Whether the last batch that was taken for a proposal was a bulk one.
  private var wasBulk = false
  /// LZ4 compression level of new batches (0 = fast).
  private(set) var compressionLevel: Int
  /// The batch that the batch stage builds; nil if there is none. No other waiting batch is
  /// proposed before it.
  private(set) var building: BuildingBatch?
  private var buildCount: UInt64 = 0
  private var builder: BuilderBox
  private var stageBuilder: BuilderBox
  private let eventsMax: Int
  private let byteCountMax: Int
  private let waitingMax: Int
  private let bulkByteCountMin: Int

  /// The fields of a batch's header that do not follow from its records.
  struct Place {
    var index: LogIndex
    var term: Term
    var commit: LogIndex
    var stamp: Stamp
    var closed: HybridTimestamp
    var previousHash: Digest256
    var startsSegment: Bool
    var changesMembers = false
  }

  /// A batch in the batch stage.
  struct BuildingBatch {
    let number: UInt64
    let open: OpenBatch
    /// The hybrid time that it closes.
    let closed: HybridTimestamp
  }

  /// A sequencer for a log whose next event is `nextSequence`.
  init(_ configuration: ReplicaConfiguration, nextSequence: EventSequence) {
    self.nextSequence = nextSequence
    compressionLevel = configuration.compressionLevel
    builder = BuilderBox(compressionLevel: configuration.compressionLevel)
    stageBuilder = BuilderBox(compressionLevel: configuration.compressionLevel)
    eventsMax = configuration.batchEventsMax
    byteCountMax = configuration.batchByteCountMax
    waitingMax = configuration.openBatchesMax
    bulkByteCountMin = configuration.inlineByteCountMax
  }

  /// The batches that wait to be proposed, also the one that is being built.
  var waiting: [OpenBatch] { (building.map { [$0.open] } ?? []) + Array(bulk) + Array(small) }

  /// Whether all records are in the log.
  var isEmpty: Bool { small.isEmpty && bulk.isEmpty && building == nil }

  /// Whether all that waits is one batch whose header would be a notable part of it.
  var hasShortBatch: Bool { bulk.isEmpty && small.count == 1 && small[0].records.count < 16 << 10 }

  /// Whether events from other nodes can be accepted.
  var hasRoom: Bool { small.count + bulk.count < waitingMax }

  /// Whether records that arrived together are a bulk group.
  func isBulk(byteCount: Int) -> Bool { byteCount > bulkByteCountMin }

  /// Adds records to the newest waiting batch of their kind, or to a new one if they do not fit
  /// into it.
  ///
  /// `isBulk`: they came in bulk. Precondition: they fit into an empty batch.
  mutating func append(
    _ records: ArraySlice<UInt8>, count: Int, times: EventTimes, isBulk: Bool
  ) {
    if isBulk {
      if isFull(bulk.last, for: count, records.count) { bulk.append(OpenBatch(isBulk: true)) }
      bulk[bulk.count - 1].append(records, count: count, times: times)
    } else {
      if isFull(small.last, for: count, records.count) { small.append(OpenBatch()) }
      small[small.count - 1].append(records, count: count, times: times)
    }
  }

  private func isFull(_ batch: OpenBatch?, for count: Int, _ byteCount: Int) -> Bool {
    guard let batch else { return true }
    return batch.count + count > eventsMax || batch.records.count + byteCount > byteCountMax
  }

  /// Whether records that arrived together fit into an empty batch.
  func fits(count: Int, byteCount: Int) -> Bool {
    count <= eventsMax && byteCount <= byteCountMax
  }

  /// The least hybrid time of the records that are not in the log yet; nil if there are none.
  var hybridMin: HybridTimestamp? {
    var least = building?.open.times?.hybridMin
    for batches in [small, bulk] {
      for batch in batches {
        guard let time = batch.times?.hybridMin else { continue }
        least = least.map { min($0, time) } ?? time
      }
    }
    return least
  }

  /// Removes and returns the waiting batch that is proposed next; nil if there is none. Both kinds
  /// take turns. `mayBeBulk`: whether a bulk batch may be proposed now.
  mutating func next(mayBeBulk: Bool) -> OpenBatch? {
    let isBulkNext = mayBeBulk && !bulk.isEmpty && (!wasBulk || small.isEmpty)
    guard let batch = isBulkNext ? bulk.popFirst() : small.popFirst() else { return nil }
    wasBulk = batch.isBulk
    return batch
  }

  /// Removes all waiting batches, because another node is the leader now.
  mutating func dropWaiting() {
    small.removeAll()
    bulk.removeAll()
    bulkIndex = .zero
    dropBuilding()
  }

  private mutating func dropBuilding() {
    guard building != nil else { return }
    building = nil
    // The batch stage may still use the old one.
    stageBuilder = BuilderBox(compressionLevel: compressionLevel)
  }

  /// Continues after `last`, the new last batch of the log; nil if the log is empty.
  mutating func follow(_ last: BatchHeader?) {
    nextSequence = last?.sequenceAfter ?? EventSequence(1)
  }

  /// Changes the compression level of new batches.
  mutating func setCompressionLevel(_ level: Int) {
    guard level != compressionLevel else { return }
    compressionLevel = level
    builder = BuilderBox(compressionLevel: level)
    stageBuilder = BuilderBox(compressionLevel: level)
  }

  /// Builds the batch that follows the log's last one.
  mutating func build(_ open: OpenBatch, at position: Place) throws(BatchError) -> Batch {
    try builder.builder.build(fields(open, position), records: open.records)
  }

  /// Lets the batch stage build the batch that follows the log's last one.
  /// Precondition: it builds none.
  mutating func work(_ open: OpenBatch, at position: Place) -> BatchWork {
    precondition(building == nil)
    buildCount += 1
    building = BuildingBatch(number: buildCount, open: open, closed: position.closed)
    return BatchWork(
      number: buildCount, fields(open, position), records: open.records, stageBuilder)
  }

  /// Ends the work of the batch stage. Returns its records; nil if they were dropped meanwhile.
  mutating func end(_ work: BatchWork) -> OpenBatch? {
    guard let building, building.number == work.number else { return nil }
    self.building = nil
    return building.open
  }

  /// Puts a batch before all waiting ones, to be built again.
  mutating func putBack(_ open: OpenBatch) {
    if open.isBulk { bulk.insert(open, at: 0) } else { small.insert(open, at: 0) }
  }

  private func fields(_ open: OpenBatch, _ position: Place) -> BatchFields {
    let times = open.times ?? EventTimes(position.stamp)
    return BatchFields(
      startsSegment: position.startsSegment, changesMembers: position.changesMembers,
      index: position.index, term: position.term, firstSequence: nextSequence, count: open.count,
      commit: position.commit, stamp: position.stamp, correctedMin: times.correctedMin,
      correctedMax: times.correctedMax, hybridMax: times.hybridMax, closed: position.closed,
      previousHash: position.previousHash)
  }
}
