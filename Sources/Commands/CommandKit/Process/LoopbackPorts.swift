package import TerminalKit
import Glibc
import Synchronization

/// Ports for servers that a program starts on the loopback interface of this host.
package enum LoopbackPorts {
  /// Below Linux's range for outgoing connections (32768 to 60999), so that no connection takes a
  /// port before its server binds it.
  private static let range = 11_000..<32_000
  /// Number of ports that stay reserved: the newest ones. Each takes a file descriptor.
  private static let reservedCountMax = 256
  /// The sockets that reserve them, the oldest first.
  private static let reservations = Mutex<[Int32]>([])

  /// Reserves TCP ports that nobody uses. No other call returns them, in any process, even while
  /// their servers are stopped. A server must set `SO_REUSEADDR`.
  ///
  /// A socket stays bound to each port, without listening. It gets `SO_REUSEADDR` only after it is
  /// bound, so it admits a server but not another reservation (socket(7)).
  package static func reserve(_ count: Int) throws(CommandFailure) -> [Int] {
    var ports: [Int] = []
    for _ in 0..<1000 where ports.count < count {
      let port = Int.random(in: range)
      if try reserve(port: port) { ports.append(port) }
    }
    guard ports.count == count else { throw CommandFailure(.refused, "No port is free.") }
    return ports
  }

  /// Returns false if the port is in use or reserved.
  static func reserve(port: Int) throws(CommandFailure) -> Bool {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
    guard descriptor >= 0 else { throw CommandFailure(.refused, "No socket can be opened.") }
    guard bind(descriptor, to: port) else {
      close(descriptor)
      return false
    }
    allowReuse(descriptor)
    let expired = reservations.withLock { sockets in
      sockets.append(descriptor)
      return sockets.count > reservedCountMax ? sockets.removeFirst() : nil
    }
    if let expired { close(expired) }
    return true
  }

  /// Whether a server can listen on this port.
  package static func isFree(_ port: Int) -> Bool {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    allowReuse(descriptor)
    return bind(descriptor, to: port) && listen(descriptor, 1) == 0
  }

  private static func allowReuse(_ descriptor: Int32) {
    var isOn: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
  }

  private static func bind(_ descriptor: Int32, to port: Int) -> Bool {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    address.sin_port = in_port_t(truncatingIfNeeded: port).bigEndian
    return withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        Glibc.bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
      }
    }
  }
}
