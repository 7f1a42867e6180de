import LedgerRecords
import Bytes
import ClockSync
import HybridTime

extension ClockSourceReport {
  /// A source's state for the log; `nil` if the source has no samples or is the host's own clock.
  init?(_ snapshot: ClockSourceSnapshot) {
    guard let offset = snapshot.offsetNanoseconds else { return nil }
    let verdict: ClockSourceVerdict
    switch snapshot.verdict {
    case .selected, .notCombined: verdict = .selected
    case .falseticker, .outlier: verdict = .falseticker
    case .stale, .unheard: verdict = .stale
    case .noMajority, .superseded, .noQuorum, .disputed, .refused, .settling: verdict = .unused
    }
    guard let (kind, id) = snapshot.source.logged else { return nil }
    self.init(
      kind: kind, id: id, offsetNanoseconds: offset,
      errorNanoseconds: snapshot.errorNanoseconds, delayNanoseconds: snapshot.delayNanoseconds,
      verdict: verdict)
  }
}

extension ClockSource {
  /// The source's kind and id in the log; `nil` for the host's own clock, which is not polled.
  fileprivate var logged: (kind: ClockSourceKind, id: UInt32)? {
    switch self {
    case .host: nil
    case .peer(let node): (.peer, UInt32(node.rawValue))
    case .server(let number): (.server, UInt32(number))
    case .kernel: (.kernel, 0)
    }
  }
}

extension ClockMeasurement {
  /// A sample for the journal, stamped with the node's reading at receipt. `rateMax`: the maximum
  /// rate difference, parts per billion.
  init?(
    _ sample: ClockSample, from source: ClockSource, _ reading: ClockReading, node: NodeID,
    rateMax: Int64
  ) {
    guard let (kind, id) = source.logged else { return nil }
    let error = sample.errorNanoseconds(
      atMonotonic: sample.monotonicNanoseconds, remoteError: sample.remoteErrorNanoseconds,
      rate: rateMax)
    self.init(
      stamp: Stamp(reading, of: node),
      monotonicNanoseconds: sample.monotonicNanoseconds, kind: kind, id: id,
      offsetNanoseconds: sample.rawOffsetNanoseconds,
      delayNanoseconds: sample.delayNanoseconds,
      errorNanoseconds: error - (sample.delayNanoseconds + 1) / 2, stratum: sample.stratum)
  }
}
