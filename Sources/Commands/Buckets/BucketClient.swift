import SyncpayClient
import Glibc
import HybridTime
import PlainText
import Synchronization

/// A client for one bucket of an S3-compatible store. Calls block their thread. It follows no
/// redirects, and cannot delete objects.
package final class BucketClient: Sendable {
  struct Answer: Sendable {
    let status: Int
    let fields: [String: String]
    let body: [UInt8]
  }

  /// The error codes that call for a retry although their status is below 500.
  private static let passingCodes: Set = [
    "RequestTimeout", "SlowDown", "ConditionalRequestConflict", "OperationAborted", "BadDigest",
    "IncompleteBody", "XAmzContentSHA256Mismatch", "InternalError",
  ]

  /// How long to keep retrying if a store that has responded before becomes unreachable.
  package static let usualPatience: Duration = .seconds(45)
  /// After this many attempts, a store that has never served is given up.
  private static let shortAttemptCount: Int = 8

  /// Tracks which reads have recently succeeded and failed.
  private struct RecentReads {
    var lastKey: String?
    var lost: [String: (error: BucketError, until: ContinuousClock.Instant)] = [:]
  }

  let bucket: String
  /// The header fields with which objects are created.
  let creationFields: [String: String]
  private let settings: BucketSettings
  private let http: NodeClient
  /// A separate client for large uploads, during which a slow link can make the store seem silent.
  private let uploadClient: NodeClient
  private let patience: Duration
  private let credentials: CredentialSource
  private let hasServed: Atomic<Bool> = Atomic(false)
  private let reads: Mutex<RecentReads> = Mutex(RecentReads())
  /// The store's clock minus this host's, in seconds. S3 refuses a difference of 15 minutes.
  private let clockOffset = Atomic<Int64>(0)
  private let sentCount = Atomic(0)
  /// Whether the store has refused `If-None-Match`.
  let lacksConditions = Atomic(false)

  /// Creates a client for the URL's bucket, by the variables of this process. `patience` says how
  /// long a request is tried again after its first failure.
  package init(
    for url: BucketURL, patience: Duration = usualPatience, encryption: ServerEncryption? = nil
  ) throws(BucketError) {
    let variable: BucketSettings.Variables = { name in
      getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
    }
    bucket = url.bucket
    self.patience = patience
    settings = try BucketSettings(bucket: bucket, variable)
    credentials = CredentialSource(settings)
    creationFields = encryption?.fields ?? [:]
    do { _ = try credentials.current(at: Int64(time(nil))) } catch {
      guard case .unreachable = error else { throw error }
    }
    http = try settings.client(for: settings.server, silence: min(patience, .seconds(10)))
    uploadClient = try settings.client(for: settings.server, silence: nil)
  }

  deinit { for client in [http, uploadClient] { client.closeBlocking() } }

  /// The store's time, in seconds since 1970.
  private var now: Int64 { Int64(time(nil)) + clockOffset.load(ordering: .relaxed) }

  /// The number of requests so far, with the repeated ones.
  package var requestCount: Int { sentCount.load(ordering: .relaxed) }

  func url(of key: String) -> String { "s3://\(bucket)/\(key)" }

  /// Sends a request until it succeeds, is refused, or has had all its tries.
  func send(_ request: StoreRequest) throws(BucketError) -> Answer {
    if request.isObjectRead, let error = loss(of: request.key) { throw error }
    // Allow one extra attempt after the clock or the credentials were corrected.
    var attempt = 0
    var mayCorrect = true
    var end = ContinuousClock.Instant?.none
    while true {
      var pause: Duration = .milliseconds(100 << min(attempt, 5))
      do throws(BucketError) {
        let signer: Credentials = try credentials.current(at: now)
        let answer: Answer = try sendOnce(request, signer, attempt: attempt)
        guard let failure = failure(in: answer, to: request, signer) else { return answer }
        if [400, 401, 403].contains(answer.status), exchange(&mayCorrect, with: false) {
          if adoptClock(of: answer) { continue }
          if try credentials.current(at: now, replacing: signer) != signer { continue }
        }
        if let seconds = answer.fields["retry-after"].flatMap({ UInt16($0) }) {
          pause = max(pause, .seconds(min(seconds, 10)))
        }
        throw failure
      } catch {
        attempt += 1
        end = end ?? .now + patience
        let isLast: Bool = !mayRetry(error, request, after: attempt, until: end ?? .now)
        if error.outage != .throttled, isLast || .now + patience / 2 > end ?? .now {
          if let answer = try retryIfOthersAreRead(request, after: error) { return answer }
        }
        if isLast { throw error }
      }
      usleep(UInt32(pause / .microseconds(1) * Double.random(in: 0.5...1)))
    }
  }

  private func mayRetry(
    _ error: BucketError, _ request: StoreRequest, after count: Int,
    until end: ContinuousClock.Instant
  ) -> Bool {
    guard let outage = error.outage, outage != .untrustedCertificate else { return false }
    let usual: Int = hasServed.load(ordering: .relaxed) ? .max : Self.shortAttemptCount
    return count < settings.attemptCountMax ?? usual && (.now < end || request.isLong && count < 4)
  }

  /// Distinguishes a single unreadable object from an outage of the store, and reports the former
  /// as corruption.
  private func retryIfOthersAreRead(_ request: StoreRequest, after error: BucketError)
    throws(BucketError) -> Answer?
  {
    let known: String? = reads.withLock { $0.lastKey == request.key ? nil : $0.lastKey }
    if case .refused(_, let code) = error {
      guard code == "InvalidObjectState" || code == "AccessDenied" && known != nil else {
        return nil
      }
    }
    guard request.isObjectRead, let signer = try? credentials.current(at: now) else { return nil }
    let probe = StoreRequest(
      key: known ?? request.key + ".absent", fields: ["range": "bytes=0-0"])
    guard let other = try? sendOnce(probe, signer),
      failure(in: other, to: probe, signer)?.has(code: "NoSuchKey") != false
    else { return nil }
    if let again = try? sendOnce(request, signer), failure(in: again, to: request, signer) == nil {
      return again
    }
    let damage: BucketError = .damaged(
      url: url(of: request.key),
      reason: "the store cannot read this object: "
        + error.description.replacing(" " + url(of: request.key), with: "").dropLast())
    reads.withLock { $0.lost[request.key] = (damage, .now + .seconds(30)) }
    throw damage
  }

  /// Returns why the store could not read an object a moment ago.
  func loss(of key: String) -> BucketError? {
    reads.withLock { $0.lost[key].flatMap { .now < $0.until ? $0.error : nil } }
  }

  private func sendOnce(_ request: StoreRequest, _ signer: Credentials, attempt: Int = 0)
    throws(BucketError) -> Answer
  {
    // An upload has time for 50 kB a second, and each further try twice as much. A download ends
    // when it stalls. A store may take long to join parts.
    let seconds: Int =
      ((request.body?.count ?? 0) << min(attempt, 3)) / 50_000 + request.answerByteCountMax / 1000
    let limit: Duration = .seconds((request.method == "POST" ? 120 : 10) + seconds)
    sentCount.add(1, ordering: .relaxed)
    do throws(NoAnswer) {
      let (status, fields, body) = try (request.isLong ? uploadClient : http).sendBlocking(
        request.signed(by: signer, settings, at: now), to: settings.server, within: limit,
        byteCountMax: max(request.answerByteCountMax, 64 << 10))
      return Answer(status: status, fields: fields, body: body)
    } catch {
      throw BucketError(error, subject: settings.server.url)
    }
  }

  /// Returns whether the store's clock is far from the time that was signed. Later requests then
  /// use it.
  private func adoptClock(of answer: Answer) -> Bool {
    guard let theirs = answer.fields["date"].flatMap(HTTPDate.unixSeconds),
      (0..<8_000_000_000).contains(theirs)
    else { return false }
    let offset = theirs - Int64(time(nil))
    guard abs(offset - clockOffset.load(ordering: .relaxed)) > 240 else { return false }
    clockOffset.store(offset, ordering: .relaxed)
    return true
  }

  /// Converts a response to an error, or returns nil for a success. Only the code and message are
  /// shown, because the rest may contain the token.
  private func failure(in answer: Answer, to request: StoreRequest, _ signer: Credentials)
    -> BucketError?
  {
    let isSuccess = answer.status / 100 == 2
    if isSuccess, request.isSatisfied(by: answer) {
      hasServed.store(true, ordering: .relaxed)
      if request.isObjectRead { reads.withLock { $0.lastKey = request.key } }
      return nil
    }
    let document = StoreDocument(answer.body)
    let byStatus = [412: "PreconditionFailed", 416: "InvalidRange", 501: "NotImplemented"]
    let code = byStatus[answer.status] ?? document["Code"].first ?? ""
    var said = ([code] + document["Message"].prefix(1)).filter { !$0.isEmpty }.joined(
      separator: ": ")
    for secret in [signer.secret, signer.token].compactMap(\.self) where !secret.isEmpty {
      said = said.replacing(secret, with: "…").replacing(secret.queryEncoded, with: "…")
    }
    var sentence =
      "\(settings.server.url) responded with \(answer.status) to \(request.method) "
      + "\(url(of: request.query["prefix"] ?? request.key))"
      + (said.isEmpty ? "." : " (\(String(said.prefix(300)).printable)).")
    if let region = answer.fields["x-amz-bucket-region"] ?? document["Region"].first,
      !region.isEmpty, region != settings.region
    {
      sentence += " Set AWS_REGION=\(String(region.prefix(40)).printable)."
    } else if isSuccess, code.isEmpty {
      sentence += " That is not a complete S3 response: check AWS_ENDPOINT_URL."
    } else if answer.status / 100 == 3 {
      sentence += " Redirects are not followed: check AWS_ENDPOINT_URL."
    }
    let isPassing =
      isSuccess && ["", "ServiceUnavailable"].contains(code)
      || answer.status >= 500 && answer.status != 501
      || [408, 429].contains(answer.status)
      || Self.passingCodes.contains(code) || code.contains("Throttl")
    let isThrottled: Bool = answer.status == 429 || code == "SlowDown"
    return isPassing
      ? .unreachable(sentence, cause: isThrottled ? .throttled : .other)
      : .refused(sentence, code: code)
  }
}
