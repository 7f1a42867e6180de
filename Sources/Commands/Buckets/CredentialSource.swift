import SyncpayClient
import Glibc
import HostFiles
import HybridTime
import LedgerRecords
import PlainText
import Synchronization

/// Who signs the requests. It has no description, so that no message can show it.
package struct Credentials: Equatable, Sendable {
  let keyID: String
  let secret: String
  /// The session token of temporary credentials.
  let token: String?
  /// Seconds since 1970, or nil if they do not expire.
  var expiry: Int64?
}

extension Credentials {
  /// From the key's id, its secret, the token and the expiry. Returns nil if they are not usable.
  fileprivate init?(_ given: [String?]) {
    // A value from a file may end with a line break.
    let values: [String?] = given.map { $0.map(NameText.trimmed).flatMap { $0.isEmpty ? nil : $0 } }
    let expiry: Int64? = values[3].flatMap { try? TimeText.nanoseconds($0) / 1_000_000_000 }
    guard let keyID = values[0], let secret = values[1], (expiry == nil) == (values[3] == nil),
      (keyID + (values[2] ?? "")).utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
    else { return nil }
    self.init(keyID: keyID, secret: secret, token: values[2], expiry: expiry)
  }

  fileprivate static let names: [String] = [
    "AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration",
  ]

  /// Reads what a `credential_process` has printed.
  package init?(printed bytes: [UInt8]) {
    guard let json = try? JSONDocument(parsing: bytes), json["Version"]?.text == "1" else {
      return nil
    }
    self.init(Self.names.map { json[$0] == .null ? nil : json[$0]?.text })
  }
}

/// Finds the credentials where AWS's tools do, except at the instance metadata service, and renews
/// those that expire.
final class CredentialSource: Sendable {
  /// Credentials are renewed this many seconds before they expire, or after half of their time.
  private static let marginSeconds: Int64 = 300
  private static let byteCountMax: Int = 64 << 10

  private let settings: BucketSettings
  /// The cached credentials, and when to renew them. If they have expired, the lock is held during
  /// the renewal, so that many threads cause only one.
  private let cachedCredentials: Mutex<(credentials: Credentials, due: Int64)?> = Mutex(nil)

  init(_ settings: BucketSettings) { self.settings = settings }

  /// Returns valid credentials. `now` is in seconds since 1970, and `refused` are the credentials
  /// that the store has just refused.
  func current(at now: Int64, replacing refused: Credentials? = nil) throws(BucketError)
    -> Credentials
  {
    var expiring: Credentials?
    defer { if let known = expiring { HostThread.detached { self.renewEarly(known, at: now) } } }
    return try cachedCredentials.withLock { cachedCredentials throws(BucketError) in
      if let cachedCredentials, now < cachedCredentials.due,
        cachedCredentials.credentials != refused
      {
        return cachedCredentials.credentials
      }
      if let known = cachedCredentials?.credentials, known != refused, let end = known.expiry,
        now < end - 2
      {
        cachedCredentials?.due = end - 2
        expiring = known
        return known
      }
      do throws(BucketError) {
        let new: (credentials: Credentials, due: Int64) = try renewed(at: now)
        cachedCredentials = new
        return new.credentials
      } catch {
        // Keep the cached credentials while their file is being written or their service is
        // unreachable.
        guard let known = cachedCredentials?.credentials else { throw error }
        guard now < known.expiry ?? .max, known != refused else {
          cachedCredentials?.credentials.expiry = .min
          cachedCredentials?.due = .min
          throw .unreachable(
            "the credentials cannot be renewed: \(error)", cause: error.outage ?? .other)
        }
        cachedCredentials?.due = known.expiry.map { min($0, now + 10) } ?? .min
        return known
      }
    }
  }

  /// Renews the credentials in the background, while requests continue with the valid ones.
  private func renewEarly(_ known: Credentials, at now: Int64) {
    let new: (credentials: Credentials, due: Int64)? = try? renewed(at: now)
    cachedCredentials.withLock { cachedCredentials in
      guard let old = cachedCredentials, old.credentials == known else { return }
      cachedCredentials = new ?? (known, min(old.due, now + 10))
    }
  }

  private func renewed(at now: Int64) throws(BucketError) -> (Credentials, due: Int64) {
    let (new, isFetched) = try read()
    let due: Int64? = new.expiry.map { max($0 - Self.marginSeconds, now + ($0 - now) / 2) }
    return (new, isFetched ? due ?? .max : .min)
  }

