import BookStore
import Books
import Bytes
import JSONText
import Ledger

/// What `GET /v1/movements` is asked.
struct MovementsQuery: Sendable {
  static let parameters = ["account", "currency", "from", "through", "limit", "cursor"]
  static let limitMax = 10_000

  let days: ClosedRange<Day>
  let limit: Int
  /// The last event that an earlier page has passed.
  private(set) var after = EventSequence.zero
  /// 32 bits of a digest of the account and the days.
  let mark: UInt32

  init(_ text: QueryText, of key: AccountKey) throws(HTTPProblem) {
    let (from, through) = (try text.day("from") ?? .first, try text.day("through") ?? .last)
    guard from <= through else { throw .parameter("from", "from must not be after through") }
    (days, limit) = (from...through, try text.limit(default: 1000, max: Self.limitMax))
    var filters = TransactionQuery()
    filters.account = key.name + key.currency.code.utf8
    (filters.fromNanoseconds, filters.toNanoseconds) = (from.start, through.start)
    mark = filters.filterMark
    guard let bytes = text["cursor"] else { return }
    guard let (position, given) = CursorText.position(bytes) else { throw .badCursor }
    guard given == mark else { throw .otherList }
    after = position
  }
}

extension Endpoint {
  /// Pages follow the log, so what is booked meanwhile comes on a later one. The balances of the
  /// last page include exactly the entries of all pages.
  @Sendable static func movements(_ request: EndpointRequest, _ node: NodeResources)
    async throws(HTTPProblem) -> HTTPAnswer
  {
    let key = try await node.account(request.query["account"] ?? [], in: request).key
    let query = try MovementsQuery(request.query, of: key)
    return try await node.page { () async throws(HTTPProblem) in
      let store = try await node.index.snapshot()
      let sums = try await node.index.read { try store.sums(of: key, in: query.days) }
      let (numbers, isCut) = try await node.numbers(
        of: key, near: query.days.lowerBound..<query.days.upperBound + 1, after: query.after,
        countMax: query.limit, store)
      var entries = try await node.datedEntries(numbers, of: key, store)
      let last = isCut ? entries.last.map { EventSequence($0.sequence) } : nil
      if let last, let number = numbers.last {
        // A page ends with a whole operation.
        let end = try await node.sums(of: key, after: [last])[0].entryCount
        entries += try await node.datedEntries(Array(number + 1..<end + 1), of: key, store)
      }
      let page = entries.filter { $0.isMovement && $0.date.map(query.days.contains) == true }
      return {
        JSONWriter.object(capacity: 256 + 192 * page.count) { json in
          json.members(of: key)
          json.member("opening", sums.opening, key.currency)
          json.member("closing", sums.closing, key.currency)
          json.member("movements", list: page) { json, entry in
            json.object { entry.write(movementTo: &$0) }
          }
          json.key("next_cursor")
          json.optional(last) { $0.string(CursorText.text($1, query.mark)) }
        }
      }
    }
  }
}
