import NIOSSL
import Logging
import NIOCore
import NIOHTTP1
import NodeAPI

/// Decides who may send a request, and lets the node answer it.
final class HTTPResponder: Sendable {
  let node: NodeResources
  /// Maximum length of a request's body, bytes.
  let bodyByteCountMax: Int
  /// The same for requests with many payments.
  private let batchByteCountMax: Int
  /// Limits the number of such requests at a time.
  let batches: RequestLimit
  private let access: ListenerAccess
  /// Nil if clients need no authentication.
  private let authenticator: Authenticator?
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
    self.authenticator = authenticator
    self.certificates = certificates
    access = configuration.access
    bodyByteCountMax = configuration.bodyByteCountMax
    batchByteCountMax = configuration.batchByteCountMax
    batches = RequestLimit(configuration.batchRequestsMax)
  }

  /// The longest body that an endpoint reads, bytes.
  func byteCountMax(of endpoint: Endpoint) -> Int {
    endpoint.takesMany ? batchByteCountMax : bodyByteCountMax
  }

  /// Who sent a request. Replaces the target by a problem if that party may not use it.
  func admit(_ facts: inout RequestFacts, on channel: any Channel) async -> RequestParty {
    let client = await certificates?.client(of: channel)
    facts.check(access, client, isKeyChecked: authenticator != nil)
    if let page = facts.page, case .success(let target) = facts.target,
      let refusal = access.refusal(target.endpoint, page: page),
      (try? await channel.nioSSL_tlsVersion().get()) == nil
    {
      facts.target = .failure(refusal)
    }
    guard let authenticator, case .success(let target) = facts.target else {
      var party: RequestParty = access.isLocal ? .local : .anyone
      party.mayAdminister = access.servesAdministration
      return party
    }
    do throws(HTTPProblem) {
      var party = try await authenticator.party(
        for: target.endpoint,
        Authenticator.Credentials(
          certificate: client, authorization: facts.authorization,
          address: channel.remoteAddress?.ipAddress),
        node.status.access(), catchUp: node.confirmAccess)
      party.mayAdminister = access.servesAdministration
      return party
    } catch {
      facts.target = .failure(error)
      return .anyone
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

  /// Answers a request whose client was admitted. `body`: the complete body, or nothing if the
  /// endpoint does not need it.
  func answer(
    _ facts: RequestFacts, from party: RequestParty, body: ByteBuffer, on channel: any Channel
  ) async -> HTTPAnswer {
    var answer: HTTPAnswer
    var again: EndpointRequest.Admission?
    if party.principal != nil {
      again = { () async throws(HTTPProblem) in try await self.admitAgain(facts, on: channel) }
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

  /// The header of an answer.
  func head(of answer: HTTPAnswer, id: String, closes: Bool) -> HTTPResponseHead {
    var fields: [(String, String)] = []
    fields.reserveCapacity(5)
    fields.append(("Content-Type", answer.contentType))
    fields.append(
      answer.stream == nil
        ? ("Content-Length", String(answer.pieces.reduce(answer.body.count) { $0 + $1.count }))
        : ("Cache-Control", "no-store"))
    fields.append(("Date", dates.text(unixSeconds: node.wallNanoseconds() / 1_000_000_000)))
    fields.append(("X-Request-Id", id))
    // Otherwise nginx holds events back until its buffer is full.
    if answer.stream != nil { fields.append(("X-Accel-Buffering", "no")) }
    if let seconds = answer.retryAfterSeconds { fields.append(("Retry-After", String(seconds))) }
    if let location = answer.location { fields.append(("Location", location)) }
    if answer.isPage { fields += HTTPAnswer.pageFields }
    if let allow = answer.allow { fields.append(("Allow", allow)) }
    // RFC 9110 §15.5.2 requires it.
    if answer.status == 401 { fields.append(("WWW-Authenticate", "Bearer")) }
    if answer.isIdempotencyHit { fields.append(("Idempotency-Hit", "true")) }
    if closes { fields.append(("Connection", "close")) }
    return HTTPResponseHead(
      version: .http1_1, status: HTTPResponseStatus(statusCode: answer.status),
      headers: HTTPHeaders(fields))
  }
}
