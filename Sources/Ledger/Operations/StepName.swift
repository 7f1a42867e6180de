import Bytes
package import JSONText

/// How a request names a hold or a payment: by its id, and its position if that is a group's.
///
/// In a record: the id as u8 length and ASCII, then u8 0, or 1 + the member.
package struct StepName: Hashable, Sendable {
  /// The id of the operation.
  package let id: TransactionID
  /// The position in its group, from 0.
  package let member: Int?

  /// A name from its parts. Precondition: a group can have the member.
  package init(_ id: TransactionID, member: Int? = nil) { (self.id, self.member) = (id, member) }

  /// Reads the id in `field`, and `member`.
  init(_ field: String, of fields: OperationFields) throws(OperationProblem) {
    guard let text = try fields.text(field) else { throw .missing(field) }
    guard let id = try? TransactionID(validating: text.span.bytes) else {
      throw .invalid(field, "a transaction id: 1 to 100 visible ASCII characters")
    }
    self.id = id
    member = try fields.integer("member", in: 0...UInt64(GroupOperation.memberCountMax - 1))
      .map { Int($0) }
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let range = try reader.skip(Int(try reader.integer(UInt8.self, in: bytes)))
    guard let id = try? TransactionID(validating: bytes.extracting(range)) else {
      throw .invalidField("operation.original", offset: range.lowerBound)
    }
    self.id = id
    let mark = try reader.choice(upTo: UInt8(GroupOperation.memberCountMax), in: bytes)
    member = mark == 0 ? nil : Int(mark) - 1
  }

  func encode(into writer: inout ByteWriter) {
    writer.text(id.bytes)
    writer.integer(UInt8(member.map { $0 + 1 } ?? 0))
  }

  /// For people.
  package var text: String { id.text + (member.map { " (member \($0))" } ?? "") }

  /// Writes the id as `field`, and `member` if there is one.
  package func write(_ field: StaticString, to json: inout JSONWriter) {
    json.key(field)
    json.string(utf8: id.bytes)
    guard let member else { return }
    json.key("member")
    json.integer(member)
  }

  static var samples: [StepName] {
    let text = try? TransactionID(validating: "order-17")
    let compact = TransactionID(high: 0x0199_4f3a_7c00_0002, low: 15)
    return [StepName(compact), StepName(text ?? compact, member: 1)]
  }
}

/// The accounts whose holds and payments a client may refer to. The node that receives a request
/// may not know the original yet, so the ledger checks this.
///
/// In a record: both lists, each as u8 count and texts.
package struct OperationScope: Hashable, Sendable {
  /// The prefixes of its role `pay`. An empty one covers all accounts.
  package let paying: [[UInt8]]
  /// The prefixes of its role `capture`.
  package let capturing: [[UInt8]]

  /// A scope from the prefixes of a principal's rules.
  package init(paying: [[UInt8]], capturing: [[UInt8]]) {
    (self.paying, self.capturing) = (paying, capturing)
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    func prefixes() throws(DecodeError) -> [[UInt8]] {
      let count = try reader.choice(upTo: UInt8(AccessAction.ruleCountMax), in: bytes)
      return try (0..<count).map { _ throws(DecodeError) in
        let length = try reader.choice(upTo: UInt8(AccessRule.prefixByteCountMax), in: bytes)
        return try reader.array(Int(length), in: bytes)
      }
    }
    (paying, capturing) = (try prefixes(), try prefixes())
  }

  func encode(into writer: inout ByteWriter) {
    for prefixes in [paying, capturing] {
      writer.integer(UInt8(prefixes.count))
      for prefix in prefixes { writer.text(prefix) }
    }
  }

  /// Whether the client may pay from an account, and so refund what that has received.
  package func mayPay(from name: [UInt8]) -> Bool { paying.contains { name.starts(with: $0) } }

  /// Whether the client may refer to everything that one with another scope may.
  package func includes(_ other: OperationScope?) -> Bool {
    guard let other else { return paying.contains([]) }
    return other.paying.allSatisfy(mayPay)
      && other.capturing.allSatisfy { name in capturing.contains { name.starts(with: $0) } }
  }

  /// Whether the client may capture and void a hold between these accounts.
  package func mayEndHold(from sender: [UInt8], to receiver: [UInt8]) -> Bool {
    mayPay(from: sender) || capturing.contains { receiver.starts(with: $0) }
  }
}