  /// Loads the credentials. Static ones are read for each request, because their file may be
  /// replaced.
  private func read() throws(BucketError) -> (Credentials, isFetched: Bool) {
    let keys: [String] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"]
    let role: [String] = ["web_identity_token_file", "role_arn", "role_session_name"]
    var values: [String?] = keys.map { settings.variable($0.uppercased()) }
    if values[0] == nil && values[1] == nil {
      let profile: [String: String] = settings.profile
      let named: [String?] = role.map { settings.variable("AWS_" + $0.uppercased()) ?? profile[$0] }
      if let path = named[0] {
        return (try assumeRoleWithWebIdentity(named[1], as: named[2], tokenPath: path), true)
      }
      guard profile["role_arn"] == nil else {
        throw .settings(
          "\(settings.profilePlace) has a role_arn, which syncpay assumes only with a "
            + "web_identity_token_file. Use another profile with 'credential_process = aws "
            + "configure export-credentials --profile NAME'.")
      }
      values = keys.map { profile[$0] }
      if values[0] == nil, let command = profile["credential_process"] {
        return (try Self.run(command), true)
      }
    }
    if let credentials = Credentials(values + [nil]) { return (credentials, false) }
    guard values[0] == nil || values[1] == nil else {
      throw .settings("the access key's id or the session token has characters outside ASCII.")
    }
    throw .settings(
      "there are no credentials for the bucket. Set AWS_ACCESS_KEY_ID and "
        + "AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or put keys "
        + "or a credential_process into \(settings.profilePlace). Instance metadata is never "
        + "used.")
  }

  private static func run(_ command: String) throws(BucketError) -> Credentials {
    guard let output = popen("exec </dev/null; timeout -s KILL 60 " + command, "re") else {
      throw .refused("the profile's credential_process cannot be started.")
    }
    var bytes = [UInt8](repeating: 0, count: byteCountMax)
    let count = Int(fread(&bytes, 1, byteCountMax, output))
    guard pclose(output) == 0 else {
      throw .refused("the profile's credential_process has failed, or has not ended within 60 s.")
    }
    guard let credentials = Credentials(printed: Array(bytes[..<count])) else {
      throw .refused(
        "the profile's credential_process must print JSON with Version 1, AccessKeyId and"
          + " SecretAccessKey; an Expiration is written like 2026-01-02T03:04:05Z.")
    }
    return credentials
  }

  /// `AssumeRoleWithWebIdentity` of the Security Token Service. The token is read each time,
  /// because Kubernetes replaces it.
  private func assumeRoleWithWebIdentity(_ role: String?, as session: String?, tokenPath: String)
    throws(BucketError)
    -> Credentials
  {
    guard let role else { throw .settings("a web identity token needs AWS_ROLE_ARN.") }
    let bytes: [UInt8] = (try? PosixFileSystem().content(tokenPath)) ?? []
    let token: String = NameText.trimmed(String(decoding: bytes, as: UTF8.self))
    guard !token.isEmpty else {
      throw .settings("the web identity token \(tokenPath) is empty, or cannot be read.")
    }
    let form: String =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=\(role.queryEncoded)"
      + "&RoleSessionName=\((session ?? "syncpay").queryEncoded)"
      + "&WebIdentityToken=\(token.queryEncoded)"
    var request = NodeRequest(method: "POST", path: "/", body: Array(form.utf8))
    request.headers = [("content-type", "application/x-www-form-urlencoded")]
    let server: NodeAddress = try settings.tokenServer()
    let http: NodeClient = try settings.client(for: server, silence: nil)
    defer { http.closeBlocking() }
    let response: (status: Int, fields: [String: String], body: [UInt8])
    do {
      response = try http.sendBlocking(
        request, to: server, within: .seconds(10), byteCountMax: Self.byteCountMax)
    } catch {
      throw BucketError(error, subject: "\(server.url) returned no credentials")
    }
    let document = StoreDocument(response.body)
    let values: [String?] = Credentials.names.map {
      document["AssumeRoleWithWebIdentityResult/Credentials/" + $0].first
    }
    if response.status == 200, let credentials = Credentials(values) { return credentials }
    let said: String = (document["Error/Code"] + document["Error/Message"]).joined(separator: ": ")
      .replacing(token, with: "…")
    let sentence: String =
      "\(server.url) returned no credentials for \(role): it responded with \(response.status)"
      + (said.isEmpty ? "." : " (\(String(said.prefix(300)).printable)).")
    let isPassing: Bool =
      response.status >= 429
      || document["Error/Code"].contains {
        $0.hasPrefix("Throttling") || $0 == "IDPCommunicationError"
      }
    throw isPassing ? .unreachable(sentence) : .refused(sentence)
  }
}
