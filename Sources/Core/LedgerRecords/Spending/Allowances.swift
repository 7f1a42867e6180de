package import Bytes

/// The allowances of an account, one for each of its spending limits.
package struct Allowances: Hashable, Sendable {
  /// The maximum number of bytes that ``write(to:)`` writes.
  package static var byteCountMax: Int {
    2 + SpendingPeriod.allCases.count * (Allowance.byteCountMax + ByteOutput.varintByteCountMax)
  }

  /// Invariant: it is not empty, and the periods ascend.
  package private(set) var all: [Allowance]

  /// Returns nil for an empty list. Precondition: no two have the same period.
  package init?(_ given: [Allowance]) {
    guard !given.isEmpty else { return nil }
    all = given.sorted { $0.limit.period < $1.limit.period }
    precondition(all.map(\.limit).areInOrder)
  }

  /// The minor units that all limits still allow.
  package var remaining: Int128 { all.reduce(.max) { min($0, $1.remaining) } }

  /// Changes each allowance, but not its period.
  package mutating func update(_ change: (inout Allowance) -> Void) {
    for place in all.indices { change(&all[place]) }
  }

  /// Writes a single allowance as feature level 8 does, unless it has ``Allowance/since``.
  /// Otherwise it writes u8 0, a u8 count, and each allowance with that step as a varint.
  ///
  /// HAZARD: the ledger's digest covers these bytes, so they must never change.
  package func write(to output: inout ByteOutput) {
    guard all.count > 1 || all[0].since.rawValue != 0 else { return all[0].write(to: &output) }
    output.integer(UInt8(0))
    output.integer(UInt8(all.count))
    for allowance in all {
      allowance.write(to: &output)
      output.varint(allowance.since.rawValue)
    }
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    var list: ByteReader = reader
    guard try list.integer(UInt8.self, in: bytes) == 0 else {
      all = [try Allowance(from: &reader, in: bytes)]
      return
    }
    all = []
    for _ in 0..<(try list.choice(upTo: UInt8(SpendingPeriod.allCases.count), in: bytes)) {
      all.append(try Allowance(from: &list, in: bytes))
      all[all.count - 1].since = StepID(rawValue: try list.varint(in: bytes))
    }
    reader = list
    guard all.map(\.limit).areInOrder, all.count > 1 || all.first?.since.rawValue ?? 0 != 0 else {
      throw .invalidField("ledger.allowance", offset: reader.offset)
    }
  }
}
