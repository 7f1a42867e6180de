import LedgerRecords
import Bytes
import ClockSync
import Console
import HybridTime
import PlainText
import NodeRuntime
import Telemetry

extension Endpoint {
  /// The console's files, and what it needs to know of its user and of the node.
  static let console = [
    Endpoint(
      "GET", "/v1/identity", for: AccessRole.allCases, "reports who the client is, and its rules"
    ) { request, node async throws(HTTPProblem) in
      let principal = request.party.principal
      let rules = principal.map { (node.status.access().table.rules[$0] ?? []).map(\.text) }
      return HTTPAnswer(
        200, ["principal": principal, "rules": rules, "sandbox": node.identity.isSandbox])
    },
    Endpoint(
      "GET", "/v1/findings", for: [.operate], "lists what syncpay doctor would find at this node"
    ) { _, node async throws(HTTPProblem) in
      let hasPrincipals: Bool = !node.status.access().table.isEmpty
      let idle: [String] = (try? await node.idlePermissions()) ?? []
      let findings: [Finding] = await node.findings(hasPrincipals: hasPrincipals, idle: idle)
      let access: JSONMembers = ["has_principals": hasPrincipals, "idle_permissions": idle]
      return HTTPAnswer(200, ["findings": findings.map(\.json), "access": access])
    },
    Endpoint("GET", "/console", for: [], "shows the console") { _, node async throws(HTTPProblem) in
      try node.page("index.html")
    },
    Endpoint("GET", "/console/{file}", for: [], "returns a file of the console") {
      request, node async throws(HTTPProblem) in try node.page(request.name)
    },
  ]
}

extension NodeResources {
  fileprivate func page(_ name: String) throws(HTTPProblem) -> HTTPAnswer {
    guard identity.hasConsole else {
      throw HTTPProblem(404, "console_off", "The setting http.console of this node is false")
    }
    guard let file = ConsoleFile(name) else { throw .unknownPath("/console/" + name) }
    var answer = HTTPAnswer(text: file.text)
    answer.contentType = file.type
    answer.isPage = true
    return answer
  }

  fileprivate func findings(hasPrincipals: Bool, idle: [String]) async -> [Finding] {
    let status = status.status()
    var own = ExaminedNode(
      identity.name,
      metrics: MetricText.prometheus(await metrics.metrics(ledger: nil, index: books?.state)))
    own.refusal = status.unavailability?.reason
    own.isOutdated = status.unavailability?.code == "outdated"
    own.now = Double(status.clock.correctedNanoseconds - (sandbox?.offsetNanoseconds ?? 0)) / 1e9
    own.clock = (status.clock.status.name, status.clock.reference.name)
    own.exposure = identity.exposure
    own.hasEarlierLevel = status.policy[.featureLevel] < FeatureLevel.current
    own.hasPrincipals = hasPrincipals
    own.idlePermissions = idle
    own.lenientRules = AccountRules.keys.filter { status.policy[$0] == 1 }.map(\.name)
    own.hasUnchosenRule = !AccountRules.keys.allSatisfy(status.policy.isSet)
    let silent = status.members.filter { $0.health == .down }.map {
      ExaminedNode(identity.name(of: $0.id), silence: "\(identity.name) cannot reach it")
    }
    let voterCount = status.members.count { $0.role == .voter }
    return Diagnosis([own] + silent, voterCount: voterCount).findings
  }
}

extension HTTPAnswer {
  /// The header fields of a page: it loads only its own files, asks only its own node, turns no
  /// text into markup, and is shown in no frame.
  package static let pageFields = [
    (
      "Content-Security-Policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'"
    ),
    ("X-Content-Type-Options", "nosniff"), ("Cross-Origin-Opener-Policy", "same-origin"),
    ("Referrer-Policy", "same-origin"), ("Cache-Control", "no-cache"),
  ]
}
