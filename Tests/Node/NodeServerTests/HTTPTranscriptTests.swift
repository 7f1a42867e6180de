import LedgerRecords
import Ledger
import Bytes
import Evidence
import Foundation
import Replica
import SegmentLog
import Testing
import Trust

@testable import NodeAPI
@testable import NodeServer

/// Compares the HTTP API byte for byte with a transcript.
///
/// `Transcripts/http.txt` holds requests, each line after `>`, and the server's answers. `# state
/// NAME` sets the state of the node for the following requests. Other lines with `#` are comments.
@Suite struct HTTPTranscriptTests {
  private static let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
    .appending(path: "Transcripts/http.txt")

  /// To write the present answers into the transcript, set SYNCPAY_WRITE_TRANSCRIPTS=1 in the
  /// environment. Then read the difference.
  @Test func `the server's answers match the transcript`() async throws {
    let expected = try String(contentsOf: Self.file, encoding: .utf8)
    // The text before the first state is a comment.
    var actual = expected.components(separatedBy: "# state ")[0]
    for section in Self.sections(expected) {
      let node = try #require(try Self.node(section.state), "\(section.state) is no state")
      try await withServer(node.resources) { port, _ in
        actual += try await blocking { Self.answers(section.text, port: port) }
      }
    }
    if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_TRANSCRIPTS"] != nil {
      try actual.write(to: Self.file, atomically: true, encoding: .utf8)
      return
    }
    let lines = zip(
      expected.split(separator: "\n", omittingEmptySubsequences: false),
      actual.split(separator: "\n", omittingEmptySubsequences: false))
    let position = lines.enumerated().first { $0.element.0 != $0.element.1 }
    #expect(
      actual == expected,
      """
      line \(position.map { $0.offset + 1 } ?? 0)
      \(position?.element.0 ?? "")
      \(position?.element.1 ?? "")
      """
    )
  }

  private static func sections(_ text: String) -> [(state: String, text: String)] {
    var sections: [(state: String, text: String)] = []
    for line in lines(text) {
      if line.hasPrefix("# state ") { sections.append((String(line.dropFirst(8)), "")) }
      if !sections.isEmpty { sections[sections.count - 1].text += line + "\n" }
    }
    return sections
  }

  private static func lines(_ text: String) -> [Substring] {
    Array(text.split(separator: "\n", omittingEmptySubsequences: false).dropLast())
  }

  /// The section of the transcript with the present answers.
  private static func answers(_ text: String, port: Int) -> String {
    var written = ""
    var request: [Substring] = []
    var isInAnswer = false
    for line in lines(text) + ["#"] {
      if line.hasPrefix(">") {
        request.append(line.dropFirst(2))
        written += line + "\n"
        continue
      }
      if !request.isEmpty {
        written += answer(request, port: port) + "\n\n"
        request = []
        isInAnswer = true
      }
      if !isInAnswer, line.hasPrefix("# ") { written += line + "\n" }
    }
    return written
  }

  private static func answer(_ request: [Substring], port: Int) -> String {
    let end = request.firstIndex(of: "") ?? request.count
    let body = request.dropFirst(end + 1).joined(separator: "\n")
    var head = request[..<end].map(String.init) + ["Host: node"]
    if end < request.count { head.append("Content-Length: \(body.utf8.count)") }
    let connection = RawConnection(port: port)
    connection?.send(head.joined(separator: "\r\n") + "\r\n\r\n" + body)
    let isHead = head[0].hasPrefix("HEAD")
    guard let answer = connection?.answer(hasBody: !isHead) else { return "(none)" }
    return answer.head.replacingOccurrences(of: "\r\n", with: "\n")
      + (answer.body.isEmpty ? "" : "\n\n" + answer.body)
  }

  /// A node in the named state; nil if the name is unknown.
  private static func node(_ state: String) throws -> ScriptedNode? {
    var node = ScriptedNode()
    func refuse(_ obstacle: PaymentObstacle) {
      node.unavailability = node.explain(obstacle)
      node.result = .refused(.unavailable(obstacle))
    }
    switch state {
    case "ready": break
    case "repeated":
      node.result = .duplicate(of: EventSequence(42))
      node.logged = try draft(
        #"{"amount":150.75,"sender":"alice","receiver":"bob","transaction_id":"t1","#
          + #""reference":"r"}"#
      ).get()
    case "settled":
      node.known = .applied(EventSequence(42))
      node.logged = try draft(
        #"{"amount":1,"sender":"a","receiver":"b","transaction_id":"x","reference":"r"}"#
      ).get()
      node.signed = SignedNote(text: "log\n1\nAAAA\n")
      node.policy = try TrustPolicy(parsing: "quorum none\n")
    case "rejected":
      node.result = .rejected(.insufficientFunds, sequence: EventSequence(3), isRepeated: false)
      node.known = .rejected(EventSequence(3), .insufficientFunds)
    case "pending":
      node.result = .refused(.inDoubt)
      node.isPending = true
    case "ahead": refuse(.logAhead(nanoseconds: 59_000_000_000))
    case "leaderless":
      refuse(.noLeader)
      node.refusal = .noLeader
      node.confirmation = .unconfirmed(retryAfterSeconds: 3)
    case "full": refuse(.diskShort)
    case "changing": node.refusal = .changing
    default: return nil
    }
    return node
  }
}
