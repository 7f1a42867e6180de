import LedgerRecords
import Bytes
import PlainText
import NodeAPI

/// Fuzzing of operations in JSON, alone and in lists.
enum OperationFuzzing {
  /// Reads the bytes as one operation, as an array of them, and as one in each line.
  static func run(_ bytes: [UInt8]) {
    check(bytes)
    for isLines in [false, true] {
      let ranges = try? JSONList.elements(bytes.span.bytes, isLines: isLines, countMax: 16)
      for range in ranges ?? [] { check(Array(bytes[range])) }
    }
  }

  private static func check(_ bytes: [UInt8]) {
    guard let operation = operation(bytes) else { return }
    var writer = ByteWriter()
    operation.encode(stamp: Samples.stamp(1), into: &writer)
    precondition(
      operation.unstamped.stamped(Samples.stamp(1)) == writer.bytes,
      "an operation has exactly one encoding")
    RecordFuzzing.requireAccepted(writer.bytes)
    // A response has the amount that moved, so it cannot repeat a request for "all" or "rest".
    let payments = operation.members.map {
      ($0 as? HoldOperation)?.payment ?? $0 as? PaymentOperation
    }
    guard operation.content.total == nil, !payments.contains(where: { $0?.isAll == true }) else {
      return
    }
    precondition(
      self.operation(text(of: operation)) == operation,
      "an operation written as JSON is accepted as the same operation")
  }

  static func operation(_ bytes: [UInt8]) -> ClientOperation? {
    var rules = PaymentRules.widest
    rules.definedCurrencies.insert(.wideSample)
    var parser = OperationParser()
    do {
      try parser.read(json: bytes.span.bytes)
      try parser.check(rules: rules) { TransactionID(high: 1, low: 2) }
    } catch { return nil }
    parser.principal = bytes.count.isMultiple(of: 2) ? "shop" : nil
    var direct = EncodedOperations(reserving: 1, byteCount: 0)
    direct.append(parser)
    var records: ([SubmittedRecords], [SubmittedRecords]) = ([], [])
    direct.submit(0, to: &records.0)
    records.1.append(parser.operation)
    precondition(records.0 == records.1, "the parser writes the record of its operation")
    precondition(parser.summary == OperationSummary(of: parser.content), "its summary agrees")
    parser.principal = nil
    return parser.operation
  }

  private static func text(of operation: ClientOperation) -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    json.member("type", operation.typeName)
    operation.write(to: &json, ShownFields(.text))
    json.endObject()
    return json.bytes
  }

  /// The samples of every type, alone and in both kinds of list.
  static var seeds: [[UInt8]] {
    let texts = EventKind.operationTypes.flatMap { samples(of: $0) }.map {
      text(of: ClientOperation(id: TransactionID(high: 3, low: 4), $0))
    }
    let array = Array("[".utf8) + texts.joined(separator: ",".utf8) + "]".utf8
    return texts + [array, Array(texts.joined(separator: "\r\n".utf8))]
  }

  private static func samples<Content: OperationContent>(
    of type: Content.Type
  ) -> [any OperationContent] {
    type.samples
  }
}
