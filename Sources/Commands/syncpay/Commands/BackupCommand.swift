import Backups
import TerminalKit
import SyncpayClient
import FoundationEssentials
import Buckets
import ArgumentParser
import Audit
import Bytes
import ClusterKit
import Evidence
import HostFiles
import PlainText
import SegmentLog
import Trust

/// `syncpay backup`.
struct BackupCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Copy a running node's log, up to a checkpoint that a majority has signed.",
    discussion: Help.text(
      example: "syncpay backup backups/monday --node http://127.0.0.1:5001",
      """
      The backup contains everything that was acknowledged before the command started. It is \
      called DIRECTORY.partial until it is verified, and an interrupted run continues where it \
      stopped. For s3://BUCKET/PREFIX, the command uses the usual AWS variables and the files in \
      ~/.aws, and never overwrites or deletes an object.

      Exit codes: 0 the backup is complete; 1 it does not match what was signed, or cannot be \
      written; 2 the node or the object store could not be reached; 9 a newer version wrote the \
      log; 64 invalid command line.

      More examples:
        syncpay backup s3://books/payments --follow --metrics 127.0.0.1:9465
      """,
      page: "Backups"))

  @OptionGroup var nodes: NodeOptions

  @Argument(
    help: ArgumentHelp(
      "s3://BUCKET/PREFIX, or a directory that must be new unless you pass --incremental.",
      valueName: "backup")
  )
  var path: String

  @Option(
    help: ArgumentHelp(
      "The trust policy with the keys to accept (C2SP tlog-policy).", valueName: "file"))
  var policy: String?

  @Flag(help: "Add the new events to the backup that the directory already has.")
  var incremental = false

  @Flag(help: "With --incremental or a bucket: check and repair all segments and the state.")
  var checkAll = false

  @Flag(help: "Also save a node's state, so that a restore need not replay the whole log.")
  var withState: Bool = false

  @Flag(help: "Keep a bucket up to date until the command is stopped.")
  var follow = false

  @Option(
    help: ArgumentHelp(
      "With --follow: the minimum number of seconds between two uploads; default: 1.",
      valueName: "seconds"))
  var interval: Double?

  @Option(help: ArgumentHelp("With --follow: serve GET /metrics here.", valueName: "host:port"))
  var metrics: String?

  @Flag(help: "List a bucket's histories or a directory's checkpoints without contacting a node.")
  var list = false

  @Flag(help: "With --list: show the backup's members as NUMBER=HOST:PORT instead.")
  var members: Bool = false

  @Flag(help: "Upload although the bucket has another ledger with this cluster's name.")
  var newLedger: Bool = false

  @Option(
    help: ArgumentHelp(
      "Have the store encrypt the objects: AES256, aws:kms or aws:kms:dsse.", valueName: "algorithm"
    ))
  var sse: String?

  @Option(help: ArgumentHelp("The KMS key for --sse; default: the store's own.", valueName: "id"))
  var sseKmsKeyId: String?

  func validate() throws {
    let isBucket = BucketURL.isMeant(by: path)
    guard isBucket && !list || !newLedger && sse ?? sseKmsKeyId == nil else {
      throw ValidationError("--new-ledger and --sse are for uploads to s3://BUCKET/PREFIX.")
    }
    guard isBucket || !path.contains(/^\w+:\/\//) else {
      throw ValidationError("A bucket is s3://BUCKET/PREFIX; AWS_ENDPOINT_URL names its store.")
    }
    guard isBucket || !follow else { throw ValidationError("--follow needs s3://BUCKET/PREFIX.") }
    guard follow || interval == nil && metrics == nil else {
      throw ValidationError("--interval and --metrics need --follow.")
    }
    guard (0.01...3600).contains(interval ?? 1) else {
      throw ValidationError("--interval must be 0.01 to 3600 seconds.")
    }
    guard list || !members else { throw ValidationError("--members needs --list.") }
    guard !list || !follow && !checkAll && !incremental && !withState else {
      throw ValidationError("--list cannot be combined with options that make a backup.")
    }
  }

  func perform() async throws {
    if members {
      return try BackupList.showMembers(of: path, as: nodes.format, patience: nodes.timeoutDuration)
    }
    if list { return try BackupList.show(path, as: nodes.format, patience: nodes.timeoutDuration) }
    HostMemory.keepFreed()
    try await BucketURL.isMeant(by: path) ? upload() : copy()
  }

  private func sources(_ client: NodeClient) async throws -> [BackupSource] {
    let view = try await nodes.reach(client)
    guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
    return view.nodes.map { BackupSource(client, $0, timeout: nodes.timeoutDuration) }
  }

  private func upload() async throws {
    // A follower tries again by itself, and reports each failure. A short --timeout is meant.
    let isBrief: Bool = follow || nodes.timeout < 10
    let url: BucketURL = try BucketURL(path)
    let store: BucketClient = try BucketClient(
      for: url, patience: max(nodes.timeoutDuration, isBrief ? .zero : BucketClient.usualPatience),
      encryption: ServerEncryption(algorithm: sse, key: sseKmsKeyId))
    let backup = BucketBackup(
      url, store, trusted: try policy.map(Self.policy), checksAll: checkAll,
      allowsNewLedger: newLedger)
    try await nodes.withClient { client in
      guard follow else { return try await uploadOnce(backup, client) }
      let follower = BackupFollower(backup.client)
      if let metrics { try await follower.serve(at: metrics) }
      let saving: Task<Void, any Error>? =
        withState ? Task { try await follower.saveStates() } : nil
      defer { saving?.cancel() }
      try await follower.run(backup, every: .seconds(interval ?? 1), nodes: nodes, client)
    }
  }

  private func uploadOnce(_ backup: BucketBackup, _ client: NodeClient) async throws {
    var (time, sources) = (Date.now.timeIntervalSince1970, try await sources(client))
    var history: BucketHistory = try await backup.run(from: &sources)
    await Self.announce(to: sources.map(\.node), client)
    history.show(completeAsOf: time, as: nodes.format)
    guard try withState || checkAll && !history.states().isEmpty else { return }
    try await StateReport {
      var triesLeft: Int = Self.stateTryCountMax
      while true {
        let upload: StateUpload = StateUpload(
          history: history, nodes: sources.map(\.node), client: client,
          timeout: nodes.timeoutDuration)
        triesLeft -= 1
        do { return try await upload.run(checksAll: checkAll) } catch is LaterStateError
          where triesLeft > 0
        {
          history = try await backup.run(from: &sources)
        }
      }
    }.show()
  }

  /// A busy node may replace all its snapshots during a long upload of the log. The log is then
  /// brought up to date so often, and each time takes less.
  private static let stateTryCountMax: Int = 5

  private func copy() async throws {
    let copied = try await nodes.withClient { client in
      let trusted = try policy.map(Self.policy)
      BackupOwner.become(of: path)
      if incremental { try BackupOwner.require(of: path) }
      let increment = incremental ? try BackupIncrement(of: path, checksAll: checkAll) : nil
      defer { increment?.clear() }
      if incremental, increment == nil, let obstacle = BackupIncrement.obstacle(at: path) {
        Terminal.complain("warning: the next run will fail, because \(obstacle)")
      }
      let sources = try await sources(client)
      let hasState: Bool = increment != nil && FileStatus(StateFolder(inBackup: path).path) != nil
      let copied = try await LogCopy.make(
        path, from: sources, policy: trusted, increment: increment,
        withState: withState || checkAll && hasState)
      await Self.announce(to: sources.map(\.node), client)
      return copied
    }
    let checkpoint = copied.checkpoint
    switch nodes.format {
    case .json:
      let result: JSONDocument = [
        "directory": .string(path), "segments": .number("\(copied.segmentCount)"),
        "bytes": .number("\(copied.byteCount)"),
        "last_sequence": .number("\(checkpoint.lastSequence.rawValue)"),
        "last_index": .number("\(checkpoint.index.rawValue)"),
        "segments_unread": .number("\(copied.unreadCount)"),
      ]
      Terminal.data(result.description)
    case .table:
      Terminal.line(
        "\(path): \(ReportText.count(copied.segmentCount, "segment")), \(copied.byteCount) bytes, "
          + "\(ReportText.count(checkpoint.lastSequence.rawValue, "event")) up to batch "
          + "\(checkpoint.index.rawValue); verified up to its signed checkpoint."
          + (copied.unreadCount == 0
            ? ""
            : " For \(ReportText.count(copied.unreadCount, "earlier segment")), only the "
              + "lengths were checked.")
      )
    }
    try copied.state?.show()
  }

  /// Notes the backup in the nodes' metrics. It does no harm if a node misses that.
  static func announce(to nodes: [NodeAddress], _ client: NodeClient) async {
    let leaders = await NodeReport.all(of: nodes, client: client, within: .seconds(2))
      .filter(\.isLeader).map(\.name)
    guard leaders.count < 2 else {
      return Terminal.complain(
        "warning: \(leaders.joined(separator: " and ")) are each a leader, and this backup "
          + "has the ledger of only one. Run syncpay doctor.")
    }
    var isForbidden: Bool = false
    for node in nodes {
      let answer = try? await client.send(.post("/v1/backups", [:]), to: node, within: .seconds(2))
      if answer?.status == 403 { isForbidden = true }
    }
    guard isForbidden else { return }
    Terminal.complain(
      "warning: the backup is complete, but reporting it to the nodes needs the role 'backup'. "
        + "Their metrics and syncpay doctor do not know of it.")
  }

  private static func policy(_ path: String) throws(CommandFailure) -> String {
    do throws(AuditError) {
      return try SignedCheckpoints.policy(path, in: GivenFiles()).description
    } catch {
      throw CommandFailure(.usage, error.description)
    }
  }
}
