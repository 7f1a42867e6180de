import Glibc
import HostFiles
import NIOCore
import NIOPosix
import NodeAPI
import Synchronization

/// Resolves the names of peers and time servers, so that a slow name server delays nothing else.
///
/// `getaddrinfo` may block for many seconds and cannot be cancelled. So each name has at most one
/// look-up at a time, on a thread of its own that nobody joins. Its result is kept for the next
/// attempt, and the last addresses stay in use while the name server fails.
enum HostNames {
  private struct Entry {
    var addresses: [SocketAddress] = []
    var isLookingUp = false
  }

  /// No address of this host is known yet.
  struct Unresolved: Error {
    let host: String
  }

  /// One entry for each address of a member or a time server that this process has known.
  private static let entries = Mutex<[HostPort: Entry]>([:])
  private static let pollInterval = TimeAmount.milliseconds(5)

  /// Returns the addresses of a host: from a new look-up if that ends in time, else the last ones.
  static func addresses(
    of host: HostPort, on loop: any EventLoop, patience: TimeAmount
  ) -> EventLoopFuture<[SocketAddress]> {
    if let literal = try? SocketAddress(ipAddress: host.host, port: host.port) {
      return loop.makeSucceededFuture([literal])
    }
    let isFirst = entries.withLock { entries in
      defer { entries[host, default: Entry()].isLookingUp = true }
      return entries[host]?.isLookingUp != true
    }
    if isFirst {
      HostThread.detached {
        let found = lookUp(host)
        entries.withLock { entries in
          entries[host]?.isLookingUp = false
          if !found.isEmpty { entries[host]?.addresses = found }
        }
      }
    }
    return result(of: host, on: loop, by: .now() + patience)
  }

  /// Polls, because the thread must not call an event loop that may have shut down meanwhile.
  private static func result(
    of host: HostPort, on loop: any EventLoop, by deadline: NIODeadline
  ) -> EventLoopFuture<[SocketAddress]> {
    let entry = entries.withLock { $0[host] } ?? Entry()
    guard entry.isLookingUp, .now() < deadline else {
      return entry.addresses.isEmpty
        ? loop.makeFailedFuture(Unresolved(host: host.host))
        : loop.makeSucceededFuture(entry.addresses)
    }
    return loop.flatScheduleTask(in: pollInterval) { result(of: host, on: loop, by: deadline) }
      .futureResult
  }

  private static func lookUp(_ host: HostPort) -> [SocketAddress] {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var first: UnsafeMutablePointer<addrinfo>?
    guard getaddrinfo(host.host, "\(host.port)", &hints, &first) == 0, let first else { return [] }
    defer { freeaddrinfo(first) }
    return sequence(first: first) { $0.pointee.ai_next }.compactMap { entry in
      guard let address = UnsafeRawPointer(entry.pointee.ai_addr) else { return nil }
      return switch entry.pointee.ai_family {
      case AF_INET: SocketAddress(address.load(as: sockaddr_in.self), host: host.host)
      case AF_INET6: SocketAddress(address.load(as: sockaddr_in6.self), host: host.host)
      default: nil
      }
    }
  }
}

/// A resolver that hands known addresses to SwiftNIO, which tries them as RFC 8305 describes.
struct ResolvedAddresses: Resolver, Sendable {
  let addresses: [SocketAddress]
  let loop: any EventLoop

  func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
    loop.makeSucceededFuture(addresses.filter { $0.protocol == .inet })
  }

  func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
    loop.makeSucceededFuture(addresses.filter { $0.protocol == .inet6 })
  }

  func cancelQueries() {}
}
