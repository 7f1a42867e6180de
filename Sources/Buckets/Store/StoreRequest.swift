import Bytes
import CommandKit
import Crypto
import HybridTime

/// A request to a store.
struct StoreRequest: Sendable {
  var method = "GET"
  /// Empty for the bucket itself.
  var key = ""
  var query: [String: String] = [:]
  /// By their names in small letters.
  var fields: [String: String] = [:]
  var body: [UInt8]?
  /// Most bytes of the answer's body; an error may always have 64 KiB.
  var answerByteCountMax = 0
  /// The outermost element of a success, if that is XML.
  var root: String?

  /// With a signature of version 4 in its header, for a time in seconds since 1970.
  func signed(by credentials: Credentials, _ settings: BucketSettings, at seconds: Int64)
    -> NodeRequest
  {
    func hash(_ bytes: [UInt8]) -> String { Digest256Hasher.digest(bytes.span.bytes).hexadecimal }
    let time = TimeText.text(nanoseconds: seconds * 1_000_000_000, decimals: 0)
      .filter { !"-:".contains($0) }
    let scope = [String(time.prefix(8)), settings.region, "s3", "aws4_request"]
    let bodyHash = hash(body ?? [])
    var fields = fields
    (fields["host"], fields["x-amz-date"]) = (settings.host, time)
    (fields["x-amz-content-sha256"], fields["x-amz-security-token"]) = (bodyHash, credentials.token)
    let sorted = fields.sorted { $0.key < $1.key }.map { (name: $0.key, value: $0.value) }
    let names = sorted.map(\.name).joined(separator: ";")
    let path =
      key.isEmpty && !settings.root.isEmpty
      ? settings.root
      : settings.root + BucketURL.parts(of: key.utf8).map { "/" + $0.queryEncoded }.joined()
    let pairs = query.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.queryEncoded)" }
      .joined(separator: "&")
    let canonical = [
      method, path, pairs, sorted.map { "\($0.name):\($0.value)\n" }.joined(), names, bodyHash,
    ]
    let text = [
      "AWS4-HMAC-SHA256", time, scope.joined(separator: "/"),
      hash(Array(canonical.joined(separator: "\n").utf8)),
    ]
    let signature = (scope + [text.joined(separator: "\n")])
      .reduce(Array("AWS4\(credentials.secret)".utf8)) { key, part in
        Array(
          HMAC<SHA256>.authenticationCode(for: Array(part.utf8), using: SymmetricKey(data: key)))
      }
    var request = NodeRequest(
      method: method, path: pairs.isEmpty ? path : "\(path)?\(pairs)", body: body)
    let authorization =
      "\(text[0]) Credential=\(credentials.keyID)/\(text[2]), SignedHeaders=\(names),"
      + " Signature=\(signature.hexadecimal)"
    request.headers = sorted + [("authorization", authorization)]
    return request
  }
}
