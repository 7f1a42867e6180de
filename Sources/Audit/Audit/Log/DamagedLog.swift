import Bytes
import SegmentLog

/// The first damaged batch of one given log, and the log that it was read from instead.
struct DamagedLog: Hashable, Sendable {
  /// The damaged log's directory, as given.
  let label: String
  /// The first damaged batch. The log is intact up to the batch before it.
  let index: LogIndex
  /// File, offset and reason.
  let place: String
  /// The directory that has this batch; nil if no given log has it.
  let donor: String?

  /// The damage and what was read instead, for a report.
  var sentence: String {
    "\(label): corrupted at batch \(index.rawValue) (\(place)), "
      + (donor.map { "read from \($0)." } ?? "which no other given directory has.")
  }
}

extension AgreedLog {
  /// The damaged logs, in the order of the directories. Batches whose records are damaged are known
  /// only after they have been read.
  var damagedLogs: [DamagedLog] {
    surveys.compactMap { survey in
      let read = damagedInRecords[survey.source.label]
      guard let fault = survey.fault, !isIgnored(fault, of: survey) else { return read }
      if let read, read.index < fault.index { return read }
      return DamagedLog(
        label: survey.source.label, index: fault.index,
        place: "\(fault.path) at offset \(fault.offset): \(fault.reason)",
        donor: base.place(fault.index).flatMap { owner(of: $0) })
    }
  }

  /// The given directory whose log has a batch of the base.
  func owner(of place: BatchPlace) -> String? {
    let directory = base.directory(of: place)
    return surveys.first { $0.source.log == directory }?.source.label
  }
}
