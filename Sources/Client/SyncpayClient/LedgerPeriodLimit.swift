/// One of an account's spending limits.
public struct LedgerPeriodLimit: Hashable, Sendable {
  /// A calendar period in UTC. Later versions may add periods.
  public struct Period: RawRepresentable, Hashable, Sendable {
    /// A day, from midnight.
    public static let day = Period(rawValue: "day")
    /// A week, from Monday.
    public static let week = Period(rawValue: "week")
    /// A calendar month.
    public static let month = Period(rawValue: "month")
    /// A calendar year.
    public static let year = Period(rawValue: "year")

    /// The value of the field `per`.
    public let rawValue: String

    /// Creates a period from the value of the field `per`.
    public init(rawValue: String) { self.rawValue = rawValue }
  }

  /// The amount that may be spent in each period.
  public let amount: ExactAmount
  /// The length of the period.
  public let per: Period
  /// Whether the limit gives back what a hold releases.
  public let restoresReleased: Bool
  /// What counts against the limit in the current period. Only an account's limit has it.
  public fileprivate(set) var spent: ExactAmount?
  /// When the next period begins, as in RFC 3339. Only an account's limit has it.
  public fileprivate(set) var resets: String?

  /// Creates a limit for ``LedgerOperation/with(spendingLimits:)``.
  public init(_ amount: ExactAmount, per period: Period, restoresReleased: Bool = false) {
    self.amount = amount
    per = period
    self.restoresReleased = restoresReleased
  }
}

extension JSONDocument {
  var periodLimit: LedgerPeriodLimit? {
    guard let amount = self["amount"]?.amount, let period = self["per"]?.text else { return nil }
    var limit = LedgerPeriodLimit(
      amount, per: .init(rawValue: period), restoresReleased: self["restore_released"]?.bool == true
    )
    limit.spent = self["spent"]?.amount
    limit.resets = self["resets"]?.text
    return limit
  }
}
