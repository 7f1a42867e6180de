import ClockSync
import HybridTime
import PlainText

/// The member `clock` of `GET /status`: the reading, the discipline behind it, and for each source
/// whether it counts and why.
struct ClockAnswer: JSONObject {
  private let status: NodeStatus

  init(_ status: NodeStatus) { self.status = status }

  var json: JSONMembers {
    let (clock, snapshot) = (status.clock, status.clockSnapshot)
    let reading: JSONMembers = [
      "status": clock.status.name, "reference": clock.reference.name,
      "correction": ExactNumber(secondsOf: clock.correctionNanoseconds, decimals: 9),
      "bound": ExactNumber(secondsOf: clock.boundNanoseconds, decimals: 9),
      "drift_ppb": snapshot?.driftPartsPerBillion ?? 0, "epoch": clock.epoch,
      "raw": String(clock.rawNanoseconds), "corrected": String(clock.correctedNanoseconds),
    ]
    let sources = (snapshot?.sources ?? []).map { members(of: $0) }
    return reading + (snapshot.map(discipline) ?? [:]) + ["sources": sources]
  }

  private func discipline(_ snapshot: ClockSnapshot) -> JSONMembers {
    [
      "rate_ppb": snapshot.ratePartsPerBillion,
      "bound_growth_ppb": snapshot.boundGrowthPartsPerBillion,
      "residual": ExactNumber(secondsOf: snapshot.residualNanoseconds, decimals: 9),
      "void_after": ExactNumber(secondsOf: snapshot.voidAfterNanoseconds, decimals: 3),
      "direct": snapshot.isDirect, "steps": snapshot.stepCount,
      "last_step": ExactNumber(secondsOf: snapshot.lastStepNanoseconds, decimals: 9),
      "pauses": snapshot.pauseCount,
    ]
  }

  private func members(of source: ClockSourceSnapshot) -> JSONMembers {
    let isHeard = source.offsetNanoseconds != nil
    func measured(_ nanoseconds: Int64) -> ExactNumber? {
      isHeard ? ExactNumber(secondsOf: nanoseconds, decimals: 9) : nil
    }
    let age = source.lastHeardMonotonicNanoseconds.map { status.monotonicNanoseconds - $0 }
    let found: JSONMembers = [
      "name": source.name, "kind": source.source.kindName,
      "selected": source.verdict == .selected, "verdict": source.verdict.name,
      "reason": source.verdict.reason,
      "offset": ExactNumber(secondsOf: source.offsetNanoseconds, decimals: 9),
      "bound": measured(source.errorNanoseconds), "delay": measured(source.delayNanoseconds),
      "jitter": measured(source.jitterNanoseconds), "rate_ppb": source.ratePartsPerBillion,
    ]
    let history: JSONMembers = [
      "age": ExactNumber(secondsOf: age, decimals: 3),
      "poll": ExactNumber(secondsOf: source.pollIntervalNanoseconds, decimals: 3),
      "reach": source.reach, "samples": source.sampleCount, "used": source.usedCount,
      "failures": source.failureCount, "contradictions": source.contradictionCount,
      "spikes": source.spikeCount, "last_failure": source.lastFailure?.sentence,
    ]
    return found + history
  }
}

extension ClockSource {
  /// Name of the source's kind in answers.
  fileprivate var kindName: String {
    switch self {
    case .host: "host"
    case .peer: "node"
    case .server: "time_server"
    case .kernel: "kernel"
    }
  }
}
