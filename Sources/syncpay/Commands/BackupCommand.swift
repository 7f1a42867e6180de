import ArgumentParser
import Audit
import Bytes
import CommandKit
import Evidence
import HostFiles
import PlainText
import SegmentLog

/// `syncpay backup`.
struct BackupCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Copy a running node's log, up to a checkpoint that a majority has signed.",
    discussion: """
      Takes a signed checkpoint that covers everything acknowledged before the command started, \
      copies the segments up to it over HTTP, cuts off everything after it, verifies every byte \
      and hash, replays the ledger and compares it with the checkpoint. Only then does the \
      directory get its final name. Until then it is DIRECTORY.partial and not a valid backup: \
      'syncpay restore' refuses it. An interrupted run continues where it stopped.

      The backup contains log/ with the segments, checkpoint, trust-policy (the nodes' keys as \
      this node reports them, or the file given with --policy), and SHA256SUMS for sha256sum -c. \
      All syncpay-audit commands can read it.

      With --incremental, a backup that is in the directory gets what is new. Only that is read, \
      and verified by its hashes and signatures, without a replay.

      Exit codes: 0 the backup is complete; 1 it does not match what was signed, or cannot be \
      written; 2 the node could not be reached; 9 a newer version wrote the log; 64 invalid \
      command line.

      Example: syncpay backup backups/monday --node http://127.0.0.1:5001
      """)

  @OptionGroup var nodes: NodeOptions

  @Argument(
    help: ArgumentHelp(
      "The backup's directory; must not exist yet, unless it is continued.", valueName: "directory")
  )
  var path: String

  @Option(
    help: ArgumentHelp(
      "Trust policy: whose signatures count (C2SP tlog-policy).", valueName: "file"))
  var policy: String?

  @Flag(help: "If the directory has a backup, add what is new to it.")
  var incremental = false

  func perform() async throws {
    HostMemory.keepFreed()
    let increment = incremental ? try BackupIncrement(of: path) : nil
    defer { increment?.clear() }
    let copied = try await nodes.withClient { client in
      var reasons: [String] = []
      let view = try await nodes.reach(client)
      guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
      for node in view.nodes {
        do throws(SourceLost) {
          let copied = try await LogCopy(client, node, timeout: self.nodes.timeoutDuration)
            .make(path, policyPath: policy, increment: increment)
          // For their metrics. A node that misses it changes nothing about the backup.
          for other in view.nodes {
            _ = try? await client.send(.post("/v1/backups", [:]), to: other, within: .seconds(2))
          }
          return copied
        } catch {
          guard case .unreachable(let reason) = error else { throw error.failure }
          reasons.append("\(node.name): \(reason)")
        }
      }
      throw CommandFailure(.unreachable, "no node sent its log: " + reasons.joined(separator: "; "))
    }
    let checkpoint = copied.checkpoint
    switch nodes.format {
    case .json:
      let result: JSONDocument = [
        "directory": .string(path), "segments": .number("\(copied.segmentCount)"),
        "bytes": .number("\(copied.byteCount)"),
        "last_sequence": .number("\(checkpoint.lastSequence.rawValue)"),
        "last_index": .number("\(checkpoint.index.rawValue)"),
      ]
      Terminal.data(result.description)
    case .table:
      Terminal.line(
        "\(path): \(ReportText.count(copied.segmentCount, "segment")), \(copied.byteCount) bytes, "
          + "\(ReportText.count(checkpoint.lastSequence.rawValue, "event")) up to batch "
          + "\(checkpoint.index.rawValue); verified up to its signed checkpoint.")
    }
  }
}

/// Why a log could not be copied from a node.
enum SourceLost: Error {
  /// Another node may have the log.
  case unreachable(String)
  /// Another node cannot help.
  case final(CommandFailure)

  var failure: CommandFailure {
    switch self {
    case .unreachable(let reason): CommandFailure(.unreachable, reason)
    case .final(let failure): failure
    }
  }
}

/// The content of a backup.
struct CopiedLog {
  let checkpoint: LogCheckpoint
  let segmentCount: Int
  let byteCount: UInt64
}

/// Copies one node's log into a backup.
struct LogCopy {
  private let client: NodeClient
  private let node: NodeAddress
  private let timeout: Duration

  /// A segment as listed by `GET /v1/log`.
  private struct Listed {
    let id: SegmentID
    let byteCount: UInt64
    let isSealed: Bool
  }

  init(_ client: NodeClient, _ node: NodeAddress, timeout: Duration) {
    self.client = client
    self.node = node
    self.timeout = timeout
  }

  /// Throws if the segments that were copied have an older format, which cannot be verified here.
  private func refuseOlderFormat(in partial: String) throws(SourceLost) {
    guard case .older(_, let format)? = OtherVersion(of: partial, in: PosixFileSystem()) else {
      return
    }
    throw .final(
      CommandFailure(
        .refused,
        "\(node.name) runs an older version, with format \(format). Remove \(partial), make the"
          + " backup with the syncpay of that version, and convert it with `syncpay upgrade`."))
  }

