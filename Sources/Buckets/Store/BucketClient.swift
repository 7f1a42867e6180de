import CommandKit
import Glibc
import HybridTime
import PlainText
import Synchronization

/// Asks one bucket of a store with the interface of S3. Calls block their thread. It follows no
/// redirect, and has no way to delete.
package final class BucketClient: Sendable {
  struct Answer: Sendable {
    let status: Int
    let fields: [String: String]
    let body: [UInt8]
  }

  /// Codes with which a status below 500 asks for another try.
  private static let passingCodes: Set = [
    "RequestTimeout", "SlowDown", "ConditionalRequestConflict", "OperationAborted", "BadDigest",
    "IncompleteBody", "XAmzContentSHA256Mismatch", "InternalError",
  ]

  let bucket: String
  private let settings: BucketSettings
  private let http: NodeClient
  private let patience: Duration
  private let credentials: Mutex<Credentials>
  /// The store's clock minus this host's, seconds. S3 refuses a difference of 15 minutes.
  private let clockOffset = Atomic<Int64>(0)
  private let sentCount = Atomic(0)
  /// Whether the store has refused `If-None-Match`.
  let lacksConditions = Atomic(false)

  /// A client for the URL's bucket, by the variables of this process. `patience`: how long a
  /// request is tried again after its first failure.
  package init(for url: BucketURL, patience: Duration = .seconds(30)) throws(BucketError) {
    let variable: BucketSettings.Variables = { name in
      getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }
    if case let probe = StoreDocument(Array("<a/>".utf8)), probe.root.isEmpty {
      throw .settings("a store answers in XML, which needs the library Expat: install libexpat1.")
    }
    (bucket, self.patience) = (url.bucket, patience)
    settings = try BucketSettings(bucket: bucket, variable)
    credentials = Mutex(try settings.credentials())
    do {
      http = try NodeClient(
        tls: ClientTLSFiles(authorities: settings.authorities),
        proxy: try HTTPProxy.named(for: settings.server, by: variable),
        silence: min(patience, .seconds(10)))
    } catch {
      throw .settings("\(error)")
    }
  }

  deinit { http.closeBlocking() }

  /// Number of requests so far, with the repeated ones.
  package var requestCount: Int { sentCount.load(ordering: .relaxed) }

  func url(of key: String) -> String { "s3://\(bucket)/\(key)" }

  /// Sends a request until it succeeds, is refused, or has had all its tries.
  func send(_ request: StoreRequest) throws(BucketError) -> Answer {
    // One more try is for a clock or for credentials that have been corrected.
    var (attempt, mayCorrect, end) = (0, true, ContinuousClock.Instant?.none)
    while true {
      let signer = currentCredentials()
      let failure: BucketError
      var (pause, isCorrected) = (Duration.milliseconds(100 << min(attempt, 5)), false)
      do throws(NoAnswer) {
        let answer = try sendOnce(request, signer)
        guard let found = self.failure(in: answer, to: request, signer) else { return answer }
        failure = found
        if [400, 401, 403].contains(answer.status) {
          isCorrected = adoptClock(of: answer) || currentCredentials() != signer
        }
        if let seconds = answer.fields["retry-after"].flatMap({ UInt16($0) }) {
          pause = max(pause, .seconds(min(seconds, 10)))
        }
      } catch {
        // A connection that is closed during the handshake looks like a server without TLS.
        let reason =
          error.reason.hasSuffix("write http://")
          ? "the TLS handshake has failed" : error.reason.replacing("--ca", with: "AWS_CA_BUNDLE")
        failure = .unreachable(
          "\(settings.server.url): \(reason.replacing("the node", with: "it")).")
        if reason.contains("certificate") { throw failure }
      }
      if isCorrected, exchange(&mayCorrect, with: false) { continue }
      attempt += 1
      end = end ?? .now + patience
      guard case .unreachable = failure, attempt < settings.attemptCountMax,
        end.map({ .now < $0 }) == true
      else { throw failure }
      usleep(UInt32(pause / .microseconds(1) * Double.random(in: 0.5...1)))
    }
  }

  private func sendOnce(_ request: StoreRequest, _ signer: Credentials) throws(NoAnswer) -> Answer {
    let now = Int64(time(nil)) + clockOffset.load(ordering: .relaxed)
    // Enough for 50 kB a second. A store may take long to join parts.
    let byteCount = (request.body?.count ?? 0) + request.answerByteCountMax
    let limit = Duration.seconds((request.method == "POST" ? 120 : 10) + byteCount / 50_000)
    sentCount.add(1, ordering: .relaxed)
    let (status, fields, body) = try http.sendBlocking(
      request.signed(by: signer, settings, at: now), to: settings.server, within: limit,
      byteCountMax: max(request.answerByteCountMax, 64 << 10))
    return Answer(status: status, fields: fields, body: body)
  }

  /// While their file is being written, the last ones stay.
  private func currentCredentials() -> Credentials {
    let read = try? settings.credentials()
    return credentials.withLock {
      $0 = read ?? $0
      return $0
    }
  }

  /// Whether the store's clock is far from the time that was signed. Later requests then use it.
  private func adoptClock(of answer: Answer) -> Bool {
    guard let theirs = answer.fields["date"].flatMap(HTTPDate.unixSeconds),
      (0..<8_000_000_000).contains(theirs)
    else { return false }
    let offset = theirs - Int64(time(nil))
    guard abs(offset - clockOffset.load(ordering: .relaxed)) > 240 else { return false }
    clockOffset.store(offset, ordering: .relaxed)
    return true
  }

  /// Nil for a success. Of an error it shows only code and message: the rest may repeat the token.
  private func failure(in answer: Answer, to request: StoreRequest, _ signer: Credentials)
    -> BucketError?
  {
    let isSuccess = answer.status / 100 == 2
    if isSuccess, request.root == nil { return nil }
    let document = StoreDocument(answer.body)
    // S3 may send the status before it has the result.
    if isSuccess, document.root == request.root { return nil }
    let byStatus = [412: "PreconditionFailed", 416: "InvalidRange", 501: "NotImplemented"]
    let code = byStatus[answer.status] ?? document["Code"].first ?? ""
    var said = ([code] + document["Message"].prefix(1)).filter { !$0.isEmpty }.joined(
      separator: ": ")
    for secret in [signer.secret, signer.token].compactMap(\.self) where !secret.isEmpty {
      said = said.replacing(secret, with: "…").replacing(secret.queryEncoded, with: "…")
    }
    var sentence =
      "\(settings.server.url) answered \(answer.status) to \(request.method)"
      + " \(url(of: request.query["prefix"] ?? request.key))"
      + (said.isEmpty ? "." : " (\(String(said.prefix(300)).printable)).")
    if let region = answer.fields["x-amz-bucket-region"] ?? document["Region"].first,
      !region.isEmpty, region != settings.region
    {
      sentence += " Set AWS_REGION=\(String(region.prefix(40)).printable)."
    } else if isSuccess, code.isEmpty {
      sentence += " That is no whole answer of S3: check AWS_ENDPOINT_URL."
    } else if answer.status / 100 == 3 {
      sentence += " Redirects are not followed: check AWS_ENDPOINT_URL."
    }
    let isPassing =
      isSuccess && code.isEmpty || answer.status >= 500 && answer.status != 501
      || [408, 429].contains(answer.status)
      || Self.passingCodes.contains(code)
    return isPassing ? .unreachable(sentence) : .refused(sentence, code: code)
  }
}
