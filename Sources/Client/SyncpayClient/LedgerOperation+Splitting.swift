extension LedgerOperation {
  /// Payments that divide an amount by shares, as members of a group. They add up to it exactly.
  ///
  /// Each receiver gets its share, rounded down to a minor unit. The units that are left go to
  /// those that lost most by that, and among equals to the earlier ones. A part may be 0.
  ///
  /// - Parameters:
  ///   - amount: What the sender pays in all.
  ///   - currency: Its code.
  ///   - decimals: Those of the currency.
  ///   - sender: The account that pays.
  ///   - shares: The receivers, each with its share.
  /// - Returns: One payment for each receiver, in order.
  /// - Throws: ``ClientError/invalidOptions(_:)`` if the amount is negative or has more decimals,
  ///   or unless the shares are 0 or more, and add up to between 1 and `Int.max`.
  public static func split(
    _ amount: ExactAmount, currency: String? = nil, decimals: Int, from sender: String,
    among shares: [(receiver: String, share: Int)]
  ) throws(ClientError) -> [LedgerOperation] {
    guard let units = amount.units(withDecimals: decimals), units >= 0 else {
      throw .invalidOptions("\(amount) is not an amount with \(decimals) decimals")
    }
    let total = shares.reduce(Int128(0)) { $0 + Int128($1.share) }
    guard shares.allSatisfy({ $0.share >= 0 }), (1...Int128(Int.max)).contains(total) else {
      throw .invalidOptions("shares must be 0 or more, and add up to at least 1")
    }
    // Divide in two steps, because the product may need more than 128 bits.
    let (each, rest) = units.quotientAndRemainder(dividingBy: total)
    var parts = shares.map { each * Int128($0.share) + rest * Int128($0.share) / total }
    let losses = shares.map { rest * Int128($0.share) % total }
    let order = shares.indices.sorted { (losses[$1], $0) < (losses[$0], $1) }
    for place in order.prefix(Int(units - parts.reduce(0, +))) { parts[place] += 1 }
    return zip(shares, parts).map { share, part in
      payment(
        ExactAmount(units: part, decimals: decimals), currency: currency, from: sender,
        to: share.receiver)
    }
  }
}
