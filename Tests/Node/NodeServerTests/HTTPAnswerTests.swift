import LedgerRecords
import Bytes
import Evidence
import HybridTime
import NIOCore
import Replica
import SegmentLog
import Telemetry
import Testing
import Trust

@testable import ClockSync
@testable import Ledger
@testable import NodeAPI
@testable import NodeServer

func text(_ answer: HTTPAnswer) -> String { String(decoding: answer.body, as: UTF8.self) }

/// Answers a request without a server.
func answer(
  _ method: String, _ target: String, _ node: ScriptedNode = ScriptedNode(), body: String = "",
  content: BodyContent = .json
) async -> HTTPAnswer {
  do throws(HTTPProblem) {
    return await node.resources.answer(
      try EndpointTable.find(method: method, target: target), body: ByteBuffer(string: body),
      content: content)
  } catch {
    return HTTPAnswer(error)
  }
}

private let stampText =
  #"{"raw":"1727123456788000345","correction":"1012000","bound":"2500000","#
  + #""corrected":"1727123456789012345","hlc":{"wall":"1727123456789012345","logical":3},"#
  + #""node":"node1","epoch":7,"status":"synchronized","reference":"cluster"}"#

private let membersText =
  #"[{"id":1,"name":"node1","role":"voter","peer":"10.0.0.1:6001","client":"10.0.0.1:5001","#
    + #"""
    "public_key":null,"evidence_key":null,"health":"healthy","match_index":9,"lag_batches":0,\#
    "feature_level":null},{"id":2,"name":"node2","role":"learner","peer":null,"client":null,\#
    "public_key":null,"evidence_key":null,"health":"suspect","match_index":null,\#
    "lag_batches":null,"feature_level":null}]
    """#

@Suite struct HTTPAnswerTests {
  private static let payment =
    #"{"amount":150.75,"sender":"alice","receiver":"bob","transaction_id":"t1","reference":"r"}"#

  @Test func `a payment's answer has the earlier system's fields and the event`() async throws {
    let answer = await answer("POST", "/payment", body: Self.payment)
    #expect(answer.status == 200)
    #expect(!answer.isIdempotencyHit)
    #expect(
      text(answer)
        == #"{"status":"success","transaction_id":"t1","timestamp":1727123456.789012,"#
        + #""amount":150.75,"sender":"alice","receiver":"bob","processed_by":"node1","#
        + #""currency":"USD","reference":"r","event":{"sequence":42,"index":9,"#
        + #""duplicate":false,"stamp":"# + stampText + "}}")
  }

  @Test func `a retry gets the first result, marked as a duplicate`() async throws {
    let node = ScriptedNode(
      result: .duplicate(of: EventSequence(42)), logged: try draft(Self.payment).get())
    let again = await answer("POST", "/payment", node, body: Self.payment)
    #expect(again.status == 200)
    #expect(again.isIdempotencyHit)
    #expect(text(again).contains(#""duplicate":true"#))
    // The payment was made, but the log cannot be read now.
    let unread = await answer(
      "POST", "/payment", ScriptedNode(result: .duplicate(of: EventSequence(42))),
      body: Self.payment)
    #expect(unread.status == 500 && text(unread).contains("as event 42"))
    #expect(text(unread).contains("log_unreadable"))
  }

  @Test(arguments: [BodyContent.json, .jsonLines])
  func `many payments have an outcome each, in order and in the form of the request`(
    _ content: BodyContent
  ) async {
    let bad = #"{"amount":0,"sender":"a","receiver":"b","transaction_id":"t\"2"}"#
    let payments = [Self.payment, bad, #"{"amount":1}"#]
    let isLines = content == .jsonLines
    let body =
      isLines ? payments.joined(separator: "\r\n\n") : "[" + payments.joined(separator: ",") + "]"
    let answer = await answer("POST", "/v1/payments", body: body, content: content)
    let outcomes = [
      #"{"status":"success","transaction_id":"t1","event":{"sequence":42,"duplicate":false}}"#,
      #"{"status":"error","transaction_id":"t\"2","error":"Amount must be positive","#
        + #""code":"amount_not_positive","field":"amount","http_status":400}"#,
      #"{"status":"error","error":"Field sender is missing; add it to the request","#
        + #""code":"sender_missing","field":"sender","http_status":400}"#,
    ]
    #expect(answer.status == 200 && answer.contentType == content.mediaType)
    #expect(
      text(answer)
        == (isLines
          ? outcomes.map { $0 + "\n" }.joined() : "[" + outcomes.joined(separator: ",") + "]"))
  }

  @Test func `a request without readable payments is refused as a whole`() async {
    var node = ScriptedNode()
    node.identity.requestPaymentsMax = 2
    let cases: [(String, BodyContent, Int, String)] = [
      ("", .json, 400, "body_empty"), ("[]", .json, 400, "body_empty"),
      ("\n \n", .jsonLines, 400, "body_empty"), ("7", .json, 400, "body_not_array"),
      ("[\(Self.payment)", .json, 400, "json_invalid"),
      ("[\(Self.payment)]x", .json, 400, "json_invalid"),
      ("[1,2,3]", .json, 413, "too_many_payments"),
      ("1\n2\n3", .jsonLines, 413, "too_many_payments"),
    ]
    for (body, content, status, code) in cases {
      let answer = await answer("POST", "/v1/payments", node, body: body, content: content)
      #expect(answer.status == status && text(answer).contains("\"\(code)\""), "\(body)")
    }
    // Nothing was recorded, for one reason: the client may send everything again.
    node.result = .refused(.unavailable(.overloaded))
    let busy = await answer("POST", "/v1/payments", node, body: "[\(Self.payment)]")
    #expect(busy.status == 503 && busy.retryAfterSeconds == 1)
  }

  @Test func `a line that is not JSON is one refused payment`() async {
    let body = "nonsense\n\(Self.payment)\n[[[\n\(Self.payment)"
    let answer = await answer("POST", "/v1/payments", body: body, content: .jsonLines)
    let lines = text(answer).split(separator: "\n")
    #expect(lines.map { $0.contains("success") } == [false, true, false, true])
    #expect(lines[0].contains(#""code":"json_invalid""#))
  }

  @Test func `every refusal has its status, code and retry time`() async throws {
    let cases: [(SubmissionResult, Int, String, Int?)] = [
      (.refused(.unavailable(.noLeader)), 503, "no_majority", 2),
      (.refused(.unavailable(.overloaded)), 503, "overloaded", 1),
      (.refused(.inDoubt), 503, "outcome_unknown", 1),
      (.refused(.unavailable(.clockUnfit)), 503, "clock_unfit", 5),
      (
        .refused(.unavailable(.logAhead(nanoseconds: 3_599_000_000_000))), 503, "clock_unfit", 3600
      ),
      (.refused(.unavailable(.diskShort)), 507, "disk_full", 5),
      (.refused(.unavailable(.notMember)), 503, "not_a_member", nil),
      (.refused(.unavailable(.stopping)), 503, "stopping", 1),
      (.refused(.idReused), 422, "transaction_id_reused", nil),
      (
        .rejected(.idReused, sequence: EventSequence(3), isRepeated: false), 422,
        "transaction_id_reused", nil
      ),
      (
        .rejected(.balanceOverflow, sequence: EventSequence(3), isRepeated: false), 409,
        "balance_overflow", nil
      ),
      (
        .rejected(.accountsFull, sequence: EventSequence(3), isRepeated: false), 409,
        "accounts_full", nil
      ),
    ]
    for (result, status, code, wait) in cases {
      let answer = await answer(
        "POST", "/payment", ScriptedNode(result: result), body: Self.payment)
      #expect(answer.status == status)
      #expect(text(answer).contains("\"code\":\"\(code)\""))
      #expect(answer.retryAfterSeconds == wait)
    }
    let doubtful = await answer(
      "POST", "/payment", ScriptedNode(result: .refused(.inDoubt)), body: Self.payment)
    #expect(text(doubtful).contains("GET /v1/operations/t1"))
  }

  @Test func `an error has the earlier system's string, a code and a field`() {
    #expect(
      text(HTTPAnswer(HTTPProblem(.amountNotPositive)))
        == #"{"error":"Amount must be positive","code":"amount_not_positive","field":"amount","#
        + #""source":"syncpay"}"#)
  }

  @Test func `lists have a cursor and a total count`() async {
    #expect(
      text(await answer("GET", "/transactions"))
        == #"{"transactions":[{"id":"txn_0000000000000G000000000002","status":"confirmed","#
        + #""node_id":"node1","transaction_id":"txn_0000000000000G000000000002","#
        + #""timestamp":1727123456.789012,"amount":0.30,"sender":"a","receiver":"b","#
        + #""processed_by":"node1","currency":"USD","event":{"sequence":42,"index":9,"term":2,"#
        + #""stamp":"# + stampText
          + #"""
          }}],"total_count":43,\#
          "next_cursor":"s2a-\#(String(TransactionQuery().filterMark, radix: 16))",\#
          "node_id":"node1","consistency":"linearizable"}
          """#
    )
    let busy = await answer("GET", "/transactions?limit=13")
    #expect(busy.status == 503)
    #expect(busy.retryAfterSeconds == 2)
  }

  @Test func `balances have the earlier system's form, and are listed by currency`() async {
    #expect(
      text(await answer("GET", "/get_ledger"))
        == #"{"node_id":"node1","balances":{"alice":-150.75,"b\"ob":150.75},"#
        + #""balances_by_currency":{"EUR":{"alice":5.00},"#
        + #""USD":{"alice":-150.75,"b\"ob":150.75}},"next_cursor":"a6222"#
        + #"6f62","total_accounts":3,"consistency":"linearizable"}"#)
  }

  @Test func `health and ping have the earlier system's fields`() async {
    #expect(
      text(await answer("GET", "/health"))
        == #"{"node_id":"node1","status":"degraded","is_leader":true,"#
        + #""timestamp":1727123456.789012,"transaction_count":42,"movement_count":45,"#
        + #""payments_refused":null,"reasons":["node2 is silent"],"#
        + #""consistency":"local"}"#)
    #expect(text(await answer("GET", "/ping")) == #"{"status":"ok","node_id":"node1"}"#)
  }

  @Test func `status reports replica, clock and peers`() async {
    #expect(
      text(await answer("GET", "/status"))
        == #"{"node_id":"node1","cluster":"loopback","status":"degraded","#
          + #"""
          "payments_refused":null,"reasons":["node2 is silent"],"is_leader":true,\#
          "role":"leader","leader":"node1",
          """#
        + #""term":2,"commit_index":0,"applied_index":0,"last_sequence":0,"#
        + #""transaction_count":42,"movement_count":45,"#
        + #""ledger_digest":"","ledger_time":{"era":0,"wall":"0"},"#
        + #""uptime":0.000,"time_offset":0.001012000,"#
        + #""clock":{"status":"synchronized","reference":"cluster","correction":0.001012000,"#
        + #""bound":0.002500000,"drift_ppb":-5,"epoch":7,"raw":"1727123456788000345","#
        + #""corrected":"1727123456789012345","rate_ppb":12,"bound_growth_ppb":31000,"#
        + #""residual":0.000000020,"void_after":3599.000,"direct":false,"steps":1,"#
        + #""last_step":-2.000000000,"pauses":0,"sources":[{"name":"node2","kind":"node","#
        + #""selected":false,"verdict":"outlier","#
        + #""reason":"misses the cluster median's interval by 7 ns","offset":-0.000001500,"#
        + #""bound":0.000090000,"delay":0.000160000,"jitter":0.000002000,"rate_ppb":31,"#
        + #""age":0.500,"poll":1.000,"reach":255,"samples":9,"used":8,"failures":1,"#
        + #""contradictions":0,"spikes":1,"last_failure":"no response in time"}]},"#
        + #""sandbox":false,"peer_health":{"node2":{"healthy":false,"consecutive_failures":0,"#
        + #""last_check_ago":1.789,"response_time_ms":null,"#
        + #""status":"suspect","last_seen":1727123455.000000,"#
        + #""clock_offset":null,"clock_offset_bound":null}},"#
        + #""pending_payments":0,"replication_status":{"node2":{"connected":false,"#
        + #""pending_count":0,"last_successful_replication":1727123455.000000,"#
        + #""consecutive_failures":0,"success_rate":0.000,"match_index":8,"#
        + #""lag_batches":null}},"peer_tls":"none","members_index":5,"feature_level":1,"members":"#
        + membersText
        + #","policy":{"clock.policy":"refuse"},"raft_faults":{"own_number":0,"malformed":0,"#
          + #"""
          "conflict_at_commit":0,"second_leader":0,"beyond_log":0},\#
          "stamps_refused":[{"node":"node2","count":3,"ahead_max":2.000000000}],
          """#
        + #""scrub":{"passes":0,"segments_checked":0,"segments_mended":0,"segments_damaged":[]},"#
        + #""disk":{"free_bytes":null,"reserve_bytes":0,"is_short":false,"full_in_seconds":null},"#
        + #""checkpoint":null,"keys":{},"consistency":"local"}"#)
  }

  @Test func `a receipt is text, and a rejected payment has none`() async throws {
    let note = SignedNote(text: "log\n1\nAAAA\n")
    let proof = ProofFile(extra: [1, 2], index: 0, path: [], checkpoint: note)
    let target = "/v1/payments/x/receipt"
    let proven = await answer(
      "GET", target, ScriptedNode(known: .applied(EventSequence(1)), proof: .success(proof)))
    #expect(proven.status == 200 && text(proven) == proof.description)
    #expect(proven.contentType.hasPrefix("text/plain"))
    let applied = TransactionLookup.applied(EventSequence(1))
    let damage = LogError.missingSegment(
      expected: LogIndex(7), found: SegmentID(LogIndex(9)))
    let states: [(ScriptedNode, Int, String)] = [
      (ScriptedNode(known: .rejected(EventSequence(1), .insufficientFunds)), 409, "not_applied"),
      (ScriptedNode(isPending: true), 503, "not_signed_yet"),
      (ScriptedNode(known: applied), 503, "not_signed_yet"),
      (ScriptedNode(), 404, "transaction_unknown"), (ScriptedNode(known: nil), 503, "stopping"),
      (ScriptedNode(known: applied, proof: .failure(.stopping)), 503, "stopping"),
      (
        ScriptedNode(known: applied, proof: .failure(.unreadable(damage))), 500, "log_unreadable"
      ),
    ]
    for (node, status, code) in states {
      let answer = await answer("GET", target, node)
      #expect(answer.status == status && text(answer).contains(#""code":"\#(code)""#))
      #expect(!text(answer).contains("missing"))
    }
    #expect(await answer("GET", "/v1/payments//receipt").status == 404)
    #expect(await answer("GET", "/v1/payments/%zz/receipt").status == 400)
    #expect(await answer("POST", target).status == 405)
  }

  @Test func `before anything is signed there is no checkpoint and no proof`() async {
    #expect(await answer("GET", "/v1/checkpoint").status == 503)
    #expect(await answer("GET", "/v1/trust-policy").status == 503)
    #expect(await answer("GET", "/v1/consistency?from=1").status == 503)
    #expect(await answer("GET", "/v1/consistency").status == 400)
    #expect(await answer("GET", "/v1/consistency?from=01").status == 400)
    #expect(await answer("GET", "/v1/consistency?from=1&to=2").status == 400)
  }

  @Test func `readiness is reported by the status code`() async {
    let why = Unavailability(
      .logAhead(nanoseconds: 59_000_000_000), now: 0, electionSeconds: 1, name: { _ in "" })
    let gateway = ScriptedNode(unavailability: why)
    #expect(await answer("GET", "/livez", gateway).status == 200)
    #expect(await answer("GET", "/readyz").status == 200)
    #expect(await answer("GET", "/health").status == 200)
    for path in ["/readyz", "/health"] {
      let unready = await answer("GET", path, gateway)
      #expect(unready.status == 503)
      #expect(unready.retryAfterSeconds == 60)
      #expect(text(unready).contains("1970-01-01T00:00:59Z"))
      #expect(text(unready).contains("\"code\":\"clock_unfit\""))
    }
  }

  @Test func `a transaction can be looked up by its id`() async throws {
    let logged = try draft(#"{"amount":1,"sender":"a","receiver":"b","transaction_id":"x"}"#).get()
    let applied = await answer(
      "GET", "/transactions/x", ScriptedNode(logged: logged, known: .applied(EventSequence(42))))
    #expect(text(applied).hasPrefix(#"{"status":"applied","transaction_id":"x","timestamp":"#))
    let rejected = await answer(
      "GET", "/transactions/x", ScriptedNode(known: .rejected(EventSequence(5), .balanceOverflow)))
    #expect(
      text(rejected)
        == #"{"status":"rejected","transaction_id":"x","code":"balance_overflow","#
        + #""event":{"sequence":5},"consistency":"linearizable"}"#)
    // If the node cannot look the payment up, it is in doubt: the answer must not say that sending
    // it again is safe.
    for node in [ScriptedNode(isPending: true), ScriptedNode(known: nil)] {
      #expect(
        text(await answer("GET", "/transactions/x", node))
          == #"{"status":"pending","transaction_id":"x","consistency":"linearizable"}"#)
    }
    let unread = await answer(
      "GET", "/transactions/x", ScriptedNode(known: .applied(EventSequence(42))))
    #expect(unread.status == 500 && text(unread).contains("as event 42"))
    #expect(await answer("GET", "/transactions/x").status == 404)
    #expect(await answer("GET", "/transactions/a%20b").status == 400)
  }
}
