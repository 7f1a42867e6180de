import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import Evidence
import HostFiles
import NIOCore
import SegmentLog

/// `syncpay witness`: cosigns the checkpoints of one log.
struct WitnessCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "witness",
    abstract: "Cosign a cluster's checkpoints, and refuse a changed history.",
    discussion: Help.text(
      example: "syncpay witness --name audit.example.com --policy trusted.txt --state witness",
      """
      A witness of C2SP tlog-witness, for an auditor's own machine. It remembers the last \
      checkpoint, and cosigns a new one only if the log continues it. It sees no payments.

      At the start it prints the entry for the nodes' setting evidence.witnesses, and the line for \
      trust policies. A fork is reported on standard error, kept in the file 'fork' of its \
      directory, and makes GET /health return 409. GET /checkpoint returns the last checkpoint, \
      and so does /HASH/checkpoint, with the SHA-256 of its origin in hexadecimal.
      """,
      page: "Audit"))

  @Option(help: "The witness's name, which is part of its key.")
  var name: String

  @Option(
    help: ArgumentHelp(
      "The nodes' trust policy (GET /v1/trust-policy). It is read for each request.",
      valueName: "file"))
  var policy: String

  @Option(
    help: ArgumentHelp(
      "Signed membership changes since the policy (GET /v1/succession). Repeatable.",
      valueName: "file"))
  var succession: [String] = []

  @Option(
    help: ArgumentHelp(
      "The directory for the witness's key and its last checkpoint.", valueName: "directory"))
  var state = "syncpay-witness"

  @Option(help: ArgumentHelp("The address to listen on.", valueName: "host:port"))
  var listen = "127.0.0.1:7380"

  func perform() async throws {
    let server = try SmallServer(listen, option: "--listen")
    try Files.makeDirectory(state)
    let lock: DirectoryLock
    do { lock = try DirectoryLock(state) } catch {
      let reason =
        DirectoryLock.isTaken(error)
        ? "another witness is using the directory" : "it cannot be written"
      throw CommandFailure(.refused, "\(state): \(reason).")
    }
    let witness = try Witness(name: name, directory: state, policy: policy, succession: succession)
    let channel = try await server.listen(bodyByteCountMax: SignedNote.byteCountMax) {
      method, path, body in
      switch (method, path) {
      case ("POST", "/add-checkpoint"): witness.add(body)
      case ("GET", "/checkpoint"), ("GET", witness.monitorPath): witness.checkpoint
      case ("GET", "/health"): witness.health
      default: Witness.Answer(404, "use POST /add-checkpoint, GET /checkpoint or GET /health")
      }
    }
    Terminal.data(
      "For the nodes:  evidence.witnesses=\(server.address.url)#\(witness.key.description)")
    Terminal.data("For policies:   witness \(name) \(witness.key.description)")
    try await channel.closeFuture.get()
    _ = consume lock
  }
}
