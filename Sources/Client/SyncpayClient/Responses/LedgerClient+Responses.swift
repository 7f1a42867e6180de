/// Reads of any route, for the commands.
extension LedgerClient {
  /// A node's refusal of a read.
  package struct Refusal: Error {
    package let status: Int
    package let problem: ProblemResponse
  }

  /// Reads a resource.
  package func get<Value: Response>(_ path: String, _ query: Query = []) async throws(ClientError)
    -> Value
  {
    try await get(path, query, Value.init(reading:))
  }

  /// Reads a resource, or returns the node's refusal if it has one of these statuses.
  package func get<Value: Response>(_ path: String, _ query: Query = [], or statuses: [Int])
    async throws(ClientError) -> Result<Value, Refusal>
  {
    try await read(request(path, query)) { status, body in
      statuses.contains(status)
        ? (try? ProblemResponse(reading: body)).map {
          .failure(Refusal(status: status, problem: $0))
        }
        : nil
    } _: {
      .success(try Value(reading: $0.body ?? .null))
    }
  }

  /// Reads a resource, or returns nil if a node refuses that with one of these statuses.
  package func get<Value: Response>(_ path: String, _ query: Query = [], unless statuses: [Int])
    async throws(ClientError) -> Value?
  {
    let result: Result<Value, Refusal> = try await get(path, query, or: statuses)
    return try? result.get()
  }

  /// Calls `take` with the elements and the JSON of each page of a list, until it returns false or
  /// has had `limit` elements. Returns the cursor of what is left, or nil at the list's end.
  @discardableResult
  package func forEachPage<Element: Response>(
    of name: String, at path: String, _ given: Query = [], after start: String? = nil,
    limit: Int = .max, pageSize: Int = 1000, _ take: ([Element], JSONDocument) throws -> Bool
  ) async throws -> String? {
    var query: Query = [("cursor", start), ("limit", nil)] + given
    var left: Int = limit
    while true {
      query[1].1 = String(min(left, pageSize))
      let page: Page<Element> = try await page(of: name, at: path, &query)
      left -= page.elements.count
      guard try take(page.elements, page.json), left > 0, page.next != nil else { return page.next }
    }
  }

  typealias Page<Element> = (elements: [Element], next: String?, json: JSONDocument)

  /// Reads a page of a list, and moves the cursor, which is the first parameter of `query`.
  func page<Element: Response>(of name: String, at path: String, _ query: inout Query)
    async throws(ClientError) -> Page<Element>
  {
    let page: Page<Element> = try await get(path, &query) {
      (try $0.field(name), try $0.field("next_cursor"), $0)
    }
    guard page.next == nil || page.next != query[0].1 else {
      throw .unavailable(cause: "the node returned the same cursor again")
    }
    query[0].1 = page.next
    return page
  }
}

extension LedgerAccount {
  /// Whether the account was created by use, and never opened.
  package var isUnopened: Bool { source["opened"]?.bool == false }
}

extension LedgerEvent {
  /// The corrected time of the event, in nanoseconds since 1970.
  package var correctedNanoseconds: Int64? {
    document["event"]?["stamp"]?["corrected"]?.text.flatMap { Int64($0) }
  }

  /// The legs of a group, or else the operation itself.
  package func legs() throws(FieldError) -> [WithJSON<LegResponse>] {
    document["operations"] == nil
      ? [try .init(reading: document)] : try document.field("operations")
  }
}
