import SyncpayClient
import Certificates
import CommandKit
import Glibc
import NIOCore
import NIOSSL

/// TLS for a cluster that is measured, and for its load.
enum BenchTLS {
  private static let validitySeconds: Int64 = 7 * 86_400

  /// The settings of node `number`, whose files are in `directory`. One certificate serves both
  /// listeners.
  static func settings(_ number: Int, in directory: String) -> [String: String] {
    let node = "\(directory)/node\(number)"
    return [
      "peer.certificate": node + ".crt", "peer.key": node + ".key",
      "peer.ca": directory + "/ca.crt",
      "http.certificate": node + ".crt", "http.key": node + ".key",
    ]
  }

  /// Writes an authority's certificate, and those of nodes 1 to `count` with their keys.
  static func makeFiles(in directory: String, cluster: String, count: Int) throws {
    let now = Int64(time(nil))
    let validity = now - 86_400...now + validitySeconds
    let authority = try CertificateAuthority(cluster: cluster, name: "bench", validity: validity)
    try Files.write(authority.own.certificatePEM, to: directory + "/ca.crt")
    for number in 1...count {
      let pair = try authority.issue(
        .node(cluster: cluster, number: UInt16(number)), hosts: ["127.0.0.1"], validity: validity)
      try Files.write(pair.certificatePEM, to: "\(directory)/node\(number).crt")
      try Files.write(pair.keyPEM, to: "\(directory)/node\(number).key")
    }
  }

  /// Accepts every certificate: that is checked once for a connection, and the load measures
  /// requests.
  private static let context = Result {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    return try NIOSSLContext(configuration: configuration)
  }

  /// Adds TLS to a new connection, if the node uses HTTPS.
  static func protect(
    _ pipeline: ChannelPipeline.SynchronousOperations, to address: NodeAddress
  ) throws {
    guard address.url.hasPrefix("https:") else { return }
    try pipeline.addHandler(NIOSSLClientHandler(context: context.get(), serverHostname: nil))
  }
}
