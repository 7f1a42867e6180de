import LedgerRecords
import Audit
import Bytes
import HybridTime
import SegmentLog

/// One reading of a node's clocks, in a compact form.
struct ClockMoment: BitwiseCopyable, Sendable {
  var raw: Int64
  var correction: Int64
  var bound: Int64
  var epoch: UInt32
  var node: UInt16
  var status: UInt8
  var reference: UInt8

  init(_ reading: ClockReading, node: NodeID) {
    raw = reading.rawNanoseconds
    correction = reading.correctionNanoseconds
    bound = reading.boundNanoseconds
    epoch = reading.epoch
    self.node = node.rawValue
    status = reading.status.rawValue
    reference = reading.reference.rawValue
  }

  init(_ stamp: Stamp) { self.init(stamp.reading, node: stamp.node) }

  var corrected: Int64 { raw &+ correction }
  var earliest: Int64 { saturated(corrected.subtractingReportingOverflow(bound), .min) }
  var latest: Int64 { saturated(corrected.addingReportingOverflow(bound), .max) }

  /// Whether the interval refers to a time that other nodes share.
  var isComparable: Bool {
    reference != ClockReference.local.rawValue
      && (status == ClockStatus.synchronized.rawValue
        || status == ClockStatus.holdover.rawValue)
  }

  /// Whether both intervals refer to the same time.
  func isComparable(with other: ClockMoment) -> Bool {
    isComparable && other.isComparable && reference == other.reference
  }
}

private func saturated(_ result: (partialValue: Int64, overflow: Bool), _ limit: Int64) -> Int64 {
  result.overflow ? limit : result.partialValue
}

/// Batches of a log that reached one stage (arrived, durable, committed or applied) at one moment
/// of a node's clock.
struct MarkedBatches: BitwiseCopyable, Sendable {
  var first: UInt64
  var last: UInt64
  var moment: ClockMoment
  /// Number of the run of the node's process.
  var process: Int
}

/// When the batches of the agreed log reached one stage at one node. Ascending by index, without
/// duplicates.
struct BatchMarks: Sendable {
  private(set) var runs: [MarkedBatches] = []
  private var cursor = 0

  /// Appends a run of batches. Batches that are already recorded keep their moment.
  mutating func append(_ first: UInt64, _ last: UInt64, _ moment: ClockMoment, process: Int) {
    guard last > runs.last?.last ?? 0 else { return }
    runs.append(
      MarkedBatches(
        first: max(first, (runs.last?.last ?? 0) + 1), last: last, moment: moment,
        process: process))
  }

  /// The moment of a batch; nil if the journal has none. Call with ascending indices.
  mutating func mark(of index: LogIndex) -> MarkedBatches? {
    while cursor < runs.count, runs[cursor].last < index.rawValue { cursor += 1 }
    guard cursor < runs.count, runs[cursor].first <= index.rawValue else { return nil }
    return runs[cursor]
  }
}

/// One answer of a clock source, with the node's clocks at its arrival.
struct JournalSample: Sendable {
  var measurement: ClockMeasurement
  var moment: ClockMoment
  var process: Int
}

/// A moment at which both the corrected time and the monotonic clock of a node are known.
struct ClockAnchor: BitwiseCopyable, Sendable {
  var monotonic: Int64
  var moment: ClockMoment
  var process: Int
}

/// One run of a node's process. Epochs ascend within a run, and also between runs unless the system
/// clock is set back.
struct Process: Sendable {
  /// The first reading in the journal from this run.
  private(set) var first: ClockMoment?
  /// Epochs that began with a disruption of the clock, ascending.
  var disruptions: [UInt32] = []

  mutating func begin(_ moment: ClockMoment) {
    if first == nil { first = moment }
  }
}

/// What one node's journal says about clocks and about the log.
struct NodeJournal: Sendable {
  /// The node that writes the journal.
  let node: NodeID
  /// When each batch arrived in the node's log. Only marks whose batch is in the agreed log count.
  private(set) var arrived = BatchMarks()
  /// When each batch was on the node's stable storage.
  private(set) var durable = BatchMarks()
  /// When the node knew that a majority had each batch.
  private(set) var committed = BatchMarks()
  /// When the node's ledger had applied each batch.
  private(set) var applied = BatchMarks()
  /// The answers of the clock sources, in the journal's order.
  private(set) var samples: [JournalSample] = []
  /// Readings of both clocks, one for each progress of the log and each answer of a source, in the
  /// journal's order.
  private(set) var anchors: [ClockAnchor] = []

  /// Runs of the node's process. An entry of the journal belongs to the run of the last start
  /// before it.
  private(set) var processes = [Process()]

  fileprivate init(node: NodeID) { self.node = node }

  /// When a batch arrived and when it was durable. Call with ascending indices.
  mutating func marks(of index: LogIndex) -> (arrived: MarkedBatches?, durable: MarkedBatches?) {
    (arrived.mark(of: index), durable.mark(of: index))
  }

  /// When the node knew that a batch was committed. Call with ascending indices.
  mutating func commitMoment(of index: LogIndex) -> ClockMoment? {
    committed.mark(of: index)?.moment
  }

  fileprivate mutating func take(_ measurement: ClockMeasurement) {
    let moment = ClockMoment(measurement.stamp)
    samples.append(
      JournalSample(measurement: measurement, moment: moment, process: process))
    take(measurement.monotonicNanoseconds, moment)
  }

  /// Minimum distance between two anchors of one epoch, nanoseconds. A closer one adds no
  /// information.
  private static let anchorSpacing: Int64 = 500_000