  /// Creates the backup at `path`.
  func make(_ path: String, policyPath: String?, increment: BackupIncrement?)
    async throws(SourceLost) -> CopiedLog
  {
    let (note, checkpoint) = try await newest()
    let policy = try await policy(policyPath)
    let succession = try await succession()
    let segments = try await listed().filter { $0.id.firstIndex <= checkpoint.index }
    let total = segments.reduce(0) { $0 + $1.byteCount }
    if let earlier = increment?.earlier, !segments.contains(where: { $0.id == earlier.last }) {
      throw .final(
        CommandFailure(
          .refused, "the log does not continue \(earlier.path), which stays as it was."))
    }
    do {
      increment?.clear()
      let backup = try BackupDirectory(making: increment?.staging ?? path, in: PosixFileSystem())
      try increment?.link(into: backup.partial)
      func fill() async throws {
        var done: UInt64 = 0
        for segment in segments where segment.id >= increment?.earlier.last ?? segment.id {
          try await copy(segment, to: backup, before: done, of: total)
          if done == 0 { try refuseOlderFormat(in: backup.partial) }
          done += segment.byteCount
        }
        try backup.finish(
          note, policy: policy, succession: succession, after: increment?.earlier,
          meter: Terminal.meter("verified"))
      }
      do { try await fill() } catch let problem as BackupProblem where backup.isResumed {
        // A full disk would only fill again. Every other failure may come from the old bytes.
        if case .audit(.file(let error)) = problem, error.operation == .write { throw problem }
        Terminal.note("What an earlier run left in \(backup.partial) is unusable: copying again.")
        try backup.discardSegments()
        try await fill()
      }
      try increment?.finish()
    } catch let failure as CommandFailure {
      throw .final(failure)
    } catch let lost as SourceLost {
      throw lost
    } catch let problem as BackupProblem {
      let reason: ExitReason = problem.isOfNewerVersion ? .newerVersion : .refused
      throw .final(CommandFailure(reason, problem.sentence))
    } catch {
      throw .unreachable("\(error)")
    }
    return CopiedLog(checkpoint: checkpoint, segmentCount: segments.count, byteCount: total)
  }

  /// A checkpoint that covers everything acknowledged before this call. Nodes sign about once a
  /// second.
  private func newest() async throws(SourceLost) -> (SignedNote, LogCheckpoint) {
    let status = try await get("/status?consistency=linearizable")
    guard let last = status.body?["last_sequence"]?.text.flatMap({ UInt64($0) }) else {
      throw .unreachable("its status cannot be read")
    }
    let clock = ContinuousClock()
    let end = clock.now + timeout
    while clock.now < end {
      let answer = try await get("/v1/checkpoint")
      guard let note = try? SignedNote(parsing: answer.text),
        let checkpoint = try? LogCheckpoint(note)
      else { throw .unreachable("its checkpoint is invalid") }
      if checkpoint.lastSequence.rawValue >= last { return (note, checkpoint) }
      do { try await clock.sleep(for: .milliseconds(50)) } catch { break }
    }
    throw .unreachable("no majority signed its log within the timeout")
  }

  private func policy(_ path: String?) async throws(SourceLost) -> String {
    guard let path else { return try await get("/v1/trust-policy").text }
    do throws(AuditError) {
      return try SignedCheckpoints.policy(path, in: GivenFiles()).description
    } catch {
      throw .final(CommandFailure(.usage, error.description))
    }
  }

  /// The signed changes of members; nil if the node has none yet.
  private func succession() async throws(SourceLost) -> String? {
    let answer: Answer
    do throws(NoAnswer) {
      answer = try await client.send(.get("/v1/succession"), to: node, within: timeout)
    } catch {
      throw .unreachable(error.reason)
    }
    return answer.isSuccess ? answer.text : nil
  }

  private func listed() async throws(SourceLost) -> [Listed] {
    let entries = try await get("/v1/log").body?["segments"]?.elements ?? []
    let segments = entries.compactMap { entry -> Listed? in
      guard let name = entry["name"]?.text, let id = SegmentID(fileName: name),
        let bytes = entry["bytes"]?.text.flatMap({ UInt64($0) }), let sealed = entry["sealed"]?.bool
      else { return nil }
      return Listed(id: id, byteCount: bytes, isSealed: sealed)
    }
    guard segments.count == entries.count, !segments.isEmpty else {
      throw .unreachable("its list of segments cannot be read")
    }
    return segments
  }

  /// Copies a segment. Of a sealed segment, copies only the part that an interrupted run has not
  /// copied.
  private func copy(
    _ segment: Listed, to backup: BackupDirectory<PosixFileSystem>, before: UInt64, of total: UInt64
  ) async throws {
    var offset = segment.isSealed ? backup.byteCount(of: segment.id) : 0
    if offset == 0 || offset > segment.byteCount {
      backup.remove(segment.id)
      offset = 0
    }
    while offset < segment.byteCount {
      let piece = try await get("/v1/log/\(segment.id.fileName)?offset=\(offset)").bytes
      let room = segment.byteCount - offset
      guard !piece.isEmpty else { throw SourceLost.unreachable("its log has become shorter") }
      try backup.write(
        Array(piece.prefix(Int(clamping: room))), to: segment.id, at: offset)
      offset += UInt64(piece.count)
      Terminal.progress("copied \(before + offset) of \(total) bytes from \(node.name)")
    }
  }

  private func get(_ path: String) async throws(SourceLost) -> Answer {
    let answer: Answer
    do throws(NoAnswer) {
      answer = try await client.send(.get(path), to: node, within: timeout)
    } catch {
      throw .unreachable(error.reason)
    }
    if answer.isDenial {
      throw .final(CommandFailure(.refused, "\(node.name): \(answer.sentence)"))
    }
    guard answer.isSuccess else { throw .unreachable(answer.sentence) }
    return answer
  }
}
