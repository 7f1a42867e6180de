import HybridTime

/// What the clock does while most of its time servers are silent.
extension NodeClock {
  /// Why `agreement` is not followed now; nil if it is. This concerns servers that the silent ones
  /// could outvote and that the clock did not follow before: a false server may just be the first
  /// to respond, or the last.
  ///
  /// Known falsetickers are never followed so. Others are after a new burst of requests to the
  /// silent servers. A peer or the kernel is not doubted: it has compared its own servers.
  mutating func doubt(
    about agreement: ClockAgreement?, heardCount: Int, monotonic now: Int64
  ) -> ClockVerdict? {
    let silent = sources.indices.filter { index in
      guard sources[index].source.isServer, !sources[index].isSetAside else { return false }
      switch sources[index].verdict {
      case .unheard, .stale: return true
      default: return false
      }
    }
    guard let agreement, agreement.chosen.count * 2 <= heardCount + silent.count,
      agreement.chosen.allSatisfy(\.isServer),
      discipline.reference != .external || !agreement.chosen.contains(where: chosen.contains)
    else {
      minorityMonotonic = nil
      return nil
    }
    guard !outvoted.isSuperset(of: agreement.chosen) else {
      minorityMonotonic = nil
      return .noMajority(largest: agreement.chosen.count, of: heardCount + silent.count)
    }
    if minorityMonotonic == nil {
      for index in silent { sources[index].beginBurst(monotonic: now) }
    }
    let since = minorityMonotonic ?? now
    minorityMonotonic = since
    return now - since < minorityNanoseconds ? .settling : nil
  }

  /// Length of the wait for silent servers, nanoseconds.
  var minorityNanoseconds: Int64 {
    let polling = configuration.serverPolling
    return Int64(polling.burstCount + 1) * polling.burstIntervalNanoseconds
  }
}

extension ClockSource {
  fileprivate var isServer: Bool { if case .server = self { true } else { false } }
}
