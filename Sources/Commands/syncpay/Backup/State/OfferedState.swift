import Bytes
import CommandKit
import SegmentLog
import Trust

/// The state that one node offers for a backup.
struct OfferedState {
  let list: StateList
  private let source: BackupSource

  /// Gives `save` the state of the first node with which that succeeds. The node `preferred` comes
  /// first, because another node's files of ids all differ. Nil if no node has a snapshot.
  static func save(
    from sources: [BackupSource], preferring preferred: NodeID?, for end: LogCheckpoint,
    under trust: MemberTrust, _ save: (OfferedState) async throws -> Void
  ) async throws -> StateList? {
    var ordered: [BackupSource] = sources
    for (place, source) in sources.enumerated() where preferred != nil {
      if await source.number() == preferred { ordered.swapAt(0, place) }
    }
    var (reasons, hasNone, hasFailed) = ([String](), false, false)
    for source in ordered {
      do {
        guard let list = try await source.stateList(through: end.index) else {
          hasNone = true
          continue
        }
        hasFailed = true
        try list.verify(for: end, under: trust)
        try await save(OfferedState(list: list, source: source))
        return list
      } catch SourceLost.unreachable(let reason) {
        reasons.append("\(source.name): \(reason)")
      } catch SourceLost.final(let failure) {
        throw failure
      } catch let error as StateError {
        hasFailed = true
        reasons.append("\(source.name): \(error)")
      }
    }
    if hasNone, !hasFailed { return nil }
    throw CommandFailure(hasFailed ? .refused : .unreachable, reasons.joined(separator: "; "))
  }

  /// The checked bytes of a part of a file.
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
    try file.check(bytes, part: part)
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

  /// Waits while the node hashes its files. Nil if it has no snapshot up to that batch.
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
      Terminal.progress("\(name) hashes the files of its state")
      try await Task.sleep(for: .milliseconds(200))
    }
  }
}

/// The end of `backup --with-state`. The log is saved in any case.
struct StateReport {
  /// Nil if no node has a snapshot, and after a failure.
  private(set) var list: StateList?
  private(set) var failure: CommandFailure?

  init(of save: () async throws -> StateList?) async {
    do { list = try await save() } catch {
      let known: CommandFailure? = error as? CommandFailure
      failure = CommandFailure(
        known?.reason ?? .refused,
        "the log is saved, but no new state: \(known?.message ?? "\(error)")")
    }
  }

  func show() throws(CommandFailure) {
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
