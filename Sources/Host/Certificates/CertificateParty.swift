package import X509

/// The party that a certificate identifies.
///
/// It is one URI (RFC 3986) among the certificate's subject alternative names (RFC 5280 §4.2.1.6):
/// `syncpay://CLUSTER/node/NUMBER`, `syncpay://CLUSTER/client/NAME` or, for an authority of a
/// cluster, `syncpay://CLUSTER/authority/NAME`. The subject's common name is for people and never
/// counts.
package enum CertificateParty: Hashable, Sendable {
  /// The node of a cluster with this number.
  case node(cluster: String, number: UInt16)
  /// The client of a cluster with this name.
  case client(cluster: String, name: String)
  /// The authority of a cluster with this name. It issues the certificates of the others.
  case authority(cluster: String, name: String)

  private static let scheme = "syncpay://"

  /// The name of the cluster.
  package var cluster: String {
    switch self {
    case .node(let cluster, _), .client(let cluster, _), .authority(let cluster, _): cluster
    }
  }

  /// The URI that identifies the party.
  package var uri: String {
    let cluster = Self.scheme + Self.escaped(cluster)
    return switch self {
    case .node(_, let number): "\(cluster)/node/\(number)"
    case .client(_, let name): "\(cluster)/client/\(Self.escaped(name))"
    case .authority(_, let name): "\(cluster)/authority/\(Self.escaped(name))"
    }
  }

  /// The party that a URI identifies; nil for any other text. Each party has only one URI.
  package init?(uri: String) {
    guard uri.hasPrefix(Self.scheme) else { return nil }
    let parts = uri.dropFirst(Self.scheme.count).split(
      separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 3, let cluster = Self.unescaped(parts[0]),
      let name = Self.unescaped(parts[2]), !cluster.isEmpty, !name.isEmpty
    else { return nil }
    switch parts[1] {
    case "node":
      guard let number = UInt16(name), number > 0 else { return nil }
      self = .node(cluster: cluster, number: number)
    case "client": self = .client(cluster: cluster, name: name)
    case "authority": self = .authority(cluster: cluster, name: name)
    case _: return nil
    }
    guard self.uri == uri else { return nil }
  }

  /// The text with every byte escaped that is not unreserved (RFC 3986 §2.3).
  private static func escaped(_ text: String) -> String {
    var result = ""
    for byte in text.utf8 {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."),
        UInt8(ascii: "_"), UInt8(ascii: "~"):
        result.unicodeScalars.append(Unicode.Scalar(byte))
      case _:
        let digits = String(byte, radix: 16, uppercase: true)
        result += "%" + (digits.count == 1 ? "0" : "") + digits
      }
    }
    return result
  }

  /// The text without escapes; nil if an escape is malformed or the result is not UTF-8.
  private static func unescaped(_ text: Substring) -> String? {
    var bytes: [UInt8] = []
    var rest = text.utf8[...]
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "%") else {
        bytes.append(byte)
        continue
      }
      guard let value = UInt8(String(rest.prefix(2)) ?? "", radix: 16) else { return nil }
      rest = rest.dropFirst(2)
      bytes.append(value)
    }
    return String(validating: bytes, as: UTF8.self)
  }
}

extension CertificateParty: CustomStringConvertible {
  /// The party for people: `node 3 of syncpay`, `client shop of syncpay`.
  package var description: String {
    switch self {
    case .node(let cluster, let number): "node \(number) of \(cluster)"
    case .client(let cluster, let name): "client \(name) of \(cluster)"
    case .authority(let cluster, let name): "authority \(name) of \(cluster)"
    }
  }
}

extension Certificate {
  /// The party that this certificate identifies; nil if it names none, or more than one.
  package var party: CertificateParty? { alternativeNames?.party }

  /// The subject alternative names; nil if there are none, or if they cannot be read.
  var alternativeNames: SubjectAlternativeNames? {
    (try? extensions.subjectAlternativeNames) ?? nil
  }
}

extension SubjectAlternativeNames {
  /// The party that these names identify; nil if they name none, or more than one.
  var party: CertificateParty? {
    let uris = compactMap { name -> CertificateParty? in
      if case .uniformResourceIdentifier(let uri) = name { CertificateParty(uri: uri) } else { nil }
    }
    return uris.count == 1 ? uris[0] : nil
  }
}
