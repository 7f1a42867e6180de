import LedgerRecords
import Bytes
import HybridTime

extension TransactionQuery {
  static let parameters = ["limit", "cursor", "account", "from", "to", "node", "order"]

  /// Parses the query of `GET /transactions`.
  init(_ text: QueryText) throws(HTTPProblem) {
    consistency = try text.consistency(default: consistency)
    limit = try text.limit(default: Self.limitDefault, max: Self.limitMax)
    account = try text.account()
    fromNanoseconds = try text.time("from")
    toNanoseconds = try text.time("to")
    if let bytes = text["node"] { node = String(decoding: bytes, as: UTF8.self) }
    newestFirst = try text.choice("order", ["asc", "desc"]) == "desc"
    if let bytes = text["cursor"] {
      guard let (sequence, mark) = CursorText.position(bytes) else { throw .badCursor }
      guard mark == filterMark else { throw .otherList }
      cursor = sequence
    }
  }

  /// 32 bits of a digest over the filters and the order. It detects a cursor that belongs to
  /// another list.
  var filterMark: UInt32 {
    var writer = ByteWriter()
    for text in [account, node.map { Array($0.utf8) }] {
      writer.varint(UInt64(text.map { $0.count + 1 } ?? 0))
      writer.append(contentsOf: text ?? [])
    }
    for time in [fromNanoseconds, toNanoseconds] {
      writer.integer(UInt8(time == nil ? 0 : 1))
      writer.integer(time ?? 0)
    }
    writer.integer(UInt8(newestFirst ? 1 : 0))
    return Digest256Hasher.digest(writer.bytes.span.bytes).bytes.prefix(4).reduce(0) {
      $0 << 8 | UInt32($1)
    }
  }
}

extension BalanceQuery {
  static let parameters = ["account", "cursor", "limit"]

  /// Parses the query of `GET /get_ledger`.
  init(_ text: QueryText) throws(HTTPProblem) {
    consistency = try text.consistency(default: consistency)
    limit = try text.limit(default: Self.limitDefault, max: Self.limitMax)
    account = try text.account()
    if let bytes = text["cursor"] {
      guard let name = CursorText.account(bytes) else { throw .badCursor }
      guard account == nil else { throw .otherList }
      cursor = name
    }
  }
}

extension QueryText {
  func limit(default usual: Int, max most: Int) throws(HTTPProblem) -> Int {
    try integer("limit", in: 1...most) ?? usual
  }

  func integer(_ name: String, in range: ClosedRange<Int>) throws(HTTPProblem) -> Int? {
    try value(name, mustBe: "a whole number from \(range.lowerBound) to \(range.upperBound)") {
      Int($0).flatMap { range.contains($0) ? $0 : nil }
    }
  }

  /// The value of a parameter that must be one of `words`; nil if it is absent.
  func choice(_ name: String, _ words: [String]) throws(HTTPProblem) -> String? {
    try value(name, mustBe: words.joined(separator: " or ")) { words.contains($0) ? $0 : nil }
  }

  func sequence(_ name: String) throws(HTTPProblem) -> EventSequence? {
    try value(name, mustBe: "a whole number") { UInt64($0).map { EventSequence($0) } }
  }

  func account() throws(HTTPProblem) -> [UInt8]? {
    guard let bytes = self["account"] else { return nil }
    do { return try NameText.accountName(bytes) } catch {
      throw .parameter(
        "account",
        "account must be 1 to \(NameText.nameScalarCountMax) characters of UTF-8 without control "
          + "characters")
    }
  }

  func time(_ name: String) throws(HTTPProblem) -> Int64? {
    guard let bytes = self[name] else { return nil }
    do {
      return try TimeText.nanoseconds(bytes)
    } catch {
      throw .parameter(name, "\(name): \(error.sentence(String(decoding: bytes, as: UTF8.self)))")
    }
  }
}

extension HTTPProblem {
  static let badCursor = HTTPProblem(
    400, "cursor_invalid", "cursor must be a next_cursor of an earlier response", field: "cursor")
  static let otherList = HTTPProblem(
    400, "cursor_invalid",
    "cursor belongs to a list with other filters or another order: use those, or omit the cursor",
    field: "cursor")
}

/// Text form of a position in a list. It stays valid as long as the log exists.
enum CursorText {
  /// `s`, the sequence, `-` and the ``TransactionQuery/filterMark``, both in hexadecimal.
  static func text(_ sequence: EventSequence, _ filterMark: UInt32) -> String {
    "s" + String(sequence.rawValue, radix: 16) + "-" + String(filterMark, radix: 16)
  }

  /// Parses a cursor of `GET /transactions`; nil if it is malformed.
  static func position(_ bytes: [UInt8]) -> (EventSequence, filterMark: UInt32)? {
    let parts = bytes.dropFirst().split(
      separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
    guard bytes.first == UInt8(ascii: "s"), parts.count == 2,
      !parts.contains(where: { $0.first == UInt8(ascii: "+") }),
      let sequence = UInt64(String(decoding: parts[0], as: UTF8.self), radix: 16),
      let mark = UInt32(String(decoding: parts[1], as: UTF8.self), radix: 16)
    else { return nil }
    return (EventSequence(sequence), mark)
  }

  /// `a` and the bytes of the account name in hexadecimal.
  static func text(account: [UInt8]) -> String { "a" + account.hexadecimal }

  /// Parses a cursor of `GET /get_ledger`; nil if it is malformed.
  static func account(_ bytes: [UInt8]) -> [UInt8]? {
    guard bytes.first == UInt8(ascii: "a"), bytes.count <= 1 + 2 * NameText.nameByteCountMax,
      let name = [UInt8](hexadecimal: String(decoding: bytes.dropFirst(), as: UTF8.self)),
      !name.isEmpty
    else { return nil }
    return name
  }
}
