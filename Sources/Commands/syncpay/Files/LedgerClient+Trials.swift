import LedgerRecords
import PaymentFiles
import SyncpayClient

/// What the cluster knows of an id.
enum IDFinding: Sendable {
  /// No operation has the id, or the client cannot check it.
  case unknown
  /// The same payment already has the id.
  case same(FileOutcome)
  /// A different operation already has the id.
  case other

  var isKnown: Bool { if case .unknown = self { false } else { true } }
}

/// Dry runs of many operations. They need only the permission to pay.
extension LedgerClient {
  /// The maximum number of operations of a request.
  private static let trialCountMax: Int = 1000

  /// Returns what a dry run says of each operation, or nil if no node takes a request with it.
  /// `isBrief` means that the items need no entries and no reason for a rejection.
  func trials(of lines: [OperationLine], isBrief: Bool) async throws(ClientError) -> [BatchItem?] {
    var items: [BatchItem?] = []
    while items.count < lines.count {
      let part = Array(lines[items.count...].prefix(Self.trialCountMax))
      let (deliveries, failure) = await deliver(
        part, BatchOptions(isDry: true, hasEntries: !isBrief))
      if let failure { throw failure }
      items += deliveries.map(\.item)
    }
    return items
  }

  /// Checks the ids of payments. Precondition: the ids are distinct.
  func findings(of payments: [ReadPayment], hasMetadata: Bool = false) async throws -> [IDFinding] {
    let lines: [OperationLine] = payments.map { $0.operationLine(hasMetadata: hasMetadata) }
    return try await trials(of: lines, isBrief: false).map { item in
      guard let item, item.isDuplicate else {
        return item?.code == OutcomeCode.idReused.name ? .other : .unknown
      }
      return .same(
        item.isApplied
          ? .made(isRepeated: true) : .refused(reason: FileOutcome.usedUp + item.reason))
    }
  }
}
