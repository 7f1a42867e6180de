import NIOSSL
import Logging
import NIOCore
import NodeAPI

/// Decides who may send a request, and lets the node answer it.
final class HTTPResponder: Sendable {
  let node: NodeResources
  /// Maximum length of a request's body, bytes.
  let bodyByteCountMax: Int
  /// The same for requests with many payments.
  private let batchByteCountMax: Int
  /// The refusal of a request whose first line and fields exceed the parser's limits.
  let headTooLong: HTTPProblem
  /// Limits the number of such requests at a time.
  let batches: RequestLimit
  private let policy: AdmissionPolicy
  /// Nil if clients need no certificate.
  private let certificates: ClientCertificates?
  private let dates = DateCache()
  let log: RequestLog

  init(
    node: NodeResources, configuration: HTTPServerConfiguration, authenticator: Authenticator?,
    certificates: ClientCertificates?, logger: Logger
  ) {
    log = RequestLog(node, isLocal: configuration.access.isLocal, logger: logger)
    self.node = node
    self.certificates = certificates
    policy = AdmissionPolicy(configuration, authenticator: authenticator, node: node)
    bodyByteCountMax = configuration.bodyByteCountMax
    batchByteCountMax = configuration.batchByteCountMax
    headTooLong = .headTooLong(
      byteCountMax: configuration.headerByteCountMax, fieldCountMax: configuration.headerCountMax)
    batches = RequestLimit(configuration.batchRequestsMax)
  }

  /// The longest body that an endpoint reads, bytes.
  func byteCountMax(of endpoint: Endpoint) -> Int {
    endpoint.takesMany ? batchByteCountMax : bodyByteCountMax
  }

  /// Who sent a request. Replaces the target by a problem if that party may not use it.
  func admit(_ facts: inout RequestFacts, on channel: any Channel) async -> RequestParty {
    let client = await certificates?.client(of: channel)
    do throws(HTTPProblem) { try await policy.learnOfPrincipals(for: facts) } catch {
      facts.target = .failure(error)
    }
    let gate: AdmissionPolicy.Gate = policy.gate
    facts.check(gate.access, client, isKeyChecked: gate.authenticator != nil)
    if let page = facts.page, case .success(let target) = facts.target,
      let refusal = gate.access.refusal(target.endpoint, page: page),
      (try? await channel.nioSSL_tlsVersion().get()) == nil
    {
      facts.target = .failure(refusal)
    }
    guard let authenticator = gate.authenticator, case .success(let target) = facts.target else {
      return gate.limited(nil)
    }
    do throws(HTTPProblem) {
      let party = try await authenticator.party(
        for: target.endpoint,
        Authenticator.Credentials(
          certificate: client, authorization: facts.authorization,
          address: channel.remoteAddress?.ipAddress),
        node.status.access(), catchUp: node.confirmAccess)
      return gate.limited(party)
    } catch {
      facts.target = .failure(error.explained { node.status.status().unavailability })
      return .anyone
    }
  }

  /// The result of ``admit(_:on:)``, if it admits the client without waiting for anything.
  private func knownParty(_ given: RequestFacts, on channel: any Channel) -> RequestParty? {
    var (facts, client): (RequestFacts, CertificateVerdict?) = (given, nil)
    if let certificates {
      guard let known = certificates.knownClient(of: channel) else { return nil }
      client = known
    }
    guard !policy.mayLackPrincipals(for: facts) else { return nil }
    let gate: AdmissionPolicy.Gate = policy.gate
    facts.check(gate.access, client, isKeyChecked: gate.authenticator != nil)
    guard facts.page == nil, case .success(let target) = facts.target else { return nil }
    guard let authenticator = gate.authenticator else { return gate.limited(nil) }
    let credentials = Authenticator.Credentials(
      certificate: client, authorization: facts.authorization)
    return authenticator.knownParty(for: target.endpoint, credentials, node.status.access())
      .map(gate.limited)
  }

