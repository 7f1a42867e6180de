/// Formats numbers and names for people.
package enum ReportText {
  /// `1234567` as `1,234,567`.
  package static func grouped(_ value: some BinaryInteger) -> String {
    var digits = Array(String(value.magnitude).utf8)
    var position = digits.count - 3
    while position > 0 {
      digits.insert(UInt8(ascii: ","), at: position)
      position -= 3
    }
    return (value < 0 ? "-" : "") + String(decoding: digits, as: UTF8.self)
  }

  /// `units` × 10^−`decimals`, with grouped thousands: `1,234.50`.
  package static func grouped(_ units: Int128, decimals: Int) -> String {
    let text = decimal(units, decimals: decimals)
    let whole = text.prefix { $0 != "." }
    let digits = whole.drop { $0 == "-" }
    return (units < 0 ? "-" : "") + grouped(Int128(digits) ?? 0) + text.dropFirst(whole.count)
  }

  /// Nanoseconds with a unit and three decimals: `12 ns`, `1.250 µs`, `3.500 ms`, `2.000 s`.
  package static func duration(_ nanoseconds: Int64, signed: Bool = false) -> String {
    var text: [UInt8] = []
    if signed && nanoseconds > 0 { text.append(UInt8(ascii: "+")) }
    appendDuration(nanoseconds, to: &text)
    return String(decoding: text, as: UTF8.self)
  }

  /// An error bound or another upper limit, in the form of ``duration(_:signed:)``. It is rounded
  /// up, so that the text never promises more than the value. `isLower`: a lower limit, which is
  /// rounded down.
  package static func bound(
    _ nanoseconds: Int64, signed: Bool = false, isLower: Bool = false
  ) -> String {
    duration(rounded(nanoseconds, isDown: isLower), signed: signed)
  }

  /// Appends the text of ``bound(_:signed:isLower:)``.
  package static func appendBound(_ nanoseconds: Int64, to text: inout [UInt8]) {
    appendDuration(rounded(nanoseconds, isDown: false), to: &text)
  }

  /// Rounded to a value that ``duration(_:signed:)`` shows exactly.
  private static func rounded(_ nanoseconds: Int64, isDown: Bool) -> Int64 {
    let step: Int64 =
      switch nanoseconds.magnitude {
      case ..<1_000_000: 1
      case ..<1_000_000_000: 1000
      default: 1_000_000
      }
    return rounded(nanoseconds, to: step, isDown: isDown)
  }

  /// The multiple of `step` that is not below `value`, or with `isDown` not above it. Returns
  /// `value` if `Int64` has no such multiple.
  package static func rounded(_ value: Int64, to step: Int64, isDown: Bool = false) -> Int64 {
    let rest = value % step
    let change: Int64 =
      if isDown { rest < 0 ? -step : 0 } else { rest > 0 ? step : 0 }
    let (result, overflow) = (value - rest).addingReportingOverflow(change)
    return overflow ? value : result
  }

  /// Appends the text of ``duration(_:signed:)``.
  package static func appendDuration(_ nanoseconds: Int64, to text: inout [UInt8]) {
    let units: (divisor: Int64, decimals: Int, name: StaticString) =
      switch nanoseconds.magnitude {
      case ..<1000: (1, 0, " ns")
      case ..<1_000_000: (1, 3, " µs")
      case ..<1_000_000_000: (1000, 3, " ms")
      default: (1_000_000, 3, " s")
      }
    appendDecimal(Int128(nanoseconds / units.divisor), decimals: units.decimals, to: &text)
    units.name.withUTF8Buffer { text.append(contentsOf: $0) }
  }

  /// `value` × 10^−`decimals` as decimal text.
  package static func decimal(_ value: some BinaryInteger, decimals: Int) -> String {
    var digits = String(value.magnitude)
    while digits.utf8.count <= decimals { digits = "0" + digits }
    let whole = digits.dropLast(decimals)
    let sign = value < 0 ? "-" : ""
    return decimals == 0 ? sign + digits : "\(sign)\(whole).\(digits.suffix(decimals))"
  }

  /// A number rounded to `decimals` decimals; `-` if it is not finite or too large. For rates,
  /// never for money.
  package static func fixed(_ value: Double, decimals: Int) -> String {
    let scaled = (0..<decimals).reduce(value) { product, _ in product * 10 }.rounded()
    return scaled.magnitude < 1e18 ? decimal(Int64(scaled), decimals: decimals) : "-"
  }

  /// A byte count with a binary unit: `512 B`, `1.5 KiB`.
  package static func bytes(_ count: UInt64) -> String {
    guard count >= 1024 else { return "\(count) B" }
    var scaled = UInt128(count) * 10 / 1024
    var units = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"][...]
    while scaled >= 10_240 {
      scaled /= 1024
      units = units.dropFirst()
    }
    return "\(decimal(scaled, decimals: 1)) \(units.first ?? "")"
  }

  /// A character by its number: `U+00A0`.
  package static func codePoint(_ scalar: UInt32) -> String {
    let digits = String(scalar, radix: 16, uppercase: true)
    return "U+" + String(repeating: "0", count: max(0, 4 - digits.utf8.count)) + digits
  }

  /// A count with its noun: `1 event`, `2 events`.
  package static func count(_ value: some BinaryInteger, _ noun: String) -> String {
    "\(grouped(value)) \(noun)\(value == 1 ? "" : "s")"
  }

  /// Appends a name from the log in the form of ``safe(_:)``.
  package static func appendSafe(
    _ range: Range<Int>, of records: borrowing RawSpan, to text: inout [UInt8]
  ) {
    records.extracting(range).withUnsafeBytes { name in
      // Control characters and direction controls begin with these bytes. Most names contain none.
      if name.contains(where: { $0 < 0x20 || $0 == 0x7f || $0 == 0xc2 || $0 == 0xe2 }) {
        text.append(contentsOf: safe(Array(name)).utf8)
      } else {
        text.append(contentsOf: name)
      }
    }
  }

  /// A name from the log, safe to print on a terminal: control characters are replaced by U+FFFD.
  ///
  /// HAZARD: the log holds names as nodes accepted them. A manipulated log can contain C1 controls,
  /// which some terminals execute.
  package static func safe(_ bytes: [UInt8]) -> String {
    String(decoding: bytes, as: UTF8.self).printable
  }
}

extension Duration {
  /// The duration in nanoseconds, clamped to the range of `Int64`.
  package var nanoseconds: Int64 {
    let (seconds, attoseconds) = components
    return Int64(clamping: Int128(seconds) * 1_000_000_000 + Int128(attoseconds / 1_000_000_000))
  }

  /// The duration in seconds, for rates and for display.
  package var seconds: Double { Double(nanoseconds) / 1e9 }
}
