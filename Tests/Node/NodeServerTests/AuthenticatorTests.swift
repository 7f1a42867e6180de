import LedgerRecords
import Bytes
import Certificates
import Glibc
import HybridTime
import Synchronization
import Telemetry
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct AuthenticatorTests {
  private static let now: Int64 = 1_800_000_000

  /// Two principals with one API key each; the second key expires now ± a day.
  private struct Party {
    var state = AccessState()
    let shop: String
    let bank: String

    init(rules: [String: [String]]) throws {
      var random = SeededGenerator(seed: 3)
      let keys = [APIKeyText(using: &random), APIKeyText(using: &random)]
      (shop, bank) = (keys[0].text, keys[1].text)
      var facts = ClusterFacts()
      let stamp = Stamp(
        ClockReading(
          rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 0, epoch: 0,
          status: .synchronized, reference: .cluster), of: NodeID(1))
      var actions = try rules.map { name, texts in
        AccessAction.setRules(
          principal: name, try texts.map { try #require(AccessRule(text: $0)) }.sorted())
      }
      actions += [
        .addKey(APIKey(id: keys[0].id, principal: "shop", secretHash: keys[0].hash)),
        .addKey(
          APIKey(
            id: keys[1].id, principal: "bank", secretHash: keys[1].hash,
            expiresNanoseconds: AuthenticatorTests.now * 1_000_000_000)),
      ]
      for action in actions {
        AccessChange(stamp: stamp, requester: "", action: action)
          .change(&facts, at: EventSequence(1))
      }
      state.table = facts.access
    }
  }

  private static func authenticator(
    _ mode: AuthenticationMode = .required, bound: Int64 = 1, counters: NodeCounters = .init(),
    seconds: @escaping @Sendable () -> Int64 = { now }
  ) -> Authenticator {
    Authenticator(mode, counters: counters) { seconds() - bound...seconds() + bound }
  }

  private static func endpoint(_ method: String, _ target: String) throws -> Endpoint {
    try EndpointTable.find(method: method, target: target).endpoint
  }

  /// The code of the refusal; nil if the request is accepted.
  private static func refusal(
    _ authenticator: Authenticator, _ target: (String, String) = ("POST", "/payment"),
    key: String? = nil, certificate: ClientCertificates.Verdict? = nil, with state: AccessState
  ) async throws -> String? {
    let credentials = Authenticator.Credentials(
      certificate: certificate, authorization: key.map { "Bearer \($0)" }, address: "10.0.0.1")
    let endpoint = try endpoint(target.0, target.1)
    do throws(HTTPProblem) {
      _ = try await authenticator.party(for: endpoint, credentials, state)
      return nil
    } catch {
      return error.code
    }
  }

  @Test func `every refusal has its reason`() async throws {
    let party = try Party(rules: ["shop": ["pay=shop/"], "bank": ["audit"]])
    let state = party.state
    let certificate = ClientCertificates.Verdict.success(.client(cluster: "test", name: "shop"))
    let strict = Self.authenticator()
    #expect(try await Self.refusal(strict, with: state) == "credentials_missing")
    #expect(try await Self.refusal(strict, key: party.shop, with: state) == nil)
    #expect(try await Self.refusal(strict, certificate: certificate, with: state) == nil)
    #expect(
      try await Self.refusal(strict, key: party.shop, certificate: certificate, with: state) == nil)
    #expect(
      try await Self.refusal(strict, key: party.bank, certificate: certificate, with: state)
        == "credentials_disagree")
    #expect(try await Self.refusal(strict, key: party.bank, with: state) == "role_missing")
    #expect(try await Self.refusal(strict, ("GET", "/v1/log"), key: party.bank, with: state) == nil)
    #expect(
      try await Self.refusal(strict, ("GET", "/v1/log"), key: party.shop, with: state)
        == "role_missing")
    #expect(
      try await Self.refusal(strict, key: "eyJhbGciOiJub25lIn0.e30.", with: state)
        == "api_key_invalid")
    #expect(
      try await Self.refusal(
        strict, certificate: .success(.client(cluster: "test", name: "nobody")), with: state)
        == "role_missing")
    // U+212A is the sign for kelvin. Swift takes it for a K.
    let kelvin = ClientCertificates.Verdict.success(.client(cluster: "test", name: "\u{212A}asse"))
    let known = try Party(rules: ["Kasse": ["pay"], "shop": ["pay"], "bank": ["pay"]]).state
    #expect(
      try await Self.refusal(strict, certificate: kelvin, with: known) == "role_missing")
    #expect(
      try await Self.refusal(
        strict, certificate: .success(.node(cluster: "test", number: 1)), with: state)
        == "certificate_refused")
    #expect(try await Self.refusal(strict, ("GET", "/readyz"), with: state) == nil)
  }

  @Test func `a node that accepts tokens also accepts API keys`() async throws {
    let provider = TokenVerifierTests.Provider()
    defer { unlink(provider.file) }
    try provider.publish()
    let party = try Party(rules: [
      "shop": ["pay"], "bank": ["pay"], Authenticator.tokenPrefix + "shop": ["pay"],
    ])
    let both = Authenticator(.required, tokens: try await provider.verifier(), counters: .init()) {
      Self.now...Self.now
    }
    #expect(try await Self.refusal(both, key: provider.token(), with: party.state) == nil)
    #expect(try await Self.refusal(both, key: party.shop, with: party.state) == nil)
    #expect(try await Self.refusal(both, key: "wrong", with: party.state) == "api_key_invalid")
  }

  @Test func `a key expires when no possible time is before its end`() async throws {
    let party = try Party(rules: ["shop": ["pay"], "bank": ["pay"]])
    for (bound, offset, isValid) in [(1, -10, true), (1, 10, false), (20, 10, true), (5, 5, false)]
    {
      let authenticator = Self.authenticator(bound: Int64(bound)) { Self.now + Int64(offset) }
      let code = try await Self.refusal(authenticator, key: party.bank, with: party.state)
      #expect(code == (isValid ? nil : "api_key_invalid"), "\(bound) \(offset)")
    }
  }

  @Test func `without a leader for five seconds no credentials are accepted`() async throws {
    let party = try Party(rules: ["shop": ["pay"], "bank": ["pay"]])
    var state = party.state
    state.leaderlessNanoseconds = 4_900_000_000
    #expect(try await Self.refusal(Self.authenticator(), key: party.shop, with: state) == nil)
    state.leaderlessNanoseconds = 5_000_000_000
    #expect(
      try await Self.refusal(Self.authenticator(), key: party.shop, with: state) == "access_unknown"
    )
  }

  @Test func `optional authentication serves clients without a key, and checks the others`()
    async throws
  {
    let party = try Party(rules: ["shop": ["pay"], "bank": ["audit"]])
    let optional = Self.authenticator(.optional)
    #expect(try await Self.refusal(optional, with: party.state) == nil)
    let certificate = ClientCertificates.Verdict.success(.client(cluster: "test", name: "old"))
    #expect(try await Self.refusal(optional, certificate: certificate, with: party.state) == nil)
    #expect(try await Self.refusal(optional, key: "wrong", with: party.state) == "api_key_invalid")
    #expect(try await Self.refusal(optional, key: party.bank, with: party.state) == "role_missing")
  }

  @Test func `many invalid keys from one address are answered 429, and valid ones stay valid`()
    async throws
  {
    let party = try Party(rules: ["shop": ["pay"], "bank": ["audit"]])
    let second = Mutex<UInt64>(7)
    let counters = NodeCounters()
    let limit = FailureLimit { second.withLock { $0 } }
    let authenticator = Authenticator(.required, counters: counters, failures: limit) {
      Self.now...Self.now
    }
    for _ in 0..<FailureLimit.perSecondMax {
      #expect(
        try await Self.refusal(authenticator, key: "wrong", with: party.state) == "api_key_invalid")
    }
    #expect(
      try await Self.refusal(authenticator, key: "wrong", with: party.state) == "too_many_failures")
    #expect(try await Self.refusal(authenticator, key: party.shop, with: party.state) == nil)
    second.withLock { $0 += 1 }
    #expect(
      try await Self.refusal(authenticator, key: "wrong", with: party.state) == "api_key_invalid")
    #expect(
      counters.authenticationFailures.all["api_key"] == UInt64(FailureLimit.perSecondMax + 2))
  }

  @Test func `only a socket or a known principal changes the rights of clients`() throws {
    #expect(throws: HTTPProblem.self) { try RequestParty.anyone.requireKnown() }
    try RequestParty.local.requireKnown()
    try #require(RequestParty("a", [AccessRule(.access)], roles: [.access])).requireKnown()
  }

  @Test func `a rule covers the accounts that begin with its prefix`() throws {
    let rules = ["pay=shop/", "pay=bank", "read:balance"].compactMap { AccessRule(text: $0) }
    let payer = try #require(RequestParty("shop", rules, roles: [.pay]))
    for (account, isCovered) in [("shop/1", true), ("bank", true), ("shop", false), ("x", false)] {
      #expect(payer.covers(Array(account.utf8)) == isCovered, "\(account)")
    }
    #expect(throws: HTTPProblem.self) { try payer.require(nil, field: "account") }
    let reader = try #require(RequestParty("shop", rules, roles: [.readBalances]))
    #expect(reader.covers([]) && reader.prefixes == nil)
    #expect(RequestParty("shop", rules, roles: [.audit]) == nil)
  }
}
