package import LedgerRecords
package import Bytes
import HybridTime
package import PlainText
package import Ledger

/// Determines the booking date of each operation, from the log alone.
package struct BookCalendar: Hashable, Sendable {
  /// An applied `close_period`.
  package struct Closing: Hashable, Sendable {
    package let through: Day
    package let sequence: EventSequence
    package let id: String
    /// The closing's corrected time, in nanoseconds since 1970.
    package let time: Int64
    /// The time zone, with its UTC offsets for the days that were closed.
    let zone: BookZone
  }

  /// The time zone of the open days, as set by the last closing or change of the rule.
  package var zone = BookZone.utc
  /// The applied closings, sorted by day and by sequence.
  package private(set) var closings: [Closing] = []

  package init() {}

  /// Creates a calendar from what a node reports of it. `closings` are in the order of their days.
  package init(zone: BookZone, closings: [(through: Day, sequence: EventSequence, zone: BookZone)])
  {
    self.zone = zone
    self.closings = closings.map {
      Closing(through: $0.through, sequence: $0.sequence, id: "", time: 0, zone: $0.zone)
    }
  }

  /// Updates the calendar with an applied operation. Only a period closing changes it.
  package mutating func take(_ operation: ClientOperation, at sequence: EventSequence, time: Int64)
  {
    guard let closing = operation.content.closing else { return }
    let days = firstOpen(after: closings.count)...closing.through
    closings.append(
      Closing(
        through: closing.through, sequence: sequence, id: operation.id.text, time: time,
        zone: closing.zone.limited(to: days)))
    zone = closing.zone
  }

  /// Updates the calendar with an event. Only applied closings and changes of the time zone change
  /// it.
  package mutating func take(_ event: AppliedEvent, in records: borrowing RawSpan) {
    if event.record.kind == .zone, let change = try? ZoneChange(event.record.body, in: records) {
      zone = change.zone
    } else if event.record.kind == .closePeriod, event.outcome.code == .applied,
      let closing = event.operation(in: records)
    {
      take(closing, at: event.sequence, time: event.stamp(in: records).correctedNanoseconds)
    }
  }

  private func firstOpen(after count: Int) -> Day {
    count == 0 ? .first : closings[count - 1].through + 1
  }

  /// Returns the booking date of an event whose corrected time is `time`.
  ///
  /// A value date takes precedence. Otherwise the date is fixed by the first later closing whose
  /// UTC offsets put the event into one of its days. No later closing or time zone moves an event
  /// into a closed day.
  package func day(of sequence: EventSequence, time: Int64, valueDate: Day?) -> Day {
    if let valueDate { return valueDate }
    for place in partition(closings.count, { closings[$0].sequence < sequence })..<closings.count {
      let day = closings[place].zone.day(at: time)
      if day <= closings[place].through { return max(day, firstOpen(after: place)) }
    }
    return max(zone.day(at: time), firstOpen(after: closings.count))
  }

  /// Returns the booking date of an event that a ledger has just applied.
  package func day(of event: AppliedEvent, in records: borrowing RawSpan) -> Day {
    let given: Day? =
      event.record.hasValueDate(in: records) ? event.operation(in: records)?.valueDate : nil
    return day(
      of: event.sequence, time: event.stamp(in: records).correctedNanoseconds, valueDate: given)
  }

  /// Returns the closing that made a day final, or nil if none had done so by the given event.
  package func closing(of day: Day, by sequence: EventSequence = EventSequence(.max)) -> Closing? {
    closings.dropFirst(partition(closings.count) { closings[$0].through < day }).first
      .flatMap { $0.sequence <= sequence ? $0 : nil }
  }

  package func encode(into writer: inout ByteWriter) {
    zone.encode(into: &writer)
    for closing in closings {
      writer.varint(UInt64(closing.through.number))
      writer.varint(closing.sequence.rawValue)
      writer.varint(UInt64(closing.id.utf8.count))
      writer.append(contentsOf: closing.id.utf8)
      writer.integer(closing.time)
      closing.zone.encode(into: &writer)
    }
  }

  /// Reads what ``encode(into:)`` wrote, up to the reader's end.
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    zone = try BookZone(from: &reader, in: bytes)
    while !reader.isAtEnd {
      let day = try reader.varint(in: bytes)
      let sequence = try reader.varint(in: bytes)
      let id = try reader.array(Int(clamping: try reader.varint(in: bytes)), in: bytes)
      closings.append(
        Closing(
          through: Day(Int(clamping: day)), sequence: EventSequence(sequence),
          id: String(decoding: id, as: UTF8.self),
          time: try reader.integer(Int64.self, in: bytes),
          zone: try BookZone(from: &reader, in: bytes)))
    }
  }
}

extension BookCalendar.Closing: JSONObject {
  package var json: JSONMembers {
    [
      "through": through, "zone": zone.name, "transaction_id": id, "sequence": sequence.rawValue,
      "time": TimeText.text(nanoseconds: time, decimals: 6),
    ]
  }
}

/// Returns the range of times that fall on the given days in at least one time zone of the world,
/// in nanoseconds since 1970.
package func usualTimes(of days: Range<Day>) -> Range<Int64> {
  let hour = Day.nanoseconds / 24
  return days.lowerBound.start - 14 * hour..<days.upperBound.start + 12 * hour
}
