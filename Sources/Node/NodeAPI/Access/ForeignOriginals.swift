import LedgerRecords
import Books
import Ledger

/// A client learns nothing of a hold or a payment that it may not use, also by repeating another
/// principal's operation on it.
extension NodeResources {
  /// If a request repeats another principal's operation on a hold or payment that the client may
  /// not use, replaces its outcome with the one that a new operation would get.
  func concealingForeignOriginals(
    in results: [OperationRun.Outcome], from requests: ArraySlice<ClientOperation>
  ) async throws(HTTPProblem) -> [OperationRun.Outcome] {
    // For each operation, this is the first leg that refers to a hold or payment which the client
    // may not use.
    var foreign: [Int: Int] = [:]
    var probes: [(place: Int, member: Int, operation: ClientOperation)] = []
    for (place, (request, result)) in zip(requests, results).enumerated() {
      guard let scope = request.scope else { continue }
      var members = request.members[...]
      switch result {
      // A wrong guess at another principal's operation must get the same response as a right guess.
      case .failure(let problem): guard problem == .idReused else { continue }
      case .success(let settled):
        guard settled.isDuplicate, request.principal != settled.operation.principal,
          !scope.includes(settled.operation.scope)
        else { continue }
        if request.content.annotation != nil { break }
        guard let rejection = settled.rejection else {
          let step = settled.steps.first { !scope.allows($0) }
          foreign[place] = step.map { $0.entry.step?.member ?? 0 }
          continue
        }
        members = members.prefix((rejection.member ?? 0) + 1)
      }
      // A rejected operation has no steps to inspect. The rules check the scope first, so a dry run
      // of each leg shows whether the client may use its original. An original in the same group is
      // the client's own.
      for (member, content) in members.enumerated()
      where content.references.contains(where: { $0.id != request.id }) {
        var probe = ClientOperation(id: makeTransactionID(), content)
        probe.scope = scope
        probes.append((place, member, probe))
      }
    }
    if !probes.isEmpty {
      let run = try await DryRun.begin(
        probes.map(\.operation), checkedPrefixes: nil, long: .batchRequest, self)
      for (probe, outcome) in zip(probes, run.next(probes.count))
      where foreign[probe.place] == nil
        && outcome.rejection?.isOfUnknownReference == true
      {
        foreign[probe.place] = probe.member
      }
    }
    var results = results
    for (place, member) in foreign {
      let request = requests[requests.startIndex + place]
      let isRefund = request.members[member].references.contains(where: \.mayBePayment)
      let code: OutcomeCode = isRefund ? .paymentUnknown : .holdUnknown
      let rejection = Rejection(
        request.content.annotation == nil ? code : .operationUnknown,
        member: request.isGroup ? member : nil)
      // A rejection that reveals nothing more is still reported as a retry.
      guard (try? results[place].get())?.rejection != rejection else { continue }
      results[place] = .success(DecidedOperation(request, outcome: .rejected(rejection)))
    }
    return results
  }
}

extension OperationScope {
  fileprivate func allows(_ step: NamedEntry) -> Bool {
    switch step.entry.type {
    case .capture, .void: mayEndHold(from: step.sender.name, to: step.receiver.name)
    case .refund, .adjustHold: mayPay(from: step.sender.name)
    case .payment, .hold, .expiry: true
    }
  }
}
