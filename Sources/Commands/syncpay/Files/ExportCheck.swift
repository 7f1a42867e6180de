import SyncpayClient
import LedgerRecords
import PaymentFiles

/// Finds the rows of an export that this cluster has made as steps of its operations. The export
/// has made up their ids, so a node would pay them again.
struct ExportCheck: Sendable {
  let ledger: LedgerClient

  /// Where the row's operation is to be found.
  private enum Origin: Hashable {
    case id([UInt8])
    case sequence(UInt64)
  }

  private static func origin(_ payment: ReadPayment) -> Origin? {
    guard !payment.isEntry else { return nil }
    if let sequence = payment.sequence, sequence > 0 { return .sequence(sequence) }
    return ExportIDs.operation(ofStep: payment.id).map { .id(Array($0)) }
  }

  /// Returns whether payments may come from an export. A spreadsheet may have dropped its columns.
  static func concerns(_ payments: [ReadPayment]) -> Bool {
    payments.contains { $0.isExported || origin($0) != nil }
  }

  /// Returns the outcomes of the payments that must not be sent, by their places.
  func decided(_ payments: [ReadPayment]) async throws -> [Int: FileOutcome] {
    var places: [Origin: [Int]] = [:]
    for (place, payment) in payments.enumerated() {
      if let origin = Self.origin(payment) { places[origin, default: []].append(place) }
    }
    let named = places.compactMap { origin, rows -> ReadPayment? in
      if case .id(let id) = origin { payments[rows[0]].with(id: id) } else { nil }
    }
    let findings = try await ledger.findings(of: named)
    for (payment, finding) in zip(named, findings) {
      if case .other = finding { continue }
      places[.id(payment.id)] = nil
    }
    return try await outcomes(of: places, in: payments)
  }

  /// Among the rows whose ids the ledger has with other contents, finds those that are exports of
  /// those very operations, such as captures and refunds.
  func made(among reused: [Int], in payments: [ReadPayment]) async throws -> [Int] {
    // An export has a date for each row, also if its payment had no value date.
    let findings = try await ledger.findings(
      of: reused.map { payments[$0].undated })
    var undated: Set<Int> = []
    for case (let place, .same(.made)) in zip(reused, findings) { undated.insert(place) }
    let rest: [Int] = reused.filter { !undated.contains($0) }
    let places = Dictionary(grouping: rest) { Origin.id(payments[$0].id) }
    return try await undated
      + outcomes(of: places, in: payments).compactMap { place, outcome in
        if case .made = outcome { place } else { nil }
      }
  }

  private func outcomes(of places: [Origin: [Int]], in payments: [ReadPayment]) async throws
    -> [Int: FileOutcome]
  {
    try await concurrently(Array(places)) { try await outcomes(of: $1, in: payments, $0) }
      .reduce(into: [:]) { $0.merge($1) { $1 } }
  }

  private func outcomes(of places: [Int], in payments: [ReadPayment], _ origin: Origin) async throws
    -> [Int: FileOutcome]
  {
    guard let steps = try await steps(of: origin) else {
      let reason =
        "the row may be a posting of an operation that this cluster has already applied; "
        + "to check that, the client needs read:events"
      return Dictionary(uniqueKeysWithValues: places.map { ($0, .refused(reason: reason)) })
    }
    let made = places.filter { place in steps.contains { $0.isMade(as: payments[place]) } }
    return Dictionary(uniqueKeysWithValues: made.map { ($0, .made(isRepeated: true)) })
  }

  /// Returns the rows that an export has for an operation, or nil if the client may not read it.
  private func steps(of origin: Origin) async throws -> [ExportRow]? {
    var sequence: UInt64?
    switch origin {
    case .sequence(let given): sequence = given
    case .id(let id):
      sequence = try await ledger.readableOperation(String(decoding: id, as: UTF8.self))?.sequence
    }
    guard let sequence, sequence > 0 else { return nil }
    let query = [("after", "\(sequence - 1)"), ("limit", "1"), ("entries", "false")]
    let result: Result<FeedResponse, LedgerClient.Refusal> = try await ledger.get(
      "/v1/events", query, or: [403, 404, 409])
    if case .failure(let refusal) = result, refusal.status == 403 { return nil }
    guard let event = try? result.get().events.first, event.sequence == sequence else { return [] }
    return try ExportRow.all(ofEvent: Array(event.json.utf8)[...])
  }
}