  /// Position of the latest run of the process.
  private var process: Int { processes.count - 1 }

  /// The memory of its entries, bytes.
  var byteCount: Int {
    let runCount = arrived.runs.count + durable.runs.count + committed.runs.count
    return (runCount + applied.runs.count) * MemoryLayout<MarkedBatches>.stride
      + anchors.count * MemoryLayout<ClockAnchor>.stride
      + samples.count * MemoryLayout<JournalSample>.stride
  }

  private mutating func take(_ monotonic: Int64, _ moment: ClockMoment) {
    processes[process].begin(moment)
    if let last = anchors.last, last.process == process, last.moment.epoch == moment.epoch,
      last.monotonic < monotonic, monotonic &- last.monotonic < Self.anchorSpacing
    {
      return
    }
    anchors.append(ClockAnchor(monotonic: monotonic, moment: moment, process: process))
  }

  fileprivate mutating func take(_ nodeEvent: NodeEvent) {
    let reading = nodeEvent.stamp.reading
    let isDisruption = nodeEvent.topic == .clock && reading.status == .disrupted
    if nodeEvent.topic == .started { processes.append(Process()) }
    processes[processes.count - 1].begin(ClockMoment(nodeEvent.stamp))
    if isDisruption { processes[processes.count - 1].disruptions.append(reading.epoch) }
  }

  /// `isAgreed`: whether the agreed log has a batch of this index and term.
  fileprivate mutating func take(
    _ progress: LogProgress, through last: LogIndex, _ isAgreed: (LogIndex, Term) -> Bool
  ) {
    func append(_ marks: inout BatchMarks, _ old: LogIndex, _ new: LogIndex, _ moment: ClockMoment)
    {
      // Ignore batches after the end of the agreed log.
      guard new > old, old < last else { return }
      marks.append(
        old.rawValue + 1, min(new, last).rawValue, moment, process: processes.count - 1)
    }
    var before = progress.start
    for mark in progress.marks {
      let moment = ClockMoment(mark.reading, node: progress.node)
      let now = mark.position
      take(mark.monotonicNanoseconds, moment)
      if isAgreed(now.arrived, now.arrivedTerm) {
        if now.arrived > before.arrived {
          append(&arrived, before.arrived, now.arrived, moment)
        } else if now.arrivedTerm != before.arrivedTerm {
          // Earlier batches were replaced in the same step, but the mark proves it only for this
          // one.
          append(&arrived, now.arrived.previous, now.arrived, moment)
        }
        append(&durable, before.durable, now.durable, moment)
      }
      // Committed batches are never replaced.
      append(&committed, before.committed, now.committed, moment)
      append(&applied, before.applied, now.applied, moment)
      before = now
    }
  }
}

extension AgreedLog {
  /// The journals beside the logs. Of several copies of one journal, the longest.
  func journalReaders() -> [JournalReader<Files>] {
    var readers: [JournalReader<Files>] = []
    for survey in surveys {
      guard let directory = survey.source.journal else { continue }
      let reader = JournalReader(directory, in: files)
      if let origin = reader.origin, let place = readers.firstIndex(where: { $0.origin == origin })
      {
        note(
          "\(directory): the same journal as \(readers[place].directory); the longer one is used.")
        if readers[place].lastIndex < reader.lastIndex { readers[place] = reader }
      } else {
        readers.append(reader)
      }
    }
    return readers
  }

  /// Reads the journals beside the logs, the longest one of each node. Problems are added to the
  /// notes. They share `byteCountMax` bytes of memory; their later entries are not read.
  func readJournals(during period: Range<Int64>? = nil, byteCountMax: Int = .max) -> [NodeJournal] {
    var found: [NodeID: NodeJournal] = [:]
    let readers = journalReaders()
    for reader in readers {
      let directory = reader.directory
      if let period { reader.limit(to: period) }
      let journal = read(reader, byteCountMax: byteCountMax / readers.count)
      for note in reader.notes { self.note(note) }
      if let damage = reader.damage { noteUnread(damage) }
      guard let journal else { continue }
      if let known = found[journal.node] {
        self.note(
          "\(directory): a second journal of node \(journal.node.rawValue); the longer one is "
            + "used.")
        guard known.anchors.count < journal.anchors.count else { continue }
      }
      found[journal.node] = journal
    }
    return found.values.sorted { $0.node < $1.node }
  }

  private func read(_ reader: JournalReader<Files>, byteCountMax: Int) -> NodeJournal? {
    var journal: NodeJournal?
    while journal?.byteCount ?? 0 <= byteCountMax,
      reader.nextBatch({ header, records throws(AuditError) in
        var cursor = RecordCursor(records)
        try decoding(header.index) { () throws(DecodeError) in
          while let record = try cursor.next(in: records) {
            guard let event = try JournalEvent(record, in: records) else { continue }
            if journal == nil { journal = NodeJournal(node: event.stamp.node) }
            guard journal?.node == event.stamp.node else { continue }
            switch event {
            case .clockMeasurement(let measurement): journal?.take(measurement)
            case .logProgress(let progress):
              journal?.take(progress, through: self.lastIndex) {
                self.base.place($0)?.term == $1
              }
            case .nodeEvent(let nodeEvent): journal?.take(nodeEvent)
            }
          }
        }
      })
    {}
    if !reader.isAtEnd {
      let end = journal?.anchors.last.map { " after \(TimeText.exact($0.moment.corrected))" } ?? ""
      noteUnread("\(reader.directory)\(end), for lack of memory (--memory)")
    }
    return journal
  }
}
