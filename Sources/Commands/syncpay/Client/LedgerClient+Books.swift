import LedgerRecords
import SyncpayClient
import TerminalKit

/// Reads that several commands share.
extension LedgerClient {
  /// Returns the zone and the closings of the books. After an import the index of dates may be
  /// behind, and this waits for it. A node waits 3 s before it says so.
  @discardableResult
  func periods() async throws -> PeriodsResponse {
    for _ in 0..<200 {
      let result: Result<PeriodsResponse, Refusal> = try await get("/v1/periods", or: [503])
      guard case .failure(let refusal) = result else { return try result.get() }
      guard refusal.problem.code == "index_building" else { break }
      Terminal.progress("waiting for the node's index …")
    }
    return try await get("/v1/periods")
  }

  func allCurrencies() async throws(ClientError) -> [WithJSON<CurrencyResponse>] {
    try await get("/v1/currencies", []) { try $0.field("currencies") }
  }

  /// Returns the currencies outside ISO 4217.
  func definedCurrencies() async throws(ClientError) -> CurrencyList {
    CurrencyList(
      try await allCurrencies().map(\.value).filter { !$0.iso4217 }.compactMap {
        Currency(code: $0.currency.utf8, exponent: $0.decimals)
      })
  }

  /// Returns an operation, or nil if none has this id or the client may not read it.
  func readableOperation(_ id: String) async throws(ClientError) -> LedgerEvent? {
    try await get("/v1/operations/" + id.queryEncoded, unless: [400, 403, 404])
  }
}

/// Calls `read` for several inputs at a time, and returns the results in the inputs' order.
func concurrently<Input: Sendable, Output: Sendable>(
  _ inputs: [Input], _ read: @escaping @Sendable (Input) async throws -> Output
) async throws -> [Output] {
  try await withThrowingTaskGroup(of: (Int, Output).self) { tasks in
    var outputs: [(place: Int, value: Output)] = []
    for (place, input) in inputs.enumerated() {
      if place >= 8, let done = try await tasks.next() { outputs.append(done) }
      tasks.addTask { (place, try await read(input)) }
    }
    for try await done in tasks { outputs.append(done) }
    return outputs.sorted { $0.place < $1.place }.map(\.value)
  }
}

extension Day {
  /// Reads a day of a response.
  init(inResponse text: String) throws(CommandFailure) {
    guard let day = Day(text: text.utf8) else {
      throw CommandFailure(.refused, "the node's response has '\(text)' instead of a day.")
    }
    self = day
  }
}

extension ExactAmount {
  /// Returns an amount of a response in the minor units of its currency.
  func minorUnits(of currency: Currency) throws(CommandFailure) -> Int128 {
    guard let units = units(withDecimals: currency.exponent) else {
      throw CommandFailure(
        .refused, "the node's response has \(self), which is no amount in \(currency.code).")
    }
    return units
  }
}
