import LedgerRecords
import Books

/// The ledger rejects a reference to a hold or a payment that the client may not use as if that did
/// not exist. These functions tell the client about its permissions, as far as that reveals
/// nothing.
extension NodeResources {
  /// Completes the rejections in the response to a write. The response is correct without these
  /// details, so a referenced operation that cannot be read is passed over.
  func explained(_ given: [DecidedOperation], to party: RequestParty) async -> [DecidedOperation] {
    var all = (try? await accounts.withAttempts(given, for: .shortRequest)) ?? given
    let places: [Int] = all.indices.filter {
      all[$0].unknownLeg != nil && all[$0].operation.principal == party.principal
    }
    var rest: ArraySlice<Int> = places[...]
    for part in places.map({ all[$0] }).parts {
      let names: [StepName] = part.flatMap { $0.unknownLeg?.references.map(\.name) ?? [] }
      let originals = (try? await accounts.originals(names, for: .shortRequest)) ?? Originals()
      for one in part { all[rest.removeFirst()].reason = one.denial(originals, to: party) }
    }
    return all
  }
}

extension DecidedOperation {
  /// The leg whose reference was rejected as unknown, if its client had limited permissions.
  fileprivate var unknownLeg: (any OperationContent)? {
    guard let rejection, rejection.isOfUnknownReference, operation.scope != nil,
      !rejection.hints.contains(.groupWithoutLeg)
    else { return nil }
    return operation.members.dropFirst(rejection.member ?? 0).first
  }

  /// Returns the reason of a rejection, for every reader. It is the same whether the referenced
  /// operation is forbidden or does not exist.
  func usualReason(_ rejection: Rejection, naming account: AccountKey?) -> String {
    let reason: String = rejection.reason(naming: account)
    guard let leg = unknownLeg else { return reason }
    return reason + ". If it exists, the client lacks the permission: " + Self.roles(for: leg)
  }

  private static func roles(for leg: any OperationContent) -> String {
    switch type(of: leg).kind {
    case .refund: "a refund needs the role pay for each account that returns money"
    case .adjustHold: "an adjustment needs the role pay for the hold's sender"
    case .annotate: "an annotation needs the role annotate for every sender of the operation"
    default: "it needs the role pay for the hold's sender, or capture for its receiver"
    }
  }

  /// Names the missing permission, if the referenced operation exists and `party` may read it.
  fileprivate func denial(_ originals: Originals, to party: RequestParty) -> String? {
    guard let leg = unknownLeg, let scope = operation.scope, let reference = leg.references.first,
      leg.annotation == nil
    else { return nil }
    let roles: [AccessRole] = reference.mayBePayment ? [.readEvents] : [.readEvents, .readBalances]
    let readers: [RequestParty] = roles.compactMap(party.with)
    let usesCapture: Bool = [.capture, .void].contains(type(of: leg).kind)
    let denied: [AccountKey]? = originals.parties(of: leg).first { pair in
      pair.count == 2 && readers.contains { reader in pair.contains { reader.covers($0.name) } }
        && !(usesCapture
          ? scope.mayEndHold(from: pair[0].name, to: pair[1].name)
          : scope.mayPay(from: pair[0].name))
    }
    guard let denied else { return nil }
    return "\(party.principal ?? "") lacks the permission to use \(reference.name.text); it needs"
      + " the role pay for \(denied[0].text)"
      + (usesCapture ? ", or capture for \(denied[1].text)" : "")
  }
}
