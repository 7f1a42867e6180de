import Ledger
import Replica

/// The results of those payments of a submission that were, or may have been, in the log before it
/// arrived.
struct KnownResults {
  /// The positions of these payments in the submission, ascending.
  private(set) var places: [Int] = []
  /// Their results.
  var results: [SubmissionResult] = []

  /// `payments` are in the order of the submission. `inDoubt`: the positions of later ones that
  /// were not searched for.
  init(_ payments: [KnownPayment], inDoubt: Range<Int> = 0..<0) {
    for payment in payments {
      guard let result = SubmissionResult(payment.known) else { continue }
      places.append(payment.place)
      results.append(result)
    }
    places += inDoubt
    results += repeatElement(.refused(.inDoubt), count: inDoubt.count)
  }

  /// The results of the whole submission in order. `others` are those of the other payments.
  func joined(with others: [SubmissionResult]) -> [SubmissionResult] {
    var joined: [SubmissionResult] = []
    joined.reserveCapacity(results.count + others.count)
    var rest = others[...]
    for (place, result) in zip(places, results) {
      let between = rest.prefix(place - joined.count)
      joined += between
      rest = rest.dropFirst(between.count)
      joined.append(result)
    }
    return joined + rest
  }
}
