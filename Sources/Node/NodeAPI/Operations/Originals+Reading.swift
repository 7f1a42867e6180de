import Bytes
import Ledger
import Replica

extension AccountResource {
  /// Reads the originals with these names, besides those among `known`.
  func originals(_ names: [StepName], known: [ClientOperation]) async throws(ReadProblem)
    -> Originals
  {
    var originals = Originals()
    originals.add(known)
    for _ in 0..<Originals.depthMax {
      let ids = Array(originals.missing(for: names))
      guard !ids.isEmpty else { break }
      let isLong = ids.count > NodeResources.shortLookupCountMax
      let recalled = try await withLedger(isLong: isLong) { ledger in
        ids.map { ledger.recallLookup($0) }
      }
      let found = try await readFiles(isLong: true) { reader in
        let sequences = try recalled.compactMap { recall in
          switch recall {
          case .known(let lookup): DecidedOperation(lookup)?.sequence
          case .search(let search): DecidedOperation(try search.lookup())?.sequence
          }
        }
        return try sequences.sorted().map { try reader.operation(at: $0).logged.operation }
      }
      originals.add(found)
    }
    return originals
  }

  /// Reads what the applied ones among some events name. See ``FeedEvent/parts(of:)``.
  func originals(of events: ArraySlice<FeedEvent>) async throws(ReadProblem) -> Originals {
    let applied = events.indices.filter { events[$0].rejection == nil && events[$0].expired == nil }
    let names = applied.flatMap { events[$0].logged.operation.content.references.map(\.name) }
    guard !names.isEmpty else { return Originals() }
    return try await originals(names, known: applied.map { events[$0].logged.operation })
  }

  /// Finds the accounts at fault in rejected captures and refunds. An answer is whole without them,
  /// so an original that cannot be read is passed over.
  func withFaultyAccounts(_ given: [SettledOperation]) async -> [SettledOperation] {
    let steps: [(place: Int, content: any OperationContent)] = given.indices.compactMap { place in
      guard let rejection = given[place].rejection, rejection.party != nil,
        let content = given[place].operation.members.dropFirst(rejection.member ?? 0).first,
        !content.references.isEmpty
      else { return nil }
      return (place, content)
    }
    let names = steps.flatMap { $0.content.references.map(\.name) }
    guard !names.isEmpty,
      let originals = try? await originals(names, known: steps.map { given[$0.place].operation })
    else { return given }
    var all = given
    for (place, content) in steps {
      let isSender = all[place].rejection?.party == .sender
      // The refund of a whole group has several if it was rejected below feature level 7.
      let pairs = originals.parties(
        of: content, originalMember: all[place].rejection?.originalMember)
      let suspects = Set(pairs.map { isSender ? $0.first : $0.last })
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

  /// Gives the entries of captures, voids, expiries and refunds the references of their originals.
  func withOriginalReferences(_ entries: [LoggedEntry]) async throws(HTTPProblem) -> [LoggedEntry] {
    let names = entries.map { item in
      item.logged.expired.map { StepName(item.logged.operation.id, member: $0.member) }
        ?? item.logged.operation.original(of: item.named.entry)
    }
    guard names.contains(where: { $0 != nil }) else { return entries }
    let known = entries.map(\.logged.operation)
    let originals: Originals
    do { originals = try await accounts.originals(names.compactMap(\.self), known: known) } catch {
      throw HTTPProblem(error)
    }
    return zip(entries, names).map { item, name in
      var item = item
      item.originalReference = name.flatMap {
        originals.reference(of: $0, returnedBetween: [item.named.receiver, item.named.sender])
      }
      return item
    }
  }
}
