import Ledger
import Bytes
import HybridTime
import SegmentLog

/// The time span of a log's events, from their stamps.
struct LogSpan: Sendable {
  /// Start of the span, nanoseconds since 1970. Uses the lower end of a stamp's interval if that is
  /// a proof, otherwise the corrected time. Nil if there are no events.
  private(set) var firstEvent: Int64?
  /// End of the span, from the upper ends in the same way.
  private(set) var lastEvent: Int64?
  /// The earliest time of an applied payment; nil if there is none.
  private(set) var firstPayment: Int64?

  /// Takes an event's stamp.
  mutating func take(_ stamp: Stamp, _ moment: PaymentMoment, isAppliedPayment: Bool) {
    let isProof: Bool = moment.isOwn || moment.proof == .logOrder
    let earliest: Int64 = isProof ? moment.earliest ?? .min : stamp.correctedNanoseconds
    let latest: Int64 = isProof ? moment.latest ?? .max : stamp.correctedNanoseconds
    firstEvent = min(firstEvent ?? .max, earliest)
    lastEvent = max(lastEvent ?? .min, latest)
    if isAppliedPayment { firstPayment = min(firstPayment ?? .max, earliest) }
  }
}

/// Position of the requested moment relative to the log that was read.
enum LedgerPosition: Hashable, Sendable {
  /// The end of the log was requested.
  case end
  /// Between the first and the last event.
  case within
  /// No event was read, so there is nothing to compare with.
  case empty
  /// Before the first event, whose earliest time is given; nil if event 0 was requested.
  case beforeFirstEvent(Int64?)
  /// Before the first applied payment, whose earliest time is given; nil if there is none.
  case beforeFirstPayment(Int64?)
  /// After the last event, whose latest time is given.
  case afterLastEvent(Int64)
  /// After the last event that is certainly committed.
  case afterCommitted(EventSequence)

  init(_ moment: LedgerMoment, _ span: LogSpan, last: EventSequence) {
    switch moment {
    case .end: self = .end
    case .sequence(.zero): self = .beforeFirstEvent(nil)
    case .sequence(let sequence): self = sequence > last ? .afterCommitted(last) : .within
    case .time(let time):
      guard let first = span.firstEvent, let end = span.lastEvent else {
        self = .empty
        return
      }
      if time < first {
        self = .beforeFirstEvent(first)
      } else if time > end {
        self = .afterLastEvent(end)
      } else if time < span.firstPayment ?? .max {
        self = .beforeFirstPayment(span.firstPayment)
      } else {
        self = .within
      }
    }
  }

  /// Stable name for JSON.
  var name: String {
    switch self {
    case .end: "end"
    case .within: "within"
    case .empty: "empty"
    case .beforeFirstEvent: "before_first_event"
    case .beforeFirstPayment: "before_first_payment"
    case .afterLastEvent: "after_last_event"
    case .afterCommitted: "after_committed"
    }
  }

  /// A sentence for the report; nil if the moment needs no explanation. `isWhole`: no uncommitted
  /// batch was left out.
  func sentence(isWhole: Bool) -> String? {
    func text(_ time: Int64) -> String { TimeText.text(nanoseconds: time, decimals: 9) }
    switch self {
    case .end, .within: return nil
    case .empty: return "No event was read: nothing is certainly committed."
    case .beforeFirstEvent(nil):
      return "This is before the log's first event: no payment had been made."
    case .beforeFirstEvent(let first?):
      return "This is before the log's first event, which was timestamped no earlier than "
        + "\(text(first)). Earlier payments are not in these files."
    case .beforeFirstPayment(nil): return "The part of the log that was read contains no payment."
    case .beforeFirstPayment(let first?):
      return "This is before the log's first payment, which was timestamped no earlier than "
        + "\(text(first))."
    case .afterLastEvent(let last):
      let part = isWhole ? "The log" : "The certainly committed part of the log"
      return "\(part) ends at \(text(last)). Later payments are not in "
        + "\(isWhole ? "these files" : "this report")."
    case .afterCommitted(let last):
      return "The events after \(last.rawValue) are not certainly committed and were omitted."
    }
  }
}
