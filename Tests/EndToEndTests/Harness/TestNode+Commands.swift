import Foundation
import Testing

extension TestNode {
  /// The option that names this node to `syncpay`.
  var option: [String] { ["--node", "127.0.0.1:\(httpPort)"] }

  /// Runs `syncpay` at this node until it succeeds, and returns its output.
  @discardableResult
  func syncpay(_ arguments: String..., at address: [String]? = nil) throws -> String {
    var last: CommandResult?
    do {
      return try eventually("syncpay \(arguments) succeeds", seconds: 40) {
        last = try run("syncpay", arguments + (address ?? option))
        return last?.status == 0 ? last?.output.trimmingCharacters(in: .newlines) : nil
      }
    } catch {
      throw HarnessProblem("\(error)\n\(last?.description ?? "")")
    }
  }

  /// Pays 1 from `sender` to bob.
  func pay(_ id: String, from sender: String = "alice", key: String? = nil) throws -> HTTPReply {
    let body = #"{"transaction_id":"\#(id)","sender":"\#(sender)","receiver":"bob","amount":1}"#
    return try ask("POST", "/payment", body, key: key)
  }

  /// Sends one request with an API key or a token.
  func ask(_ method: String, _ target: String, _ body: String? = nil, key: String?) throws
    -> HTTPReply
  {
    try HTTPConnection(endpoint).request(
      method, target, body: body.map { Array($0.utf8) },
      headers: key.map { ["Authorization: Bearer \($0)"] } ?? [])
  }

  /// The flags that require authentication.
  var authenticationFlags: [String] {
    ["--set", "http.authentication=required", "--set", "admin.socket=\(data).sock"]
  }

  /// The option that names the socket of ``authenticationFlags``.
  var socketOption: [String] { ["--node", "unix:\(data).sock"] }
}

extension Cluster {
  /// Runs a script with bash in the cluster's directory. It must succeed.
  @discardableResult
  func bash(_ script: String) throws -> String {
    let result = try run("/usr/bin/env", ["-C", directory, "bash", "-ec", script], seconds: 120)
    guard result.status == 0 else { throw HarnessProblem("\(result)") }
    return result.output
  }

  /// Gives the nodes a resolver that answers every name itself: `dead…` fails after a minute,
  /// `slow…` is 127.0.0.1 after 1.5 s, `pool…` is 127.0.0.2 and 127.0.0.1, others 127.0.0.1.
  func replaceResolver() throws {
    try bash(
      """
      clang -shared -fPIC -D_GNU_SOURCE -x c -o resolver.so - <<'C'
      #include <dlfcn.h>
      #include <netdb.h>
      #include <string.h>
      #include <unistd.h>
      typedef struct addrinfo entry;
      int getaddrinfo(const char *name, const char *port, const entry *hints, entry **out) {
        __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
        if (!strncmp(name, "dead", 4)) return sleep(60), EAI_AGAIN;
        if (!strncmp(name, "slow", 4)) usleep(1500000);
        if (!strncmp(name, "pool", 4)) {
          if (real("127.0.0.2", port, hints, out)) return EAI_FAIL;
          while (*out) out = &(*out)->ai_next;
        }
        return real("127.0.0.1", port, hints, out);
      }
      C
      """)
    for node in nodes { node.setEnvironment(["LD_PRELOAD": directory + "/resolver.so"]) }
  }
}
