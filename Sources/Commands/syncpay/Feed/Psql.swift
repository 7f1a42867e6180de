import SyncpayClient
import TerminalKit
import Bytes
import CommandKit
import PlainText

/// Runs scripts in a PostgreSQL database, through `psql`.
struct Psql {
  /// A database error that a retry would not fix.
  struct Refusal: Error {
    /// The error's SQLSTATE, or empty if no connection was made.
    let state: String
    let message: String

    /// Whether the rows are its cause: their values, a constraint, a trigger or a limit.
    var isAboutRows: Bool { ["09", "22", "23", "27", "44", "54", "P0"].contains(state.prefix(2)) }
  }

  /// The SQLSTATE prefixes of transient errors: connections, a standby, conflicts, resources,
  /// locks, shutdowns, timeouts and system errors.
  private static let passingStates = ["08", "25", "40", "53", "55006", "55P03", "57", "58"]
  /// Why a connection is refused permanently. `psql` shows no SQLSTATE for that.
  private static let lastingCauses = [
    "authentication failed", "no password supplied", "does not exist", "pg_hba.conf",
    "permission denied", "not permitted to log in", ": invalid ", ":  invalid ",
    "unrecognized configuration", "certificate verify failed",
    "does not match host name", "does not support SSL", "no such database",
  ]

  private let url: String
  /// Whether the server must prove its name, unless the URL or a service file has an `sslmode`.
  private let demandsTLS: Bool

  /// Refuses a URL in which `psql` would take a part of the password for something else, and show
  /// that in its messages.
  init(url: String) throws(CommandFailure) {
    let form = #/[a-z]+://([^@/]*@)?((\[[^\]@/]*\]|[^@/?:,\[]*)(:\d*)?,?)*(/[^@?]*)?(\?.*)?/#
    guard url.utf8.count <= 4096, url.wholeMatch(of: form.repetitionBehavior(.possessive)) != nil,
      !url.contains(/%(?![0-9a-fA-F]{2})|%00/)
    else {
      throw CommandFailure(
        .usage,
        "--to must be postgres://USER@HOST:PORT/DATABASE. Put the password into PGPASSWORD,"
          + " or write %25, %40 and %2F for its %, @ and /.")
    }
    self.url = url
    demandsTLS = NodeOptions.environment("PGSSLMODE") == nil && !Self.isLocal(url)
  }

  /// Returns whether all servers that `psql` may try are on loopback or a socket. A service file
  /// may name any server.
  private static func isLocal(_ url: String) -> Bool {
    func decoded(_ text: Substring) -> String {
      let bytes: [[UInt8]] = text.matches(of: /%(..)|[^%]+/).map { match in
        match.1.flatMap { [UInt8](hexadecimal: String($0)) } ?? Array(match.0.utf8)
      }
      return String(decoding: bytes.joined(), as: UTF8.self)
    }
    let afterLogin: Substring = url.firstMatch(of: #/:\/\/(?:[^@\/]*@)?(.*)/#)?.1 ?? ""
    let authority: Substring = afterLogin.prefix { $0 != "/" && $0 != "?" }
    let hosts: [String] = authority.split(separator: ",", omittingEmptySubsequences: false).map {
      decoded($0.hasPrefix("[") ? $0.dropFirst().prefix { $0 != "]" } : $0.prefix { $0 != ":" })
    }
    var given: [String: String] = hosts == [""] ? [:] : ["host": hosts.joined(separator: ",")]
    for pair in afterLogin.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
      given[decoded(pair.prefix { $0 != "=" })] = decoded(pair.drop { $0 != "=" }.dropFirst())
    }
    func values(_ name: String) -> [String] {
      (given[name] ?? NodeOptions.environment("PG" + name.uppercased()) ?? "")
        .split(separator: ",").map(String.init)
    }
    return values("service").isEmpty
      && (values("host") + values("hostaddr")).allSatisfy {
        $0.hasPrefix("/") || $0.hasPrefix("@") || NodeAddress(host: $0, port: 0).isLoopback
      }
  }

  /// Quotes any text as an SQL expression.
  static func literal(_ bytes: some Sequence<UInt8>) -> String {
    "convert_from(decode('\(Array(bytes).base64)', 'base64'), 'UTF8')"
  }

  /// Runs a script in one transaction, and returns what it prints. No setting outlasts that,
  /// because a pool gives the connection to others. Throws a ``Refusal`` or a ``RelayDelay``.
  @discardableResult
  func run(_ script: String) async throws -> String {
    let whole = """
      BEGIN;
      SET LOCAL client_encoding = 'UTF8'; SET LOCAL client_min_messages = 'error';
      SET LOCAL idle_in_transaction_session_timeout = '60s';
      \(script)
      COMMIT;

      """
    let result: ChildProcess.Result
    do {
      result = try await ChildProcess.run(
        "psql", ["-XqAtw", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=verbose", "-d", url],
        input: Array(whole.utf8), variables: demandsTLS ? ["PGSSLMODE": "verify-full"] : [:],
        within: .seconds(120))
    } catch {
      throw CommandFailure(.refused, "psql cannot be run; on Debian it is in postgresql-client.")
    }
    guard result.exitCode != 0 else { return result.output }
    // Classes 00 and 01 are notices and warnings.
    if let error = result.output.firstMatch(of: /:  (?!0[01])([0-9A-Z]{5}): (.*)/) {
      guard Self.passingStates.contains(where: error.1.hasPrefix) else {
        throw Refusal(state: String(error.1), message: String(error.2))
      }
      throw RelayDelay(reason: "PostgreSQL: \(error.2)")
    }
    // Such a message quotes the URL or its parts.
    guard !result.output.contains("URI") else {
      throw CommandFailure(.usage, "psql does not understand the parameters in --to.")
    }
    let causes = result.output.split(separator: "\n").filter { line in
      !["\t", "DETAIL:", "HINT:"].contains(where: line.hasPrefix)
    }
    let shown =
      causes.prefix(1) + causes.dropFirst().filter { $0.hasPrefix("connection to server") }
    let message = (causes.isEmpty ? "no response in time" : shown.joined(separator: "; "))
      .replacing(
        url, with: "--to")
    // There is a line for each host.
    guard !causes.isEmpty,
      causes.allSatisfy({ line in Self.lastingCauses.contains { line.contains($0) } })
    else { throw RelayDelay(reason: "PostgreSQL: " + message) }
    let advice: String =
      demandsTLS && message.contains(/SSL|certificate/)
      ? ". A server on another host needs sslmode=verify-full, unless --to states another sslmode."
        + " Name its CA with sslrootcert=FILE" : ""
    throw Refusal(state: "", message: message + advice)
  }
}
