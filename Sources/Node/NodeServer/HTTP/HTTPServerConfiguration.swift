import NIOCore
import NodeAPI

/// Configuration of the HTTP server: address and limits, with their defaults.
package struct HTTPServerConfiguration: Sendable {
  /// The address to listen at.
  package var host = "127.0.0.1"
  /// The port to listen at; 0 lets the system choose.
  package var port = 8080
  /// Path of a Unix socket to listen at instead; nil for host and port.
  package var socketPath: String?
  /// A socket that is already bound to the host and port; nil to bind a new one.
  var inheritedSocket: Int32?
  /// Called with the listener once it accepts connections.
  var onListening: (@Sendable (any Channel) -> Void)?
  /// Which requests are served, and to whom.
  var access = ListenerAccess()
  /// Replaces ``access`` once the ledger has had a principal. Until then no credentials are
  /// checked. Nil if the settings alone decide.
  var accessWithPrincipals: ListenerAccess?
  /// Maximum length of a request's body, bytes.
  package var bodyByteCountMax = 64 << 10
  /// Maximum length of the body of a request with many payments, bytes.
  package var batchByteCountMax = 4 << 20
  /// Maximum number of such requests at a time.
  package var batchRequestsMax = 32
  /// Maximum length of one header field, and of all together, bytes.
  package var headerByteCountMax = 16 << 10
  /// Maximum number of header fields in a request.
  package var headerCountMax = 100
  /// Maximum number of connections. Above it, the connections that have been idle the longest are
  /// closed, or the new one if all are busy.
  ///
  /// At the start it is reduced to the limit of open files minus ``descriptorReserve``.
  package var connectionsMax = 8192
  /// Number of connections that the kernel queues until they are accepted.
  package var backlog = 1024
  /// Time after which a connection without a complete request header is closed, nanoseconds.
  package var idleNanosecondsMax: Int64 = 60_000_000_000
  /// Maximum time from the end of a request's header to the end of its body, and maximum time in
  /// which a client reads nothing of its answer, nanoseconds.
  package var requestNanosecondsMax: Int64 = 10_000_000_000
  /// File descriptors reserved for segments, peers and other files.
  package static let descriptorReserve = 256

  /// Creates a configuration with the defaults.
  package init() {}
}
