import Bytes
import LedgerRecords

/// The total that the `"rest"` legs of a group share, and what they have left of it.
struct SharedTotal: Sendable {
  let amount: DecimalAmount
  /// The currency of the first such leg, and the minor units that no leg has taken yet.
  var left: (currency: Currency, minorUnits: Int128)?
}

/// The rules of a group's total.
extension PendingOperation {
  /// Returns the minor units that a `"rest"` leg in a currency asks for, or nil for another step.
  mutating func rest(for step: OperationStep, in currency: Currency) throws(Rejection) -> Int128? {
    guard let form = step.rest else { return nil }
    guard var shared = total else { preconditionFailure("a group with such a leg has a total") }
    guard shared.left?.currency ?? currency == currency else { throw Rejection(.currencyDiffers) }
    guard let left = shared.left?.minorUnits ?? shared.amount.minorUnits(of: currency) else {
      throw Rejection(.amountTooPrecise, of: .total)
    }
    precondition(left >= 0)
    shared.left = (currency, left)
    total = shared
    guard let cap = step.part else { return form == .whole ? left : 0 }
    guard let most = cap.minorUnits(of: currency) else {
      throw Rejection(.amountTooPrecise, of: .amountMax)
    }
    return min(left, most)
  }

  /// Deducts what a step has moved or held from the total, if the step is a `"rest"` leg.
  mutating func take(_ minorUnits: Int128, for step: OperationStep) {
    guard step.rest != nil else { return }
    precondition((0...(total?.left?.minorUnits ?? 0)).contains(minorUnits))
    total?.left?.minorUnits -= minorUnits
  }

  /// Rejects a group whose legs have left something of its total.
  func checkTotal() throws(Rejection) {
    guard total?.left?.minorUnits ?? 0 == 0 else { throw Rejection(.totalNotReached) }
  }
}

extension OperationStep {
  var isForcedCaptureOfRest: Bool { isForced && action == .capture && rest != nil }
}
