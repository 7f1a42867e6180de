import AsyncHTTPClient
import Bytes
import Evidence
import Glibc
import HybridTime
import NIOCore
import NIOHTTP1
import NodeRuntime
import SegmentLog

/// Submits checkpoints to one witness (C2SP tlog-witness, `add-checkpoint`).
struct WitnessExchange: Sendable {
  /// The time for one request with its response.
  private static let answerLimit = Duration.seconds(10)
  private static let answerByteCountMax = 64 << 10
  /// The maximum number of requests for one checkpoint: other nodes move the witness's size
  /// meanwhile.
  private static let requestCountMax = 5

  /// Why there is no cosignature.
  struct Failure: Error {
    let result: WitnessResult
    let reason: String
    /// How long the witness asks to wait.
    var retryAfter = Duration.zero
  }

  private struct Answer {
    let status: UInt
    let text: String
    let retryAfter: Duration
  }

  let address: WitnessAddress
  /// The size that the witness is believed to know.
  private var believedSize: UInt64 = 0
  /// Whether the witness gets the first three lines only.
  private var isPlain = false

  init(_ address: WitnessAddress) { self.address = address }

  /// Returns the note with the witness's cosignature.
  mutating func submit(
    _ note: SignedNote, _ checkpoint: LogCheckpoint, of evidence: ReceiptService,
    over http: HTTPClient
  ) async throws(Failure) -> SignedNote {
    let newSize = checkpoint.lastSequence.rawValue
    // Nodes sign the plain form from the same feature level on as outcomes.
    let maySignPlain = (try? OutcomeTreeHead(among: checkpoint.otherLines)) != nil
    var hasTriedBoth = !maySignPlain
    for _ in 0..<Self.requestCountMax {
      if believedSize > newSize { believedSize = 0 }
      guard let path = try? await evidence.consistency(from: believedSize, to: newSize) else {
        throw Failure(result: .refused, reason: "this node cannot read its log for a proof")
      }
      let sent = isPlain ? evidence.keys.plainForm(of: note) : note
      let answer = try await post(
        ConsistencyFile(oldSize: believedSize, path: path, checkpoint: sent), http)
      switch answer.status {
      case 200:
        believedSize = newSize
        return try cosigned(note, sent: sent, answer: answer.text)
      case 409:
        guard let known = DecimalLine.number(answer.text.prefix { $0 != "\n" }),
          known != believedSize
        else { throw Self.inconsistent }
        believedSize = known
        if known > newSize {
          throw Failure(
            result: .ahead,
            reason: "the witness knows \(known) events, and this node only \(newSize)")
        }
      case 422: throw Self.inconsistent
      case 400 where !hasTriedBoth, 403 where !hasTriedBoth:
        (isPlain, hasTriedBoth) = (!isPlain, true)
      default:
        // The next checkpoint begins with the form that all verifiers can use.
        if answer.status < 500 { isPlain = false }
        let words = answer.text.utf8.prefix(200).prefix { $0 >= 0x20 && $0 < 0x7f }
        throw Failure(
          result: answer.status < 500 ? .refused : .unreachable,
          reason: "the witness responded with \(answer.status) "
            + String(decoding: words, as: UTF8.self),
          retryAfter: answer.retryAfter)
      }
    }
    throw Failure(result: .ahead, reason: "the witness's log size changed before each request")
  }

  private static var inconsistent: Failure {
    Failure(
      result: .inconsistent,
      reason: "this log does not continue the one that the witness has cosigned: the history was "
        + "changed, for example by a restore")
  }

  private func cosigned(
    _ note: SignedNote, sent: SignedNote, answer: String
  ) throws(Failure) -> SignedNote {
    let key = address.key
    let signature = (try? SignedNote(parsing: sent.text + "\n" + answer))?.signatures
      .first { $0.name == key.name && $0.keyID == key.id }
    var note = note
    if let signature { isPlain ? note.add(plain: signature) : note.add(signature) }
    guard WitnessedCheckpoints.hasCosigned(key, note) else {
      throw Failure(result: .invalid, reason: "its response has no valid cosignature of this key")
    }
    return note
  }

  private func post(_ file: ConsistencyFile, _ http: HTTPClient) async throws(Failure) -> Answer {
    var request = HTTPClientRequest(url: address.url + "/add-checkpoint")
    request.method = .POST
    request.headers.add(name: "user-agent", value: "syncpay/\(Release.version)")
    request.body = .bytes(ByteBuffer(string: file.description))
    do {
      // The library's own time limit ends with the head of the response.
      return try await withThrowingTaskGroup { [request] group in
        group.addTask {
          let response = try await http.execute(request, deadline: .distantFuture)
          let body = try await response.body.collect(upTo: Self.answerByteCountMax)
          let delay = response.headers.first(name: "retry-after").flatMap {
            HTTPDate.delay(
              retryAfter: $0, date: response.headers.first(name: "date"), now: Int64(time(nil)))
          }
          return Answer(
            status: response.status.code, text: String(buffer: body),
            retryAfter: delay ?? .zero)
        }
        group.addTask {
          try await Task.sleep(for: Self.answerLimit)
          throw HTTPClientError.deadlineExceeded
        }
        defer { group.cancelAll() }
        guard let answer = try await group.next() else { throw HTTPClientError.cancelled }
        return answer
      }
    } catch is NIOTooManyBytesError {
      throw Failure(result: .invalid, reason: "its response is too long")
    } catch {
      throw Failure(result: .unreachable, reason: String("\(error)".prefix(200)))
    }
  }
}
