package import Bytes
import PlainText

/// The principal at the end of a change of rules, members or the leader. A record has it only from
/// ``FeatureLevel/safeDefaults`` on, and only if a principal made the request.
package enum Requester {
  /// Appends a principal as a text, unless it is empty.
  package static func encode(_ principal: String, into writer: inout ByteWriter) {
    if !principal.isEmpty { ClusterMember.encode(principal, into: &writer) }
  }

  /// Reads a principal. If none follows, it returns an empty one and leaves the reader as it is.
  package static func read(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> String {
    var after: ByteReader = reader
    let principal: String = reader.isAtEnd ? "" : try ClusterMember.text(from: &after, in: bytes)
    guard AccessAction.isPrincipal(principal) else { return "" }
    reader = after
    return principal
  }
}

extension EventContent {
  /// The level that the ``requester`` needs in a record other than an ``AccessChange``.
  var requesterLevel: Int64 { requester.isEmpty ? FeatureLevel.base : FeatureLevel.safeDefaults }

  /// Returns the description of a change together with its principal.
  func attributed(_ words: String) -> String {
    requester.isEmpty ? words : "\(words), by \(requester)"
  }

  /// Writes the members `change` and `principal`.
  func write(change words: String, to json: inout JSONWriter) {
    json.member("change", attributed(words))
    if !requester.isEmpty { json.member("principal", requester) }
  }
}

extension LogEvent {
  /// Returns the same event as one that this principal has requested. Events that nobody requests
  /// stay as they are.
  package func requested(by principal: String) -> LogEvent {
    switch self {
    case .policy(var change):
      change.requester = principal
      return .policy(change)
    case .zone(var change):
      change.requester = principal
      return .zone(change)
    case .membership(var change):
      change.requester = principal
      return .membership(change)
    case .leadership(var transfer):
      transfer.requester = principal
      return .leadership(transfer)
    case .access(var change):
      change.requester = principal
      return .access(change)
    case .payment, .clockReport, .beacon, .operation, .expiry, .restoreMark: return self
    }
  }
}