  /// Starts a short request without a task, or returns false. `completion` is called once, on the
  /// channel's event loop.
  func beginShort(
    _ facts: RequestFacts, body: ByteBuffer, on channel: any Channel,
    completion: @escaping @Sendable (ShortResult) -> Void
  ) -> Bool {
    guard case .success(let target) = facts.target, target.endpoint.hasShortcut,
      case .success(let content) = target.endpoint.hasBody
        ? facts.content(limit: byteCountMax(of: target.endpoint)) : .success(.json),
      let party = knownParty(facts, on: channel)
    else { return false }
    // A read must show nothing newer than its client's permissions, so it starts again if they
    // have changed meanwhile.
    var restart: (@Sendable () -> ShortResult?)?
    if !target.endpoint.hasBody, policy.mayChange(party) {
      restart = {
        guard self.knownParty(facts, on: channel) != party else { return nil }
        return .task { await self.answer(facts, from: nil, body: body, on: channel) }
      }
    }
    let loop: any EventLoop = channel.eventLoop
    return node.beginShort(
      target, from: party, body: body, content: content, key: facts.idempotencyKey,
      headers: facts.headers
    ) { [restart] pending in
      loop.execute { completion(restart?() ?? pending()) }
    }
  }

  /// The party that sent a request, with its present rights.
  private func admitAgain(
    _ facts: RequestFacts, on channel: any Channel
  ) async throws(HTTPProblem) -> RequestParty {
    var facts = facts
    let party = await admit(&facts, on: channel)
    _ = try facts.target.get()
    return party
  }

  /// Answers a request. `admitted`: its party, or nil if that is not known yet. `body`: the
  /// complete body, or nothing if the endpoint does not need it.
  func answer(
    _ given: RequestFacts, from admitted: RequestParty?, body: ByteBuffer, on channel: any Channel
  ) async -> HTTPAnswer {
    var facts: RequestFacts = given
    let party: RequestParty = if let admitted { admitted } else { await admit(&facts, on: channel) }
    var answer: HTTPAnswer
    var again: EndpointRequest.Admission?
    if policy.mayChange(party) {
      again = { [facts] () async throws(HTTPProblem) in
        try await self.admitAgain(facts, on: channel)
      }
    }
    switch facts.target {
    case .failure where facts.wayToConsole != nil && node.identity.hasConsole:
      answer = HTTPAnswer(text: "")
      (answer.status, answer.location) = (302, facts.wayToConsole)
    case .failure(let problem): answer = HTTPAnswer(problem)
    case .success(let target) where target.endpoint.hasBody:
      switch facts.content(limit: byteCountMax(of: target.endpoint)) {
      case .failure(let problem): answer = HTTPAnswer(problem)
      case .success(let content):
        answer = await node.answer(
          target, from: party, body: body, content: content, key: facts.idempotencyKey,
          headers: facts.headers,
          admitAgain: again)
      }
    case .success(let target):
      answer = await node.answer(target, from: party, headers: facts.headers, admitAgain: again)
    }
    if let refusal = facts.refusedAdministration(answer.status) {
      node.administration.noteRefused(
        refusal, of: channel.remoteAddress?.ipAddress ?? "a local socket")
    }
    return answer
  }

  /// The next piece of a stream, and whether it is the last.
  func piece(of stream: ResponseStream) async -> (bytes: [UInt8], isLast: Bool) {
    await withTaskExecutorPreference(globalConcurrentExecutor) {
      switch stream {
      case .list(let list): return (await list.next(), list.isOver)
      case .events(let events):
        do throws(HTTPProblem) { return (try await events.next(), false) } catch {
          return (EventStream.end(error), true)
        }
      }
    }
  }

  /// The value of the header field `Date`.
  var date: String { dates.text(unixSeconds: node.wallNanoseconds() / 1_000_000_000) }
}
