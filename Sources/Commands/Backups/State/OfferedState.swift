import Evidence
package import TerminalKit
import SyncpayClient
import Buckets
import Bytes
import SegmentLog
package import Trust

/// The nodes have snapshots, but only after the end of the backup's log.
package struct LaterStateError: Error, CustomStringConvertible {
  package var description: String {
    "the nodes have only snapshots that are later than this backup. Run it again"
  }
}

/// A node has sent a file that differs from the hash that it had signed.
private struct ChangedFileError: Error {
  let cause: StateError
}

/// The state that one node offers for a backup.
struct OfferedState {
  package let list: StateList
  private let source: BackupSource

  /// Gives `save` the state of the first node with which that succeeds. The node `preferred` comes
  /// first, because another node's files of ids all differ. Returns nil if no node has a snapshot.
  static func save(
    from sources: [BackupSource], preferring preferred: NodeID?, for end: LogCheckpoint,
    under trust: MemberTrust, _ save: (OfferedState) async throws -> Void
  ) async throws -> StateList? {
    var ordered: [BackupSource] = sources
    for (place, source) in sources.enumerated() where preferred != nil {
      if await source.number() == preferred { ordered.swapAt(0, place) }
    }
    var reasons = [String]()
    var hasNone = false
    var hasLater = false
    var hasFailed = false
    for source in ordered {
      func attempt(_ list: StateList) async throws -> StateList {
        hasFailed = true
        try list.verify(for: end, under: trust)
        try await save(OfferedState(list: list, source: source))
        return list
      }
      do {
        guard let list = try await source.stateList(through: end.index) else {
          if await source.hasSnapshot() { hasLater = true } else { hasNone = true }
          continue
        }
        do { return try await attempt(list) } catch let changed as ChangedFileError {
          guard let repaired = await source.repairedStateList(through: end.index) else {
            throw changed.cause
          }
          return try await attempt(repaired)
        }
      } catch SourceLost.unreachable(let reason) {
        reasons.append("\(source.name): \(reason)")
      } catch SourceLost.final(let failure) {
        throw failure
      } catch let error where error is StateError || error is ChangedFileError {
        hasFailed = true
        reasons.append("\(source.name): \((error as? ChangedFileError)?.cause ?? error)")
      }
    }
    if hasLater, !hasFailed { throw LaterStateError() }
    if hasNone, !hasFailed { return nil }
    throw CommandFailure(hasFailed ? .refused : .unreachable, reasons.joined(separator: "; "))
  }

  /// Returns the checked bytes of a part of a file.
  func bytes(of file: StateList.File, part: Int) async throws -> [UInt8] {
    Terminal.progress("copying \(file.name) from \(source.name)")
    let range: Range<Int> = file.range(ofPart: part)
    var bytes: [UInt8] = []
    while bytes.count < range.count {
      let path: String = "/v1/state/\(file.name)?offset=\(range.lowerBound + bytes.count)"
      let piece: [UInt8] = try await source.get(path, reading: .bytes).bytes
      guard !piece.isEmpty else { break }
      bytes += piece.prefix(range.count - bytes.count)
    }
    do { try file.check(bytes, part: part) } catch { throw ChangedFileError(cause: error) }
    return bytes
  }
}

extension BackupSource {
  fileprivate func number() async -> NodeID? {
    let body: JSONDocument? = try? await client.send(
      .get("/v1/members"), to: node, within: .seconds(2)
    ).body
    let own: JSONDocument? = body?["members"]?.elements?.first {
      $0["name"]?.text == body?["node_id"]?.text
    }
    return own?["id"]?.text.flatMap { UInt16($0) }.map { NodeID($0) }
  }

  fileprivate func hasSnapshot() async -> Bool {
    let answer: Answer? = try? await client.send(.get("/v1/state"), to: node, within: timeout)
    return answer?.body?["code"]?.text != "state_unknown"
  }

  /// Returns a new list, for which the node checks the files that it has sent, and makes corrupted
  /// ones again. Returns nil if that does not end in time.
  fileprivate func repairedStateList(through index: LogIndex) async -> StateList? {
    let deadline: ContinuousClock.Instant = .now + timeout
    repeat {
      if let list = try? await stateList(through: index) { return list }
    } while (try? await Task.sleep(for: .milliseconds(250))) != nil && .now < deadline
    return nil
  }

  /// Waits while the node hashes its files. Returns nil if it has no snapshot up to that batch.
  fileprivate func stateList(through index: LogIndex) async throws -> StateList? {
    while true {
      let answer: Answer
      do {
        answer = try await client.send(
          .get("/v1/state?last_index=\(index.rawValue)"), to: node, within: timeout)
      } catch {
        throw SourceLost.unreachable(error.reason)
      }
      if answer.isSuccess { return try StateList(parsing: Array(answer.text.utf8)) }
      let code: String? = answer.body?["code"]?.text
      if code == "state_unknown" { return nil }
      guard code == "state_preparing" else {
        throw StateError(
          answer.status == 404 ? "its version cannot send its state" : answer.sentence)
      }
      Terminal.progress("\(name) is still hashing the files of its state")
      try await Task.sleep(for: .milliseconds(200))
    }
  }
}

/// The result of saving the state in `backup --with-state`. The log is saved in any case.
package struct StateReport {
  /// The list of the saved files, or nil if no node has a snapshot or saving has failed.
  package private(set) var list: StateList?
  package private(set) var failure: CommandFailure?

  package init(of save: () async throws -> StateList?) async {
    do { list = try await save() } catch {
      let known: CommandFailure? = error as? CommandFailure ?? (error as? BucketError)?.failure
      failure = CommandFailure(
        known?.reason ?? .refused,
        "the log is saved, but no new state: \(known?.message ?? "\(error)")")
    }
  }

  package func show() throws(CommandFailure) {
    if let failure { throw failure }
    guard let list else {
      return Terminal.complain(
        "warning: no state is saved, because no node has a snapshot yet (snapshot.events_min).")
    }
    Terminal.complain(
      "note: the backup has the state of node \(list.node.rawValue) after event"
        + " \(list.lastSequence.rawValue)."
    )
  }
}
