import Ledger
package import Bytes
import Glibc
import HostFiles
import NIOCore
package import NodeAPI
import Replica
package import SegmentLog

/// Why a node did not start. The description says what the operator must do.
package enum StartProblem: Error, CustomStringConvertible {
  /// Another process holds the lock of the data directory.
  case directoryTaken(String)
  /// The node has halted for this reason, as the file at `mark` says.
  case halted(reason: String, mark: String)
  /// The log cannot be opened in its present state.
  case log(LogError)
  /// Another version of syncpay wrote the data directory.
  case otherVersion(OtherVersion)
  /// A segment of the log is a link into the archive, and the file there does not exist.
  case archiveMissing(link: String, target: String)
  /// This batch is damaged here, and no other node has an intact copy.
  case everyCopyDamaged(LogIndex)
  /// This batch is damaged, and the node has no other members to ask.
  case onlyCopyDamaged(LogIndex)
  /// `--vouch-for-log` was given, but the node votes anyway, or its log is damaged.
  case nothingToVouchFor
  /// `--force-new-cluster` was given, but the node is already the only voter, or is not a voter.
  case nothingToForce
  /// `--force-new-cluster` was given, but these other members accept connections.
  case othersAnswer([String])
  /// A file operation failed.
  case file(FileError)
  /// An evidence file, such as the node's key, has contents that no node writes.
  case evidence(path: String)
  /// The files for TLS cannot be used.
  case certificate(TLSFileProblem)
  /// The file with an identity provider's keys cannot be used.
  case tokenKeys(TokenKeysProblem)
  /// The HTTP listener failed after it had started.
  case http(reason: String)
  /// An address cannot be bound.
  case bind(address: String, reason: String)
  /// A sandbox did not begin to accept payments in time.
  case sandboxNotReady(reasons: [String])

  /// The problem of the log in `directory` that could not be opened.
  init(opening error: LogError, in directory: String) {
    if let newer = error.newerVersion(in: directory) {
      self = .otherVersion(newer)
    } else if case .stopped(let index, RestoreError.ledger(let refusal)) = error,
      let reason = refusal.newerReason
    {
      self = .otherVersion(.newer(place: "batch \(index.rawValue) in \(directory)", reason: reason))
    } else if case .file(let file) = error, file.errno == ENOENT,
      let target = try? PosixFileSystem().linkTarget(file.path)
    {
      self = .archiveMissing(link: file.path, target: target)
    } else {
      self = .log(error)
    }
  }

  /// The exit status of the process.
  package var status: Int32 {
    if case .halted = self { return Halt.status }
    return if case .otherVersion(.newer) = self { OtherVersion.newerStatus } else { 1 }
  }

  /// The error message for the operator.
  package var description: String {
    switch self {
    case .directoryTaken(let directory):
      "another syncpayd runs on the data directory \(directory)"
    case .halted(let reason, let mark):
      "this node has halted (\(reason.isEmpty ? "the reason is in its log" : reason)). Find the"
        + " cause, then remove \(mark) and start it again"
    case .log(let error): "the log cannot be opened: \(error.sentence)"
    case .otherVersion(let version): version.sentence
    case .archiveMissing(let link, let target):
      "the archived segment \(target) does not exist. The node needs every segment, also those in"
        + " expired/. Mount the archive, or restore the file. If it is lost and another node has"
        + " it, remove the link \(link) and the other broken links beside it: the node then fetches"
        + " these segments"
    case .everyCopyDamaged(let index):
      "batch \(index.rawValue) of the log is corrupted on this node, and no other node has "
        + "an intact copy: all nodes were checked. The cluster cannot continue without this "
        + "batch. Nothing was discarded. Restore a copy of the segment from a backup or an "
        + "archive into one node's data directory"
    case .onlyCopyDamaged(let index):
      "batch \(index.rawValue) of the log is corrupted. It was committed, and this node is "
        + "alone: no other node has a copy. Nothing was discarded. Restore the segment from a "
        + "backup or an archive into the data directory. If there is none, start the node once "
        + "with --vouch-for-log: it continues without this batch and all later batches, and "
        + "keeps the original files"
    case .nothingToVouchFor:
      "--vouch-for-log is for one start of a node that does not vote because its disk lost "
        + "acknowledged log entries. This node votes, or its log is corrupted and must be "
        + "repaired first: start it without the flag"
    case .nothingToForce:
      "--force-new-cluster is for one start of a voter whose cluster has lost its majority"
        + " permanently. This node is already the only voter, or is not a voter: start it without"
        + " the flag"
    case .othersAnswer(let names):
      "--force-new-cluster is for a majority that is lost permanently, and"
        + " \(names.joined(separator: ", ")) can be reached: stop every other node first, or start"
        + " this node without the flag"
    case .file(let error): "\(error)"
    case .evidence(let path):
      "\(path) has invalid contents. Restore it from a copy. A lost private key cannot be "
        + "made again: without a copy, add the node under a new number"
    case .certificate(let problem): "TLS cannot be used: \(problem)"
    case .tokenKeys(let problem): "http.jwt_keys cannot be used: \(problem)"
    case .sandboxNotReady(let reasons):
      (["the sandbox did not become ready."] + reasons).joined(separator: " ")
    case .http(let reason): "the HTTP listener failed: \(reason)"
    case .bind(let address, let reason): "cannot listen on \(address): \(reason)"
    }
  }
}

/// Reason why a listener failed, as text.
func bindReason(_ error: any Error) -> String {
  (error as? IOError).map { systemErrorText($0.errnoCode) } ?? "\(error)"
}

extension TokenVerifier {
  /// Like `make`, with the errors of a start.
  static func reading(_ settings: TokenSettings?) async throws(StartProblem) -> TokenVerifier? {
    do { return try await make(settings) } catch { throw .tokenKeys(error) }
  }
}
