import JSONText
import Ledger
import Synchronization

/// The answer to a list of operations. It can be thousands of times as long as its request, so it
/// is made part by part. The next piece is made only when the connection has taken the last one.
final class ListAnswer: Sendable {
  /// An element of the request, with its id if that can be read.
  typealias Element = (item: Result<ClientOperation, HTTPProblem>, id: [UInt8]?)

  /// An answer of up to so many bytes is sent whole, with its length: a full list of payments.
  private static let wholeByteCountMax = 16 << 20
  /// Most elements of a part: their data stay in the processor's cache.
  private static let partElementCountMax = 512
  /// Most steps of a part, and of one operation.
  private static let partStepCountMax = 4096

  /// Successive elements, and the positions of the operations among them.
  private struct Part {
    var elements, operations: Range<Int>
  }

  private let elements: [Element]
  private let run: OperationRun
  private let reader: RequestParty?
  private let isLines: Bool
  private let rest: Mutex<ArraySlice<Part>>

  /// Precondition: there are elements, and `run` has the valid ones.
  init(_ elements: [Element], _ run: OperationRun, for party: RequestParty, isLines: Bool) {
    (self.elements, self.run, self.isLines) = (elements, run, isLines)
    reader = party.with(.readBalances)
    var (parts, stepCount) = ([Part(elements: 0..<0, operations: 0..<0)], 0)
    for (place, element) in elements.enumerated() {
      let count = (try? element.item.get())?.content.stepCountMax
      var last = parts.removeLast()
      if last.elements.count == Self.partElementCountMax
        || stepCount + (count ?? 0) > Self.partStepCountMax
      {
        parts.append(last)
        let next = last.operations.upperBound
        (last, stepCount) = (Part(elements: place..<place, operations: next..<next), 0)
      }
      last.elements = last.elements.lowerBound..<place + 1
      if count != nil {
        last.operations = last.operations.lowerBound..<last.operations.endIndex + 1
      }
      stepCount += count ?? 0
      parts.append(last)
    }
    rest = Mutex(parts[...])
  }

  /// The whole answer, or its first bytes.
  func beginning() async -> HTTPAnswer {
    var pieces = [await next()]
    var byteCount = pieces[0].count
    while !isOver, byteCount <= Self.wholeByteCountMax {
      pieces.append(await next())
      byteCount += pieces[pieces.count - 1].count
    }
    var answer = HTTPAnswer(200, pieces.removeFirst())
    answer.body.reserveCapacity(byteCount)
    for piece in pieces { answer.body += piece }
    if !isOver { answer.stream = .list(self) }
    return answer
  }

  /// Whether the last piece was made.
  var isOver: Bool { rest.withLock { $0.isEmpty } }

  /// The next piece: two parts that are made side by side, or one of a dry run.
  func next() async -> [UInt8] {
    let (first, second) = rest.withLock { ($0.popFirst(), run.isDry ? nil : $0.popFirst()) }
    guard let first else { return [] }
    guard let second else { return await text(of: first) }
    async let later = text(of: second)
    return await text(of: first) + later
  }

  private func text(of part: Part) async -> [UInt8] {
    var results = await run.results(part.operations)[...]
    var json = JSONWriter(capacity: (run.wantsEntries ? 1536 : 160) * part.elements.count)
    if !isLines { json.prefix(part.elements.lowerBound == 0 ? "[" : ",") }
    for (item, id) in elements[part.elements] {
      json.beginObject()
      switch item.flatMap({ _ in results.removeFirst() }) {
      case .success(let settled) where !run.wantsEntries: json.briefMembers(of: settled)
      case .success(let settled): run.node.text.members(of: settled, for: reader, into: &json)
      case .failure(let problem): problem.writeItem(id: id, to: &json)
      }
      json.endObject()
      if isLines { json.endLine() }
    }
    if !isLines, part.elements.upperBound == elements.count { json.endArray() }
    return json.bytes
  }
}

extension ListAnswer: Hashable {
  static func == (left: ListAnswer, right: ListAnswer) -> Bool { left === right }
  func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
