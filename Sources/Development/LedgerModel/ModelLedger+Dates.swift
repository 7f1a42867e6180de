package import LedgerRecords
import Bytes
import HybridTime

/// The model's rules for dates and closings.
extension ModelLedger {
  func isClosed(_ day: Day) -> Bool { closings.contains { day <= $0.closing.through } }

  mutating func close(_ closing: ClosePeriod) -> Fault? {
    if isClosed(closing.through) { return (.periodClosed, .through) }
    if closing.zone.name != zone.name { return (.zoneDiffers, nil) }
    guard let clock, closing.zone.day(at: clock.earliestNanoseconds) > closing.through else {
      return (.periodNotOver, nil)
    }
    if let seen = closing.unchangedSince?.rawValue {
      // The ledger may also reject a few closings that this exact rule applies.
      let isChanged: Bool = events.dropFirst(Int(clamping: seen)).contains {
        $0.lines.contains(where: \.type.movesMoney)
          && $0.operation?.valueDate ?? closing.zone.day(at: $0.time) <= closing.through
      }
      if isChanged || seen < zoneSequence || seen >= sequence { return (.periodChanged, nil) }
    }
    closings.append((sequence, closing))
    zone = closing.zone
    return nil
  }

  /// Returns the date of an operation. It is the date assigned by the first closing that covers the
  /// operation, or else an open day.
  package func date(of sequence: UInt64) -> Day {
    let event = events[Int(sequence) - 1]
    if let date = event.operation?.valueDate { return date }
    var firstOpen = Day.first
    for (closedAt, closing) in closings {
      let day = max(closing.zone.day(at: event.time), firstOpen)
      if closedAt > sequence, day <= closing.through { return day }
      firstOpen = closing.through + 1
    }
    return max(zone.day(at: event.time), firstOpen)
  }
}
