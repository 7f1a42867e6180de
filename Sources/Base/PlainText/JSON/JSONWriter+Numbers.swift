extension JSONWriter {
  /// Writes a whole number.
  @inlinable
  public mutating func integer(_ value: some FixedWidthInteger) {
    decimal(Int128(value), decimals: 0)
  }

  /// Writes `units` × 10^−`decimals` with all decimals: 15075 and 2 give 150.75, 30 and 2 give
  /// 0.30.
  ///
  /// Precondition: `decimals` is 0 to 38.
  public mutating func decimal(_ units: Int128, decimals: Int) {
    write(atMost: TextOutput.decimalByteCountMax) { $0.decimal(units, decimals: decimals) }
  }

  /// Writes the same as ``decimal(_:decimals:)`` as a string, after `key` unless that is nil.
  package mutating func quoted(_ units: Int128, decimals: Int, key: StaticString? = nil) {
    write(atMost: TextOutput.decimalByteCountMax + 5 + (key?.utf8CodeUnitCount ?? 0)) { output in
      if let key { output.key(key) }
      output.put("\"")
      output.decimal(units, decimals: decimals)
      output.put("\"")
    }
  }

  /// Writes nanoseconds as seconds, truncated toward zero to `decimals` decimals:
  /// 1727123456789012345 and 3 give 1727123456.789.
  ///
  /// Precondition: `decimals` is 0 to 9.
  public mutating func seconds(nanoseconds: Int64, decimals: Int) {
    precondition((0...9).contains(decimals))
    var divisor: Int64 = 1
    for _ in decimals..<9 { divisor *= 10 }
    decimal(Int128(nanoseconds / divisor), decimals: decimals)
  }

  /// Writes a number as given. Precondition: `text` is a valid JSON number.
  public mutating func number(verbatim text: String) { verbatim(text.utf8) }
}

/// Appends `units` × 10^−`decimals`: the sign, at least one digit, and exactly `decimals` decimals.
///
/// Zero has no sign. Precondition: `decimals` is 0 to 38.
public func appendDecimal(_ units: Int128, decimals: Int, to text: inout [UInt8]) {
  text.append(atMost: TextOutput.decimalByteCountMax) { $0.decimal(units, decimals: decimals) }
}
