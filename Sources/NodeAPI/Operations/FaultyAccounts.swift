import Bytes
import Ledger
import Replica

extension AccountResource {
  /// Finds the accounts at fault in rejected captures and refunds, by reading their originals. An
  /// answer is whole without them, so an original that cannot be read is passed over.
  func withFaultyAccounts(_ all: [SettledOperation]) async -> [SettledOperation] {
    let steps: [(place: Int, content: any OperationContent)] = all.indices.compactMap { place in
      guard let rejection = all[place].rejection, rejection.party != nil,
        let content = all[place].operation.members.dropFirst(rejection.member ?? 0).first,
        !content.references.isEmpty
      else { return nil }
      return (place, content)
    }
    guard !steps.isEmpty else { return all }
    var originals = Originals()
    var named = steps.flatMap { all[$0.place].operation.content.references }
    for _ in 0..<Originals.depthMax {
      let missing = Set(named.map(\.id)).subtracting(originals.byID.keys)
      guard !missing.isEmpty, let found = try? await operations(with: Array(missing)) else { break }
      for operation in found { originals.byID[operation.id] = operation }
      named = found.flatMap(\.content.references)
    }
    var all = all
    for (place, content) in steps {
      let pairs = originals.parties(of: content, in: all[place].operation)
      // The refund of a whole group may have several.
      let suspects = Set(pairs.map { all[place].rejection?.party == .sender ? $0.first : $0.last })
      if suspects.count == 1 { all[place].faultyAccount = suspects.first ?? nil }
    }
    return all
  }
}

extension NodeResources {
  /// The rejections among the results of plain payments, with the accounts at fault.
  func rejections(among results: [SubmissionResult]) async -> [EventSequence: HTTPProblem] {
    let decided: [DecidedOperation] = results.compactMap {
      guard case .rejected(let code, let sequence, _) = $0, code != .idReused else { return nil }
      return DecidedOperation(sequence: sequence, code: code)
    }
    var problems: [EventSequence: HTTPProblem] = [:]
    for settled in (try? await settled(decided)) ?? [] {
      guard let rejection = settled.rejection, let sequence = settled.sequence else { continue }
      problems[sequence] = .rejected(
        rejection, of: rejection.account(in: settled.operation), sequence: sequence)
    }
    return problems
  }
}

/// The operations that captures and refunds name.
private struct Originals {
  /// A refund names a capture, and that names a hold.
  static let depthMax = 2

  var byID: [TransactionID: ClientOperation] = [:]

  /// The sender and the receiver of each step that a member may make; empty if they are not known.
  func parties(of content: any OperationContent, in operation: ClientOperation, depth: Int = 0)
    -> [[AccountKey]]
  {
    guard let reference = content.references.first else {
      return content.accounts.count == 2 ? [content.accounts] : []
    }
    guard depth < Self.depthMax,
      let original = reference.id == operation.id ? operation : byID[reference.id]
    else { return [[]] }
    let members = reference.name.member.map { original.members.dropFirst($0).prefix(1) }
    let pairs = (members ?? original.members[...]).flatMap {
      parties(of: $0, in: original, depth: depth + 1)
    }
    return reference.mayBePayment ? pairs.map { $0.reversed() } : pairs
  }
}
