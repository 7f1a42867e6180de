import Bytes
import Ledger

extension NodeResources {
  /// Gives the entries of captures, voids, expiries and refunds the references of their originals.
  /// Only those originals are read that have no entry among these.
  func withOriginalReferences(_ entries: [LoggedEntry]) async throws(HTTPProblem) -> [LoggedEntry] {
    let names = entries.map { item in
      item.logged.expired.map { StepName(item.logged.operation.id, member: $0.member) }
        ?? item.logged.operation.original(of: item.named.entry)
    }
    var missing = Set(names.compactMap { $0?.id })
    guard !missing.isEmpty else { return entries }
    var originals = entries.map(\.logged.operation).filter { missing.remove($0.id) != nil }
    do { originals += try await accounts.operations(with: Array(missing)) } catch {
      throw HTTPProblem(error)
    }
    let byID = Dictionary(originals.map { ($0.id, $0) }) { first, _ in first }
    return zip(entries, names).map { item, name in
      guard let name else { return item }
      var item = item
      item.originalReference = byID[name.id]?.reference(
        member: name.member, returnedBetween: [item.named.receiver, item.named.sender])
      return item
    }
  }
}

extension AccountResource {
  /// The applied operations with these ids.
  func operations(with ids: [TransactionID]) async throws(ReadProblem) -> [ClientOperation] {
    guard !ids.isEmpty else { return [] }
    let isLong = ids.count > NodeResources.shortLookupCountMax
    let recalled = try await withLedger(isLong: isLong) { ledger in
      ids.map { ledger.recallLookup($0) }
    }
    return try await readFiles(isLong: true) { reader in
      let sequences = try recalled.compactMap { recall in
        switch recall {
        case .known(let lookup): DecidedOperation(lookup)?.sequence
        case .search(let search): DecidedOperation(try search.lookup())?.sequence
        }
      }
      return try sequences.sorted().map { try reader.operation(at: $0).logged.operation }
    }
  }
}
