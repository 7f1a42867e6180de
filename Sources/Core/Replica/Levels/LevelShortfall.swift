package import Bytes

/// A member that keeps the log from reaching a feature level, or is below the log's level.
package struct LevelShortfall: Hashable, Sendable {
  /// The level that is needed.
  package let needed: Int64
  package let member: NodeID
  /// The member's level, or nil if it does not respond, so that its version is not known.
  package let announced: Int64?

  package init(needed: Int64, member: NodeID, announced: Int64?) {
    self.needed = needed
    self.member = member
    self.announced = announced
  }

  /// Returns the reason as a clause, for clients and operators. `name` is that of the member.
  package func reason(name: String) -> String {
    guard let announced else {
      return "feature level \(needed) is needed, and \(name) does not respond, so its level is "
        + "not known: start it with a version that has this level, or remove it"
    }
    return "feature level \(needed) is needed, and \(name) has level \(announced): upgrade it"
  }

  /// Appends the needed level, the member and its level or 0, as u16 each.
  func encode(into writer: inout ByteWriter) {
    writer.integer(UInt16(clamping: needed))
    writer.integer(member.rawValue)
    writer.integer(UInt16(clamping: announced ?? 0))
  }

  /// Reads what ``encode(into:)`` wrote.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    needed = Int64(try reader.integer(UInt16.self, in: bytes))
    member = NodeID(try reader.integer(UInt16.self, in: bytes))
    let level = Int64(try reader.integer(UInt16.self, in: bytes))
    announced = level == 0 ? nil : level
    guard member.rawValue > 0, level < needed else {
      throw .invalidField("result.shortfall", offset: start)
    }
  }
}
