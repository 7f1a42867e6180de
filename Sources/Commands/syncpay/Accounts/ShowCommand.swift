import TerminalKit
import SyncpayClient
import ArgumentParser
import PlainText

/// The command `syncpay show`.
struct ShowCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show an operation with its outcome and its entries.",
    discussion: Help.text(
      example: "syncpay show order-17",
      """
      For a hold it also shows the state, and the adjustments, captures, void or expiry that \
      followed. With --format json these are the fields holds and followed_by, and \
      followed_by_complete is false if more may have followed.

      Exit codes: 0 it is in the log, applied or rejected; 1 the id is unknown.
      """,
      page: "API"))
  /// The maximum number of pages of the feed that are searched for what followed a hold.
  private static let pageCountMax = 50

  @OptionGroup var reading: ReadOptions

  @Argument(help: "The transaction id.")
  var id: String

  func perform() async throws {
    let event: LedgerEvent = try await reading.get("/v1/operations/" + id.queryEncoded)
    let operation: JSONDocument = event.document
    let isGroup: Bool = event.type == "group"
    let places: [Int] = try event.legs().enumerated().filter { $1.value.type == "hold" }.map(
      \.offset)
    guard event.isApplied, !places.isEmpty else { return reading.nodes.show(operation: operation) }
    let (holds, later, isComplete) = try await reading.withLedger { ledger in
      var holds: [WithJSON<LedgerHold>] = []
      for place in places {
        let hold: WithJSON<LedgerHold>? = try await ledger.get(
          "/v1/holds/" + id.queryEncoded, [("member", isGroup ? "\(place)" : nil)],
          unless: [403, 404])
        if let hold { holds.append(hold) }
      }
      let (ends, isComplete) = try await steps(after: event, naming: holds.map(\.value), ledger)
      // An adjustment may change no sum, and a forced capture may follow the hold's end.
      let query: LedgerClient.Query = [("original", id), ("order", "asc"), ("limit", "1000")]
      let page: JSONDocument? = try await ledger.get(
        "/v1/operations", query, unless: [400, 403, 404, 405, 503])
      let known = Set(ends.map(\.sequence))
      let others: [Step] = try steps(of: page?.field("operations") ?? []).filter {
        !known.contains($0.sequence)
      }
      let later: [JSONDocument] = (ends + others).sorted { $0.sequence < $1.sequence }.map(\.json)
      // Without the search, nothing proves that there was no adjustment or late capture.
      return (holds.map(\.json), later, isComplete && page?["next_cursor"] == .null)
    }
    guard reading.nodes.format == .table else {
      let whole = operation.setting(["holds"], to: .array(holds))
        .setting(["followed_by"], to: .array(later))
        .setting(["followed_by_complete"], to: .bool(isComplete))
      return Terminal.data(whole.description)
    }
    reading.nodes.show(operation: operation)
    Terminal.line("")
    let columns = ["state", "amount", "captured", "remaining", "currency", "expires"]
    reading.nodes.show(holds, columns: (isGroup ? ["member"] : []) + columns)
    if !later.isEmpty {
      Terminal.line("")
      let names = ["sequence", "transaction_id", "type"] + (isGroup ? ["member"] : [])
      reading.nodes.show(later, columns: names + ["amount", "currency"], ifPresent: ["force"])
    }
    if !isComplete {
      Terminal.note("More operations may have followed; see the entries of the hold's accounts.")
    }
  }

  /// An applied operation or leg that names one of the holds.
  private typealias Step = (sequence: UInt64, endsHold: Bool, json: JSONDocument)

  private func steps(of events: [LedgerEvent]) throws -> [Step] {
    try events.filter(\.isApplied).flatMap { event in
      try event.legs().filter { $0.value.hold == id }.map { leg in
        let place: [(String, JSONDocument?)] = [
          ("sequence", .number("\(event.sequence)")),
          ("transaction_id", .string(event.transactionID)),
        ]
        let fields = ["type", "member", "amount", "currency", "final", "force"].map {
          ($0, leg.json[$0])
        }
        let endsHold: Bool = ["void", "expiry"].contains(leg.value.type) || leg.value.final == true
        return (event.sequence, endsHold, JSONDocument(present: place + fields))
      }
    }
  }

  /// Returns the applied captures, voids and expiries of the holds, from the feed.
  private func steps(
    after operation: LedgerEvent, naming holds: [LedgerHold], _ ledger: LedgerClient
  ) async throws -> ([Step], isComplete: Bool) {
    guard holds.contains(where: { $0.state != "open" || $0.remaining != $0.amount }) else {
      return ([], true)
    }
    var found: [Step] = []
    // A group may end its own holds.
    var after = Int(clamping: operation.sequence) - 1
    for _ in 0..<Self.pageCountMax {
      let query: LedgerClient.Query = [
        ("after", "\(after)"), ("type", "capture,void,expiry,group"), ("limit", "1000"),
        ("entries", "false"),
      ]
      guard let page: FeedResponse = try await ledger.get("/v1/events", query, unless: [403])
      else { break }
      found += try steps(of: page.events)
      guard page.next > after, found.count(where: \.endsHold) < holds.count else {
        return (found, true)
      }
      after = page.next
    }
    return (found, false)
  }
}
