import AsyncHTTPClient
import Bytes
import Glibc
import HybridTime
import NIOCore
import NIOHTTP1
import NIOSSL
import PlainText

/// A node's HTTP answer.
package struct Answer: Sendable {
  /// The HTTP status.
  package let status: Int
  /// The body as JSON; `nil` when it is not JSON.
  package let body: JSONDocument?
  /// The body as text.
  package let text: String
  /// The body.
  package let bytes: [UInt8]
  /// The delay in `Retry-After`; nil if absent.
  package let retryAfter: Duration?

  /// An answer from its parts.
  package init(
    status: Int, body: JSONDocument?, text: String, bytes: [UInt8], retryAfter: Duration?
  ) {
    self.status = status
    self.body = body
    self.text = text
    self.bytes = bytes
    self.retryAfter = retryAfter
  }

  /// Whether the status is 2xx.
  package var isSuccess: Bool { (200..<300).contains(status) }

  /// Whether it looks like a node's. That suffices for reads; operations need ``nodeErrorCode``.
  package var isOfNode: Bool { body?["code"]?.text != nil || body?["node_id"]?.text != nil }

  /// Whether the same request may succeed later or at another node. Payments carry their id, so it
  /// is always safe to send one again.
  package var isWorthRetrying: Bool { Self.isTransient(status: status, code: body?["code"]?.text) }

  /// Whether a node refuses the client's credentials, or their use for this request.
  package var isDenial: Bool {
    isOfNode && ([401, 403].contains(status) || body?["code"]?.text == "too_many_failures")
  }

  /// The node's error message with its code.
  package var sentence: String {
    let sentence = body?["error"]?.text ?? "the node responded with \(status)"
    guard let code = body?["code"]?.text else { return sentence.printable }
    return "\(sentence) (\(code))".printable
  }
}

/// A request to a node.
package struct NodeRequest: Sendable {
  /// GET or POST.
  package let method: String
  /// The path with its query.
  package let path: String
  /// The body; nil for none.
  package let body: [UInt8]?
  /// The media type of the body.
  package let contentType: String
  /// Further header fields.
  package var headers: [(name: String, value: String)] = []
  /// What is needed of the answer.
  package var reading = Reading.parsed

  /// How much of an answer is read.
  package enum Reading: Sendable {
    /// The body as bytes, as text and as JSON.
    case parsed
    /// Of a success only ``Answer/bytes``.
    case bytes
    /// The head. It counts whatever becomes of the body.
    case head
  }

  /// A request from its parts.
  package init(
    method: String, path: String, body: [UInt8]?, contentType: String = "application/json"
  ) {
    self.method = method
    self.path = path
    self.body = body
    self.contentType = contentType
  }

  /// A GET request. Parameters without a value are omitted.
  package static func get(_ path: String, _ query: [(String, String?)] = []) -> NodeRequest {
    let pairs = query.compactMap { name, value in
      value.map { name.queryEncoded + "=" + $0.queryEncoded }
    }
    let tail = pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")
    return NodeRequest(method: "GET", path: path + tail, body: nil)
  }

  /// A POST request with a JSON body.
  package static func post(_ path: String, _ body: JSONDocument) -> NodeRequest {
    NodeRequest(method: "POST", path: path, body: Array(body.description.utf8))
  }
}

/// Files for HTTPS, all in PEM form.
package struct ClientTLSFiles: Sendable {
  /// Certificates of the authorities that issue the nodes' certificates; nil for the system's.
  package var authorities: String?
  /// The client's certificate; nil without one.
  package var certificate: String?
  /// The private key of the client's certificate.
  package var key: String?

  /// Files for a client; by default none.
  package init(authorities: String? = nil, certificate: String? = nil, key: String? = nil) {
    self.authorities = authorities
    self.certificate = certificate
    self.key = key
  }

  /// The configuration of TLS with these files.
  fileprivate func configuration() throws(ClientError) -> TLSConfiguration {
    var tls = TLSConfiguration.makeClientConfiguration()
    // The library's default lacks Ed25519 and P-521. The last three are for proxies with TLS 1.2.
    tls.verifySignatureAlgorithms = [
      .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
      .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256, .rsaPkcs1Sha384,
      .rsaPkcs1Sha512,
    ]
    func read<Value>(_ path: String, _ read: (String) throws -> Value) throws(ClientError)
      -> Value
    {
      do { return try read(path) } catch {
        throw .invalidOptions("\(path) cannot be read, or is not in PEM format.")
      }
    }
    if let authorities {
      tls.trustRoots = .certificates(try read(authorities, NIOSSLCertificate.fromPEMFile))
    }
    guard let certificate, let key else {
      guard certificate == nil, key == nil else {
        throw .invalidOptions("a client certificate and its key must be specified together.")
      }
      return tls
    }
    tls.certificateChain = try read(certificate, NIOSSLCertificate.fromPEMFile).map {
      .certificate($0)
    }
    tls.privateKey = .privateKey(try read(key) { try NIOSSLPrivateKey(file: $0, format: .pem) })
    return tls
  }
}

