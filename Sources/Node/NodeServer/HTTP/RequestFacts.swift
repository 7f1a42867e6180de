import NIOHTTP1
import NodeAPI

/// Values from a request's header, collected in one pass over its fields.
struct RequestFacts: Sendable {
  var target: Result<EndpointTarget, HTTPProblem>
  /// What the client asked for, even if it may not use it.
  private let endpoint: Endpoint?
  private(set) var authorization: String?
  private(set) var idempotencyKey = IdempotencyKey()
  private(set) var headers = RequestHeaders()
  private(set) var requestID: String?
  /// The field of W3C Trace Context, as it was sent.
  private(set) var traceParent: String?
  /// Where a browser is sent that asks for `/`; nil for other requests.
  private(set) var wayToConsole: String?
  /// The host and port of the page that has sent it, if a browser may have.
  private(set) var page: String?
  private(set) var expectsContinue = false
  /// The method, as a label for metrics.
  let method: String
  /// Whether the connection is used again after the answer (RFC 9112 §9.3).
  private(set) var isKeptAlive: Bool
  /// Whether the request asks for another protocol. None is offered, but the parser reads nothing
  /// after such a request, so its connection is closed.
  private(set) var leavesHTTP: Bool
  /// Whether the client speaks HTTP/1.0, and so expects a close unless the answer says otherwise.
  let isOldVersion: Bool
  private var contentType: String?
  private var contentEncoding: String?
  private var contentLength: Int?
  private var isChunked = false

  init(_ head: HTTPRequestHead, isSandbox: Bool) {
    method = head.method.rawValue
    leavesHTTP = head.method == .CONNECT
    isKeptAlive = head.isKeepAlive
    isOldVersion = head.version.minor == 0
    // Earlier versions have no `Host` field. Some load balancers probe with HTTP/1.0.
    var (hostCount, host, browser) = (0, "", BrowserSigns())
    defer {
      if isOldVersion ? hostCount > 1 : hostCount != 1 { target = .failure(.hostsWrong(hostCount)) }
      // HTTP/1.0 has no chunks, so the end of such a body is in doubt (RFC 9112 §6.1).
      if leavesHTTP || (isOldVersion && isChunked) { isKeptAlive = false }
    }
    do throws(HTTPProblem) {
      let found = try EndpointTable.find(
        method: method, target: Self.originForm(head.uri), isSandbox: isSandbox)
      (target, endpoint) = (.success(found), found.endpoint)
    } catch {
      (target, endpoint) = (.failure(error), nil)
    }
    for (name, value) in head.headers {
      switch Name(name) {
      case .host: (hostCount, host) = (hostCount + 1, value)
      case .authorization:
        if authorization != nil { target = .failure(.authorizationTwice) }
        authorization = value
      case .contentType: contentType = value
      case .contentEncoding: contentEncoding = value
      case .contentLength: contentLength = Int(value)
      case .transferEncoding: isChunked = true
      // A client of HTTP/1.0 would take the interim answer for the final one (RFC 9110 §10.1.1).
      case .expect: expectsContinue = !isOldVersion && value.lowercased() == "100-continue"
      case .idempotencyKey: idempotencyKey.values.append(value)
      case .accept:
        if endpoint === Endpoint.feed[0], value.lowercased().contains(RequestHeaders.eventsType) {
          headers.acceptsEvents = true
        } else if endpoint == nil, head.method == .GET, value.hasPrefix("text/html") {
          wayToConsole = ["/": "console", "/console/": "../console"][head.uri]
        }
      case .origin: page = value.hasPrefix("http://") ? String(value.dropFirst(7)) : nil
      case .userAgent: browser.agent = value
      case .acceptLanguage: browser.hasLanguage = true
      case .priority: browser.hasPriority = true
      case .fetchSite, .referer: browser.namesPage = true
      case .lastEventID: headers.lastEventID = value
      case .ledger: headers.ledger = value
      case .requestID: requestID = value
      case .traceParent: traceParent = value
      case .upgrade: leavesHTTP = true
      case nil: idempotencyKey.note(unknownHeader: name)
      }
    }
    if browser.areClear { page = host }
  }

  /// A page's own reads have no `Origin`, so other fields must show the browser.
  private struct BrowserSigns {
    var agent = ""
    var hasLanguage = false
    var hasPriority = false
    var namesPage = false

    /// In Firefox a page can change `User-Agent`, but cannot remove the language and the priority.
    /// Libraries send at most one of these two. PowerShell and monitors call themselves Mozilla.
    var areClear: Bool {
      namesPage || hasLanguage && hasPriority
        || agent.utf8.starts(with: "Mozilla/".utf8)
          && (hasLanguage || !["PowerShell", "compatible;"].contains { agent.contains($0) })
    }
  }

