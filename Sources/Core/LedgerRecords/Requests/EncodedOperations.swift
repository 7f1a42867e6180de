import Bytes
import HybridTime

/// The operations of a request as records without stamps. Reading an element decodes it.
package struct EncodedOperations: RandomAccessCollection, Sendable {
  private struct Item {
    let payload: Range<Int>
    let summary: OperationSummary
    let kind: EventKind
    let flags: UInt8
  }

  private var writer = ByteWriter()
  private var items: [Item] = []
  /// The id of each operation.
  package private(set) var ids: [TransactionID] = []
  /// Whether an operation has a ``ClientOperation/scope``.
  package private(set) var hasScope: Bool = false

  /// Creates an empty list with memory for `count` operations with `byteCount` bytes of JSON.
  package init(reserving count: Int, byteCount: Int) {
    items.reserveCapacity(count)
    ids.reserveCapacity(count)
    writer.bytes.reserveCapacity(byteCount)
  }

  package init(_ operations: [ClientOperation]) {
    for operation in operations {
      let (kind, flags, payload) = operation.parts
      writer.append(contentsOf: payload)
      items.append(
        Item(
          payload: writer.count - payload.count..<writer.count,
          summary: OperationSummary(of: operation.content), kind: kind, flags: flags))
      ids.append(operation.id)
      hasScope = hasScope || operation.scope != nil
    }
  }

  /// Adds the request that a parser has checked.
  package mutating func append(_ parser: borrowing OperationParser) {
    let start: Int = writer.count
    let (kind, flags) = parser.writePayload(into: &writer)
    items.append(
      Item(payload: start..<writer.count, summary: parser.summary, kind: kind, flags: flags))
    ids.append(parser.id)
    hasScope = hasScope || parser.scope != nil
  }

  package var startIndex: Int { 0 }
  package var endIndex: Int { items.count }

  package subscript(place: Int) -> ClientOperation {
    let item: Item = items[place]
    let bytes: RawSpan = writer.bytes.span.bytes
    guard
      let record = try? ClientRecord(item.kind, payload: item.payload, flags: item.flags, in: bytes)
    else { preconditionFailure("only checked records are added") }
    return record.operation(in: bytes)
  }

  package func summary(at place: Int) -> OperationSummary { items[place].summary }

  /// Returns whether an operation or a leg has a type.
  package func has(_ kind: EventKind) -> Bool { items.contains { $0.summary.has(kind) } }

  /// Returns how many of an operation's references may have to be read from the log. A payment
  /// always may, and a hold if `isOld` says so.
  package func readCount(at place: Int, isOld: ((TransactionID) -> Bool)?) -> Int {
    let item: Item = items[place]
    let namesHold: Bool =
      item.summary.has(.capture) || item.summary.has(.void) || item.summary.has(.adjustHold)
    guard item.summary.has(.refund) || item.summary.has(.annotate) || namesHold && isOld != nil
    else { return 0 }
    let bytes: RawSpan = writer.bytes.span.bytes
    var count: Int = 0
    _ = try? OperationView(
      item.kind, payload: ByteReader(item.payload), flags: item.flags, .unset, in: bytes
    ) { step in
      guard !step.original.isEmpty else { return }
      let mayBePayment: Bool = step.mayNamePayment || step.action == .annotate
      if mayBePayment || isOld?(StepName(step, in: bytes).id) == true { count += 1 }
    }
    return count
  }

  /// Adds an operation's record to the last submission, or to a new one if that is full.
  package func submit(_ place: Int, to submissions: inout [SubmittedRecords]) {
    let item: Item = items[place]
    let bytes: RawSpan = writer.bytes.span.bytes
    submissions.append(item.kind, flags: item.flags, bytes.extracting(item.payload))
  }
}
