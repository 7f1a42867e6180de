import Bytes
import Certificates
import NodeAPI

extension NodeSettings {
  /// Reads the certificates and keys that the settings name, as a start would.
  package func checkFiles() async throws(StartProblem) {
    do throws(TLSFileProblem) {
      if let peerTLS {
        _ = try TLSIdentity(peerTLS, of: .node(cluster: clusterName, number: id.rawValue))
      }
      if let httpTLS { _ = try TLSIdentity(httpTLS) }
    } catch {
      throw .certificate(error)
    }
    _ = try await TokenVerifier.reading(tokens)
  }
}