/// Where a client sends its key without TLS. Members announce their own addresses, so the user's
/// addresses decide that for all of them.
package enum PlainKeyUse: Sendable {
  case nowhere, onLoopback, anywhere

  /// `isStated`: whether the user has asked for plain HTTP.
  package init(seeds: [NodeAddress], isStated: Bool) {
    let isSecure: Bool = seeds.contains { $0.url.hasPrefix("https:") }
    self = isSecure ? .nowhere : isStated ? .anywhere : .onLoopback
  }

  func allows(_ node: NodeAddress) -> Bool {
    self == .anywhere || node.isSocket || node.url.hasPrefix("https:")
      || self == .onLoopback && node.isLoopback
  }
}

/// Sends requests to nodes over persistent connections.
package struct NodeClient: Sendable {
  /// Maximum size of an answer, bytes. A larger answer is an error; nodes limit the size of their
  /// pages.
  private static let answerBytesMax = 64 << 20
  private static let agent = "syncpay/\(Release.version)"

  private let http: HTTPClient
  /// The event loop of all blocking requests and of their connections.
  ///
  /// HAZARD: if a request runs on another loop than its connection, AsyncHTTPClient 1.37 returns
  /// the connection to its pool after a hop, and traps if the connection has closed meanwhile.
  private let blockingLoop: any EventLoop
  /// Sent with every request; nil for none.
  var apiKey: String?
  private let plainKeyUse: PlainKeyUse
  private let proxy: HTTPProxy?
  private let hasCertificate: Bool

  /// Whether it identifies itself, so that a node may limit what it sees.
  package var hasCredentials: Bool { apiKey != nil || hasCertificate }

  /// Runs `body` with a client and closes the client afterwards. `tls`: files for HTTPS.
  /// `apiKey`: sent with every request that `plainKeyUse` allows.
  package static func with<Result>(
    connectionsPerNode: Int = 64, tls: ClientTLSFiles = ClientTLSFiles(),
    apiKey: String? = nil,
    plainKeyUse: PlainKeyUse = .anywhere, _ body: (NodeClient) async throws -> Result
  ) async throws -> Result {
    try await NodeClient(
      connectionsPerNode: connectionsPerNode, tls: tls, apiKey: apiKey, plainKeyUse: plainKeyUse
    ).closing(after: body)
  }

  /// Runs `body`, and closes the client afterwards.
  package func closing<Result>(after body: (NodeClient) async throws -> Result) async throws
    -> Result
  {
    do {
      let result = try await body(self)
      await close()
      return result
    } catch {
      await close()
      throw error
    }
  }

  /// A client that must be closed. `silence`: a request ends after so long without a byte.
  package init(
    connectionsPerNode: Int = 64, tls: ClientTLSFiles, apiKey: String? = nil,
    plainKeyUse: PlainKeyUse = .anywhere, proxy: HTTPProxy? = nil, silence: Duration? = nil
  ) throws(ClientError) {
    var configuration = HTTPClient.Configuration()
    configuration.tlsConfiguration = try tls.configuration()
    configuration.redirectConfiguration = .disallow
    configuration.httpVersion = .http1Only
    configuration.timeout.connect = .seconds(2)
    configuration.timeout.read = silence.map { TimeAmount($0) }
    configuration.timeout.write = configuration.timeout.read
    configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = connectionsPerNode
    configuration.connectionPool.retryConnectionEstablishment = false
    proxy?.configure(&configuration)
    http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    blockingLoop = http.eventLoopGroup.next()
    // A key from a file ends with a line break.
    self.apiKey = apiKey?.filter { !$0.isWhitespace }
    self.plainKeyUse = plainKeyUse
    self.proxy = proxy
    hasCertificate = tls.certificate != nil
  }

  /// Closes all connections.
  package func close() async { try? await http.shutdown() }

  /// Sends a request once, without retries.
  package func send(
    _ request: NodeRequest, to node: NodeAddress, within timeout: Duration
  ) async throws(NoAnswer) -> Answer {
    var wire = HTTPClientRequest(url: node.url + request.path)
    wire.method = HTTPMethod(rawValue: request.method)
    wire.headers.add(contentsOf: request.headers.map { ($0.name, $0.value) })
    for (name, value) in [("accept", "application/json"), ("user-agent", Self.agent)]
    where !wire.headers.contains(name: name) {
      wire.headers.add(name: name, value: value)
    }
    if let ledger = node.ledger { wire.headers.add(name: "syncpay-ledger", value: ledger) }
    proxy?.address(&wire.url, &wire.headers)
    // The library sends no Host to a Unix socket, but HTTP/1.1 demands one (RFC 9112 §3.2).
    if node.isSocket { wire.headers.add(name: "host", value: "localhost") }
    if let apiKey, plainKeyUse.allows(node) {
      wire.headers.add(name: "authorization", value: "Bearer \(apiKey)")
    }
    if let body = request.body {
      wire.headers.add(name: "content-type", value: request.contentType)
      wire.body = .bytes(ByteBuffer(bytes: body))
    }
    do {
      let deadline = ContinuousClock.now + timeout
      let response = try await http.execute(wire, timeout: TimeAmount(timeout))
      let bytes =
        request.reading == .head
        // A body that is read leaves the connection for the next request.
        ? (try? await Self.body(of: response, until: .now + .milliseconds(100))) ?? []
        : try await Self.body(of: response, until: deadline)
      let isText = request.reading == .parsed || request.reading == .bytes && response.status != .ok
      return Answer(
        status: Int(response.status.code), body: isText ? try? JSONDocument(parsing: bytes) : nil,
        text: isText ? String(decoding: bytes, as: UTF8.self) : "", bytes: bytes,
        retryAfter: response.headers.first(name: "retry-after").flatMap {
          HTTPDate.delay(
            retryAfter: $0, date: response.headers.first(name: "date"), now: Int64(time(nil)))
        })
    } catch {
      throw NoAnswer(error)
    }
  }

  /// Sends a request once, with no fields but its own, and blocks the thread until the answer is
  /// complete. The names of the answer's fields are in small letters.
  package func sendBlocking(
    _ request: NodeRequest, to server: NodeAddress, within timeout: Duration, byteCountMax: Int
  ) throws(NoAnswer) -> (status: Int, fields: [String: String], body: [UInt8]) {
    var (url, headers) = (server.url + request.path, HTTPHeaders(request.headers.map { ($0, $1) }))
    headers.add(name: "user-agent", value: Self.agent)
    proxy?.address(&url, &headers)
    do {
      let wire = try HTTPClient.Request(
        url: url, method: HTTPMethod(rawValue: request.method), headers: headers,
        body: request.body.map { .byteBuffer(ByteBuffer(bytes: $0)) })
      let response = try http.execute(
        request: wire, delegate: ResponseAccumulator(request: wire, maxBodySize: byteCountMax),
        eventLoop: .delegateAndChannel(on: blockingLoop), deadline: .now() + TimeAmount(timeout)
      ).futureResult.wait()
      return (
        Int(response.status.code),
        Dictionary(response.headers.map { ($0.name.lowercased(), $0.value) }) { $1 },
        response.body.map { Array(buffer: $0) } ?? []
      )
    } catch {
      throw NoAnswer(error)
    }
  }

  /// Like ``close()``, and blocks the thread meanwhile.
  package func closeBlocking() { try? http.syncShutdown() }

  /// The library's own time limit ends with the head of the answer.
  private static func body(
    of response: HTTPClientResponse, until deadline: ContinuousClock.Instant
  ) async throws -> [UInt8] {
    try await withThrowingTaskGroup { group in
      group.addTask { Array(buffer: try await response.body.collect(upTo: answerBytesMax)) }
      group.addTask {
        try await Task.sleep(until: deadline + .milliseconds(50))
        throw HTTPClientError.deadlineExceeded
      }
      defer { group.cancelAll() }
      guard let bytes = try await group.next() else { throw HTTPClientError.cancelled }
      return bytes
    }
  }
}

extension String {
  /// Percent-encoded for a query: all bytes except the unreserved characters of RFC 3986 §2.3.
  package var queryEncoded: String {
    var result = ""
    for byte in utf8 {
      let scalar = Unicode.Scalar(byte)
      let isUnreserved =
        scalar.isASCII
        && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar)
          || "-._~".unicodeScalars.contains(scalar))
      if isUnreserved {
        result.unicodeScalars.append(scalar)
      } else {
        let digits = String(byte, radix: 16, uppercase: true)
        result += "%" + (digits.count == 1 ? "0" : "") + digits
      }
    }
    return result
  }
}
