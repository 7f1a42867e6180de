import LedgerRecords
import Books
import PlainText
import Ledger
import Synchronization

/// The response to a list of operations. It can be thousands of times as long as its request, so it
/// is made part by part. The next piece is made only when the connection has taken the last one.
package final class BatchResponse: Sendable {
  /// An element of the request that is not an operation, with its id if that can be read.
  struct Refused {
    let place: Int
    let problem: HTTPProblem
    let id: [UInt8]?
  }

  /// A response of up to this many bytes is sent whole, with its length: a full list of payments.
  private static let wholeByteCountMax = 16 << 20
  /// The maximum number of elements of a part: their data stay in the processor's cache.
  private static let partElementCountMax = 512
  /// The maximum number of steps of a part, and of one operation.
  private static let partStepCountMax = 4096

  /// Successive elements, and the positions of the operations among them.
  private struct Part {
    var elements, operations: Range<Int>
  }

  /// The refused elements, in the order of the request.
  private let refused: [Refused]
  private let elementCount: Int
  private let run: OperationRun
  private let reader: RequestParty?
  private let content: BodyContent
  private let answerText: AnswerText
  private let rest: Mutex<ArraySlice<Part>>

  /// Precondition: there are elements. `run` has those that are not refused.
  init(_ run: OperationRun, refused: [Refused], for party: RequestParty, as content: BodyContent) {
    assert(run.operations.count + refused.count > 0, "a batch request has elements")
    assert(zip(refused, refused.dropFirst()).allSatisfy { $0.place < $1.place })
    self.refused = refused
    self.run = run
    self.content = content
    answerText = run.node.text
    reader = party.with(.readBalances)
    elementCount = run.operations.count + refused.count
    var parts = [Part]()
    var last = Part(elements: 0..<0, operations: 0..<0)
    var stepCount = 0
    for place in 0..<elementCount {
      let next = last.operations.upperBound
      let isRefused = refused.dropFirst(place - next).first?.place == place
      let count = isRefused ? nil : run.operations.summary(at: next).stepCountMax
      if last.elements.count == Self.partElementCountMax
        || stepCount + (count ?? 0) > Self.partStepCountMax
      {
        parts.append(last)
        last = Part(elements: place..<place, operations: next..<next)
        stepCount = 0
      }
      last.elements = last.elements.lowerBound..<place + 1
      if count != nil {
        last.operations = last.operations.lowerBound..<last.operations.endIndex + 1
      }
      stepCount += count ?? 0
    }
    rest = Mutex((parts + [last])[...])
  }

  /// Returns the whole response, or its first bytes.
  func beginning() async -> HTTPAnswer {
    var pieces = await nextParts()
    while !isOver, pieces.reduce(0, { $0 + $1.count }) <= Self.wholeByteCountMax {
      pieces += await nextParts()
    }
    var answer = HTTPAnswer(200, pieces.removeFirst())
    answer.pieces = pieces
    answer.contentType = content.mediaType
    if !isOver { answer.stream = .list(self) }
    return answer
  }

  /// Returns the whole response, if the results of all operations are at hand.
  func whole(with results: [OperationRun.Outcome]) -> HTTPAnswer {
    let all = Part(elements: 0..<elementCount, operations: run.operations.indices)
    var answer = HTTPAnswer(200, text(of: all, with: results))
    answer.contentType = content.mediaType
    return answer
  }

  /// Whether the last piece was made.
  package var isOver: Bool { rest.withLock { $0.isEmpty } }

  /// Returns the next piece of a stream.
  package func next() async -> [UInt8] { await nextParts().reduce(into: []) { $0 += $1 } }

  /// Produces the next two parts concurrently, or only one part in a dry run.
  private func nextParts() async -> [[UInt8]] {
    let (first, second) = rest.withLock { ($0.popFirst(), run.isDry ? nil : $0.popFirst()) }
    guard let first else { return [] }
    guard let second else { return [await text(of: first)] }
    async let later = text(of: second)
    return await [text(of: first), later]
  }

  private func text(of part: Part) async -> [UInt8] {
    text(of: part, with: run.needsResults ? await run.results(part.operations) : nil)
  }

  private func text(of part: Part, with results: [OperationRun.Outcome]?) -> [UInt8] {
    let isLines: Bool = content == .jsonLines
    var json = JSONWriter(capacity: (run.wantsEntries ? 1536 : 160) * part.elements.count)
    if !isLines { json.prefix(part.elements.lowerBound == 0 ? "[" : ",") }
    var next = part.operations.lowerBound
    for place in part.elements {
      json.beginObject()
      if place - next < refused.count, refused[place - next].place == place {
        refused[place - next].problem.writeItem(id: refused[place - next].id, to: &json)
      } else {
        write(next, results?[next - part.operations.lowerBound], to: &json)
        next += 1
      }
      json.endObject()
      if isLines { json.endLine() }
    }
    if !isLines, part.elements.upperBound == elementCount { json.endArray() }
    return json.bytes
  }

  /// Writes the members of the operation at `place`. `result` is nil if the run needs none.
  private func write(_ place: Int, _ result: OperationRun.Outcome?, to json: inout JSONWriter) {
    if run.wantsEntries, case .success(let decided)? = result {
      return answerText.members(of: decided, for: reader, into: &json)
    }
    let id = run.operations.ids[place]
    switch result?.map(KnownOutcome.init) ?? run.outcome(at: place) {
    case .success(let outcome):
      json.members(of: outcome, id: id, unchecked: (try? result?.get())?.unchecked ?? [])
    case .failure(let problem): problem.writeItem(id: id.bytes, to: &json)
    }
  }
}

extension BatchResponse: Hashable {
  package static func == (left: BatchResponse, right: BatchResponse) -> Bool { left === right }
  package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
