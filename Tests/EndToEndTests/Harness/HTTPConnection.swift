import Glibc

/// A node's answer to an HTTP request.
struct HTTPReply: Sendable, CustomStringConvertible {
  var status: Int
  /// Header fields; names are in lower case.
  var headers: [String: String]
  var bytes: [UInt8] = []

  var body: String { String(decoding: bytes, as: UTF8.self) }

  /// The body as JSON; `null` if it is not valid JSON.
  var json: JSON { (try? JSON(body)) ?? .null }
  var closes: Bool { headers["connection"]?.lowercased() == "close" }
  var description: String { "\(status) \(headers) \(body)" }
}

/// Why no complete answer was received.
enum ConnectionProblem: Error, Equatable {
  case cannotConnect(Int32)
  case sendFailed(Int32)
  /// The node closed the connection before the first byte of an answer.
  case closedBeforeAnswer
  /// The node closed the connection in the middle of an answer. This must never happen.
  case closedInsideAnswer(String)
  case reset
  case timedOut
  case malformed(String)
}

/// Address of a node's server.
struct Endpoint: Hashable, Sendable {
  /// An IPv4 address.
  var host: String
  var port: Int
}

/// One HTTP/1.1 connection on a plain socket. It can also send requests that an HTTP library would
/// refuse to send.
final class HTTPConnection {
  private let descriptor: Int32
  private var unread: [UInt8] = []

  convenience init(port: Int, timeoutMilliseconds: Int = 8000) throws(ConnectionProblem) {
    try self.init(
      Endpoint(host: "127.0.0.1", port: port), timeoutMilliseconds: timeoutMilliseconds)
  }

  init(_ endpoint: Endpoint, timeoutMilliseconds: Int = 8000) throws(ConnectionProblem) {
    descriptor = streamSocket()
    guard descriptor >= 0 else { throw .cannotConnect(errno) }
    setTimeout(timeoutMilliseconds)
    var one: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &one, 4)
    var address = socketAddress(endpoint)
    let result = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    guard result == 0 else { throw .cannotConnect(errno) }
  }

  deinit { if descriptor >= 0 { close(descriptor) } }

  /// Sets the maximum duration of a read or a write.
  func setTimeout(_ milliseconds: Int) {
    var time = timeval(tv_sec: milliseconds / 1000, tv_usec: milliseconds % 1000 * 1000)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
  }

  /// Sends bytes unchanged.
  func send(_ bytes: [UInt8]) throws(ConnectionProblem) {
    var start = 0
    while start < bytes.count {
      let count = bytes.withUnsafeBytes {
        Glibc.send(
          descriptor, $0.baseAddress.map { $0 + start }, $0.count - start,
          Int32(MSG_NOSIGNAL))
      }
      if count > 0 {
        start += count
      } else if errno == EAGAIN {
        throw .timedOut
      } else if errno != EINTR {
        throw .sendFailed(errno)
      }
    }
  }

  func send(_ text: String) throws(ConnectionProblem) { try send(Array(text.utf8)) }

  /// Sends a request and reads the answer.
  func request(
    _ method: String, _ target: String, body: [UInt8]? = nil,
    contentType: String? = "application/json", headers: [String] = []
  ) throws(ConnectionProblem) -> HTTPReply {
    var head = "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n"
    for header in headers { head += header + "\r\n" }
    if let body {
      if let contentType { head += "Content-Type: \(contentType)\r\n" }
      head += "Content-Length: \(body.count)\r\n"
    }
    try send(Array((head + "\r\n").utf8) + (body ?? []))
    return try reply(hasBody: method != "HEAD")
  }

  /// Reads one answer.
  func reply(hasBody: Bool = true) throws(ConnectionProblem) -> HTTPReply {
    let head = try readHead()
    var lines = head.split(separator: "\r\n" as Character, omittingEmptySubsequences: false)[...]
    guard let line = lines.popFirst(), line.hasPrefix("HTTP/1.1 "),
      let status = Int(line.dropFirst(9).prefix(3))
    else { throw .malformed(head) }
    var headers: [String: String] = [:]
    for line in lines {
      guard let colon = line.firstIndex(of: ":") else { throw .malformed(head) }
      headers[line[..<colon].lowercased()] = String(
        line[line.index(after: colon)...].drop { $0 == " " })
    }
    if status == 100 { return try reply(hasBody: hasBody) }
    guard hasBody else { return HTTPReply(status: status, headers: headers) }
    guard let length = headers["content-length"].flatMap({ Int($0) }) else {
      throw .malformed("no Content-Length: \(head)")
    }
    while unread.count < length { try fill(isInside: true) }
    let body = Array(unread.prefix(length))
    unread.removeFirst(length)
    return HTTPReply(status: status, headers: headers, bytes: body)
  }

  /// Everything that the node sends until it closes the connection.
  func rest() throws(ConnectionProblem) -> String {
    try waitForClose()
    return String(decoding: unread, as: UTF8.self)
  }

  /// Waits until the node closes the connection.
  func waitForClose() throws(ConnectionProblem) {
    while true {
      do { try fill(isInside: false) } catch {
        if error == .closedBeforeAnswer || error == .reset { return }
        throw error
      }
    }
  }

  private func readHead() throws(ConnectionProblem) -> String {
    while true {
      let headCount = unread.withUnsafeBytes { bytes -> Int? in
        guard let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return nil }
        let last = bytes.count - 4
        var position = 0
        while position <= last {
          if start[position] == 0x0d, memcmp(start + position, "\r\n\r\n", 4) == 0 {
            return position
          }
          position += 1
        }
        return nil
      }
      if let headCount {
        let head = String(decoding: unread[..<headCount], as: UTF8.self)
        unread.removeFirst(headCount + 4)
        return head
      }
      try fill(isInside: !unread.isEmpty)
    }
  }

  private func fill(isInside: Bool) throws(ConnectionProblem) {
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1 << 16)
    defer { buffer.deallocate() }
    let count = recv(descriptor, buffer.baseAddress, buffer.count, 0)
    if count > 0 {
      unread += UnsafeBufferPointer(rebasing: buffer[..<count])
    } else if count == 0 {
      throw isInside
        ? .closedInsideAnswer(String(decoding: unread, as: UTF8.self)) : .closedBeforeAnswer
    } else if errno == EAGAIN {
      throw .timedOut
    } else if errno != EINTR {
      throw isInside
        ? .closedInsideAnswer(String(decoding: unread, as: UTF8.self)) : .reset
    }
  }
}

/// Creates a TCP socket that child processes do not inherit.
func streamSocket() -> Int32 {
  socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
}

/// Converts an endpoint to the kernel's address structure.
func socketAddress(_ endpoint: Endpoint) -> sockaddr_in {
  var address = sockaddr_in()
  address.sin_family = sa_family_t(AF_INET)
  address.sin_port = in_port_t(endpoint.port).bigEndian
  precondition(
    inet_pton(AF_INET, endpoint.host, &address.sin_addr) == 1, "the host is an IPv4 address")
  return address
}
