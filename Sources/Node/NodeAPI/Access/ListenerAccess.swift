import LedgerRecords
package import Certificates

/// Which requests a listener serves, and to whom.
package struct ListenerAccess: Sendable {
  /// Whether requests that change the cluster are served. If not, an administration socket serves
  /// them.
  package var servesAdministration = true
  /// Whether payments are accepted. The administration socket accepts none.
  var servesPayments = true
  /// Whether clients must present a certificate, or an API key that an ``Authenticator`` checks.
  /// Endpoints for everybody are an exception, because load balancers have neither.
  var needsCertificate = false
  /// Whether it is an administration socket.
  package var isLocal = false
  /// The names under which browsers need no key. Empty if they always need one.
  package var hostNames: [String] = []

  package init(
    servesAdministration: Bool = true, servesPayments: Bool = true, needsCertificate: Bool = false,
    isLocal: Bool = false, hostNames: [String] = []
  ) {
    self.servesAdministration = servesAdministration
    self.servesPayments = servesPayments
    self.needsCertificate = needsCertificate
    self.isLocal = isLocal
    self.hostNames = hostNames
  }

  package init() {}

  /// Why a request without a key and without TLS is refused, if it comes from a page of this host
  /// and port; nil if it is served.
  ///
  /// Browsers let no page of another origin read answers or send JSON. But a page can make its own
  /// name lead to the node (DNS rebinding). That needs plain HTTP, and a name that is not the
  /// node's. The port says nothing, because it may be forwarded. The console's own files are no
  /// secret, and ask for the key.
  package func refusal(_ endpoint: Endpoint, page authority: String) -> HTTPProblem? {
    guard !hostNames.isEmpty, !endpoint.path.hasPrefix("/console") else { return nil }
    let host: String? = HostPort(authority.lowercased(), defaultPort: 80)?.host
    if let host,
      hostNames.contains(where: { $0.lowercased() == host }) || host == "localhost"
        || host.contains(":") || host.allSatisfy({ $0 == "." || $0.isNumber })
    {
      return nil
    }
    return HTTPProblem(
      403, "origin_unknown",
      "A web page from \((host ?? authority).prefix(100)) needs an API key. Alternatively use the "
        + "node's address, or add this name to http.host_names")
  }

  /// Why a request is refused; nil if it is served. `client`: whom the client's certificate
  /// identifies, or why it is refused; nil without a certificate. `hasKey`: whether an
  /// authenticator checks the request's API key.
  package func refusal(
    _ endpoint: Endpoint, _ client: Result<CertificateParty, CertificateRefusal>?,
    hasKey: Bool = false
  ) -> HTTPProblem? {
    if !servesAdministration, endpoint.changesCluster { return .administrationElsewhere }
    if !servesPayments, endpoint.roles == [.pay] { return .paymentsElsewhere }
    guard needsCertificate, !hasKey, !endpoint.isPublic, !endpoint.isMetrics else {
      return nil
    }
    return switch client {
    case .success: nil
    case .failure(let refusal): .certificateRefused(refusal)
    case nil: .certificateMissing
    }
  }
}

extension HTTPProblem {
  static var administrationElsewhere: HTTPProblem {
    HTTPProblem(
      403, "administration_elsewhere",
      "The cluster is changed only through a node's administration socket (admin.socket)")
  }

  static var paymentsElsewhere: HTTPProblem {
    HTTPProblem(
      403, "payments_elsewhere", "Payments are accepted only by the HTTP listener, not here")
  }

  fileprivate static var certificateMissing: HTTPProblem {
    HTTPProblem(
      403, "certificate_required", "Clients of this node must present a certificate")
  }

  static func certificateRefused(_ refusal: CertificateRefusal) -> HTTPProblem {
    HTTPProblem(403, "certificate_refused", "The client is not accepted: \(refusal)")
  }
}
