import CommandKit
import Glibc

/// The ports of a loopback cluster.
struct Ports {
  let http: [Int]
  let peers: [Int]

  /// The files' own HTTP ports and peer ports if all of them are free; otherwise ports chosen by
  /// the kernel.
  static func choose(for files: [NodeFile]) -> Ports {
    let http = files.map(\.port)
    let peers = files.map { peerPort(of: $0) ?? 1_000 + $0.port }
    if (http + peers).allSatisfy(isFree) && Set(http + peers).count == 2 * files.count {
      return Ports(http: http, peers: peers)
    }
    let held = (0..<2 * files.count).compactMap { _ in bound(0) }
    defer { held.forEach { close($0.descriptor) } }
    guard held.count == 2 * files.count else { return Ports(http: http, peers: peers) }
    Terminal.note("Some of the ports of the node files are taken; the demo uses others.")
    return Ports(
      http: held.prefix(files.count).map(\.port), peers: held.suffix(files.count).map(\.port))
  }

  /// Whether a server can listen on this port of the loopback interface.
  static func isFree(_ port: Int) -> Bool {
    guard let held = bound(port) else { return false }
    close(held.descriptor)
    return true
  }

  private static func peerPort(of file: NodeFile) -> Int? {
    let members = file.document["cluster"]?["members"]?.elements ?? []
    let own = members.compactMap(\.text).first { $0.hasPrefix("\(file.id)=") }
    return own?.split(separator: ":").last.flatMap { Int($0) }
  }

  /// A socket bound to a port of the loopback interface. With port 0 the kernel chooses one.
  private static func bound(_ port: Int) -> (descriptor: Int32, port: Int)? {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
    guard descriptor >= 0 else { return nil }
    var reuse: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = in_port_t(UInt16(truncatingIfNeeded: port).bigEndian)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let code = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
        bind(descriptor, generic, length) == 0 && listen(descriptor, 1) == 0
          ? getsockname(descriptor, generic, &length) : -1
      }
    }
    guard code == 0 else {
      close(descriptor)
      return nil
    }
    return (descriptor, Int(UInt16(bigEndian: address.sin_port)))
  }
}
