import Glibc
import NIOPosix

/// One blocking connection that sends given text and reads complete answers. It can violate the
/// protocol, which HTTP libraries do not allow.
final class RawConnection {
  struct Answer {
    var head: String
    var body: String

    var status: Int { Int(head.split(separator: " ").dropFirst().first ?? "") ?? 0 }

    func field(_ name: String) -> String? {
      for line in head.split(separator: "\r\n").dropFirst() {
        let parts = line.split(separator: ":", maxSplits: 1)
        if parts.count == 2, parts[0].lowercased() == name.lowercased() {
          return String(parts[1].drop { $0 == " " })
        }
      }
      return nil
    }
  }

  private let descriptor: Int32
  private var buffer: [UInt8] = []

  init?(port: Int) {
    descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    // Long, because the tests of other suites may keep the processors busy.
    var timeout = timeval(tv_sec: 120, tv_usec: 0)
    setsockopt(
      descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = in_port_t(port).bigEndian
    address.sin_addr.s_addr = inet_addr("127.0.0.1")
    let connected = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    if connected != 0 {
      close(descriptor)
      return nil
    }
  }

  deinit { close(descriptor) }

  /// Whether an answer of `byteCount` bytes ends early for a client that does not read for some
  /// seconds.
  func isCutOff(afterSeconds seconds: UInt32, of byteCount: Int) -> Bool {
    sleep(seconds)
    while fill() { if buffer.count > byteCount { return false } }
    return true
  }

  /// Sends the text, or as much as the other side accepts before it closes the connection.
  func send(_ text: String) {
    var bytes = Array(text.utf8)[...]
    while !bytes.isEmpty {
      let sent = bytes.withUnsafeBytes {
        Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
      }
      guard sent > 0 else { return }
      bytes = bytes.dropFirst(sent)
    }
  }

  /// Ends the direction in which requests are sent.
  func endOutput() { shutdown(descriptor, Int32(SHUT_WR)) }

  /// Makes the connection end with a reset (RST) when it is closed.
  func resetWhenClosed() {
    var option = linger(l_onoff: 1, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
  }

  /// Reads the next answer; nil if the connection ends first.
  func answer(hasBody: Bool = true) -> Answer? {
    let mark = Array("\r\n\r\n".utf8)
    while true {
      if let end = find(mark) {
        let head = String(decoding: buffer[..<end], as: UTF8.self)
        buffer.removeFirst(end + mark.count)
        var answer = Answer(head: head, body: "")
        guard hasBody, let length = answer.field("content-length").flatMap({ Int($0) }) else {
          return answer
        }
        while buffer.count < length { guard fill() else { return nil } }
        answer.body = String(decoding: buffer[..<length], as: UTF8.self)
        buffer.removeFirst(length)
        return answer
      }
      guard fill() else { return nil }
    }
  }

  /// Waits until the other side closes the connection, and ignores received data. False if it does
  /// not.
  func ends() -> Bool {
    while true {
      errno = 0
      if !fill() { return errno != EAGAIN && errno != EWOULDBLOCK }
    }
  }

  /// Whether the other side has already closed the connection.
  var isClosed: Bool {
    var byte: UInt8 = 0
    let flags = Int32(MSG_DONTWAIT) | Int32(MSG_PEEK)
    let count = recv(descriptor, &byte, 1, flags)
    return count == 0 || (count < 0 && errno != EAGAIN && errno != EWOULDBLOCK)
  }

  private func find(_ mark: [UInt8]) -> Int? {
    guard buffer.count >= mark.count else { return nil }
    return (0...buffer.count - mark.count).first {
      buffer[$0..<$0 + mark.count].elementsEqual(mark)
    }
  }

  private func fill() -> Bool {
    var chunk = [UInt8](repeating: 0, count: 65_536)
    let count = recv(descriptor, &chunk, chunk.count, 0)
    guard count > 0 else { return false }
    buffer.append(contentsOf: chunk[..<count])
    return true
  }
}

/// Runs blocking work outside the threads of the task executor.
func blocking<T: Sendable>(_ work: @escaping @Sendable () throws -> T) async throws -> T {
  try await NIOThreadPool.singleton.runIfActive(work)
}