  /// The fields that matter here.
  private enum Name: String, CaseIterable {
    case host, authorization, expect, upgrade, accept, origin, priority, referer
    case userAgent = "user-agent"
    case acceptLanguage = "accept-language"
    case fetchSite = "sec-fetch-site"
    case lastEventID = "last-event-id"
    case requestID = "x-request-id"
    case traceParent = "traceparent"
    case ledger = "syncpay-ledger"
    case contentType = "content-type"
    case contentEncoding = "content-encoding"
    case contentLength = "content-length"
    case idempotencyKey = "idempotency-key"
    case transferEncoding = "transfer-encoding"

    private static let byLength: [[(name: Name, bytes: [UInt8])]] = (0...17).map { length in
      allCases.filter { $0.rawValue.utf8.count == length }.map { ($0, Array($0.rawValue.utf8)) }
    }

    /// Finds a name in any case (RFC 9110 §5.1); nil for other fields.
    init?(_ given: String) {
      var text: String = given
      let found: Name? = text.withUTF8 { bytes in
        guard bytes.count < Self.byLength.count else { return nil }
        return Self.byLength[bytes.count].first { known in
          known.bytes.elementsEqual(bytes) { $0 == ($1 < 0x41 ? $1 : $1 | 0x20) }
        }?.name
      }
      guard let found else { return nil }
      self = found
    }
  }

  /// The path and query of a request target. Clients of proxies send them after the scheme and the
  /// authority (RFC 9112 §3.2.2).
  private static func originForm(_ target: String) -> String {
    guard target.utf8.first != UInt8(ascii: "/"),
      let scheme = target.firstRange(of: "://"), scheme.lowerBound != target.startIndex
    else { return target }
    let rest = target[scheme.upperBound...]
    guard let start = rest.firstIndex(where: { $0 == "/" || $0 == "?" }) else { return "/" }
    return (rest[start] == "?" ? "/" : "") + rest[start...]
  }

  /// Replaces the target by a problem if the client may not use it.
  mutating func check(
    _ access: ListenerAccess, _ client: ClientCertificates.Verdict?, isKeyChecked: Bool
  ) {
    guard case .success(let found) = target else { return }
    let hasKey = isKeyChecked && authorization != nil
    if let refusal = access.refusal(found.endpoint, client, hasKey: hasKey) {
      target = .failure(refusal)
    } else if hasKey {
      page = nil
    }
  }

  /// Whether the answer may wait for new events.
  var mayWait: Bool {
    guard case .success(let target) = target, endpoint === Endpoint.feed[0] else { return false }
    return headers.acceptsEvents || target.query.contains("wait=")
  }

  /// The endpoint's path, as a label for metrics.
  var route: String {
    if case .success(let target) = target { target.endpoint.path } else { NodeCounters.noRoute }
  }

  /// The request and the reason, if it would have changed the cluster and its client was refused.
  func refusedAdministration(_ status: Int) -> String? {
    guard let endpoint, endpoint.changesCluster, [401, 403, 429].contains(status) else {
      return nil
    }
    let reason = if case .failure(let problem) = target { problem.code } else { "\(status)" }
    return "\(endpoint.method) \(endpoint.path): \(reason)"
  }

  /// Whether the body has more than `limit` bytes, or an unknown length.
  func hasLongBody(over limit: Int) -> Bool { isChunked || contentLength ?? 0 > limit }

  /// Whether the body is of no use, because of a problem or because the endpoint reads none.
  /// `limit`: maximum length that an endpoint reads, bytes.
  func ignoresBody(limit: (Endpoint) -> Int) -> Bool {
    guard case .success(let target) = target, target.endpoint.hasBody,
      case .success = content(limit: limit(target.endpoint))
    else { return true }
    return false
  }

  /// The form of the body; a problem if the header fields that describe it are not valid.
  func content(limit: Int) -> Result<BodyContent, HTTPProblem> {
    guard contentLength ?? 0 <= limit else { return .failure(.bodyTooLarge(limit: limit)) }
    if let contentEncoding, contentEncoding.lowercased() != "identity" {
      return .failure(.contentEncoded(contentEncoding))
    }
    // A web page of any origin can send a request without a body, so browsers must send JSON.
    if endpoint === Endpoint.sandboxReset, page == nil, !hasLongBody(over: 0) {
      return .success(.json)
    }
    let wanted = endpoint?.contents ?? []
    guard let contentType else { return .failure(.contentTypeMissing(wanted)) }
    guard let content = wanted.first(where: { $0.isNamed(by: contentType) }) else {
      return .failure(.contentTypeWrong(contentType, wanted))
    }
    return .success(content)
  }
}
