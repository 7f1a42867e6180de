import Bytes
import Foundation
import HybridTime
import Testing

@testable import NodeAPI
@testable import NodeServer

private func parsed(_ query: String, _ path: String) throws(HTTPProblem) -> QueryText {
  let endpoint = try EndpointTable.find(method: "GET", target: path).endpoint
  return try QueryText(query[...], known: endpoint.parameters)
}

private func transactions(_ query: String) -> Result<TransactionQuery, HTTPProblem> {
  do throws(HTTPProblem) {
    return .success(try TransactionQuery(try parsed(query, "/transactions")))
  } catch {
    return .failure(error)
  }
}

private func balances(_ query: String) -> Result<BalanceQuery, HTTPProblem> {
  do throws(HTTPProblem) {
    return .success(try BalanceQuery(try parsed(query, "/get_ledger")))
  } catch {
    return .failure(error)
  }
}

@Suite struct HTTPQueryTests {
  @Test func `a query without parameters has the defaults`() throws {
    let query = try transactions("").get()
    #expect(query == TransactionQuery())
    #expect(query.limit == 100)
    #expect(query.consistency == .linearizable)
    // Clients act on balances, so the default is linearizable.
    #expect(try balances("").get().consistency == .linearizable)
    #expect(try balances("consistency=local").get().consistency == .local)
    #expect(try transactions("consistency=linearizable").get().consistency == .linearizable)
  }

  @Test func `all parameters are read`() throws {
    let filters =
      "&account=al%20i+ce%C3%A9&from=1727123456.789&to=2024-09-23T20:30:56Z&node=node2&order=desc"
    let cursor = CursorText.text(EventSequence(31), try transactions(filters).get().filterMark)
    let query = try transactions("limit=1000&cursor=\(cursor)" + filters).get()
    #expect(query.limit == 1000)
    #expect(query.cursor == EventSequence(31))
    #expect(query.account == Array("al i ceé".utf8))
    #expect(query.fromNanoseconds == 1_727_123_456_789_000_000)
    #expect(query.toNanoseconds == 1_727_123_456_000_000_000)
    #expect(query.node == "node2")
    #expect(query.newestFirst)
  }

  @Test(arguments: [
    ("limit=0", "limit"), ("limit=1001", "limit"), ("limit=ten", "limit"), ("limit=", "limit"),
    ("limit=99999999999999999999", "limit"), ("cursor=17", "cursor"), ("cursor=s", "cursor"),
    ("cursor=s-1", "cursor"), ("cursor=s+1", "cursor"), ("cursor=s%2B1", "cursor"),
    ("cursor=s11112222333344445", "cursor"), ("account=", "account"), ("account=%ff", "account"),
    ("account=.%0a.", "account"), ("from=yesterday", "from"), ("to=1e9", "to"), ("to=", "to"),
    ("order=up", "order"), ("limti=5", "limti"), ("limit=1&limit=2", "limit"),
    ("account=%zz", "account"), ("account=%4", "account"), ("consistency=", "consistency"),
    ("consistency=strong", "consistency"), ("consistency=local&consistency=local", "consistency"),
  ])
  func `an error names the wrong parameter`(query: String, field: String) {
    guard case .failure(let problem) = transactions(query) else {
      Issue.record("accepted: \(query)")
      return
    }
    #expect(problem.status == 400)
    #expect(problem.field == field)
  }

  @Test func `cursors read back what they write`() throws {
    for value in [1, 255, 1 << 40, UInt64.max] {
      let text = CursorText.text(EventSequence(value), UInt32(truncatingIfNeeded: value))
      let position = try #require(CursorText.position(Array(text.utf8)))
      #expect(position == (EventSequence(value), UInt32(truncatingIfNeeded: value)))
    }
    // A cursor depends on the filters and the order, but not on the page length.
    let first = try transactions("account=a&order=desc&node=node2&from=5").get()
    let cursor = "&cursor=" + CursorText.text(EventSequence(7), first.filterMark)
    #expect(
      try transactions("account=a&order=desc&node=node2&from=5&limit=3" + cursor).get().cursor
        == EventSequence(7))
    for other in [
      "", "account=a", "account=a&node=node2&from=5", "account=b&order=desc&node=node2&from=5",
      "account=a&order=desc&node=node2&to=5", "account=a&order=desc&node=node1&from=5",
    ] {
      let problem = #expect(throws: HTTPProblem.self, "\(other)") {
        try transactions(other + cursor).get()
      }
      #expect(problem?.code == "cursor_invalid" && problem?.field == "cursor")
    }
    for text in ["s", "s5", "s-", "s5-", "s+5-1", "s5-+1", "s5-1-1", "s5-100000000"] {
      #expect(throws: HTTPProblem.self, "\(text)") { try transactions("cursor=" + text).get() }
    }
    let name = Array("żółć & co".utf8)
    let query = try balances("limit=5&cursor=" + CursorText.text(account: name)).get()
    #expect(query.cursor == name)
    #expect(query.limit == 5)
    #expect(throws: HTTPProblem.self) { try balances("cursor=a").get() }
    #expect(throws: HTTPProblem.self) { try balances("cursor=axyz").get() }
    #expect(throws: HTTPProblem.self) { try balances("from=1").get() }
  }
}

@Suite struct HTTPDateTests {
  @Test func `the date field is an IMF-fixdate`() {  // RFC 9110 §5.6.7
    #expect(HTTPDate.text(unixSeconds: 784_111_777) == "Sun, 06 Nov 1994 08:49:37 GMT")
    #expect(HTTPDate.text(unixSeconds: 0) == "Thu, 01 Jan 1970 00:00:00 GMT")
  }

  @Test(
    arguments: [
      ("120", 120), ("Tue, 06 Nov 2040 08:49:37 GMT", 37), ("Tuesday, 06-Nov-40 08:49:37 GMT", 37),
      ("Tue Nov  6 08:49:37 2040", 37), ("Sun, 06 Nov 1994 08:49:37 GMT", 0), ("999999", 3600),
      ("Tue, 31 Nov 2040 08:49:37 GMT", nil), ("soon", nil), ("", nil),
    ] as [(String, Int?)])
  func `a delay is seconds, or a date by the server's clock`(text: String, seconds: Int?) {
    let delay = HTTPDate.delay(retryAfter: text, date: "Tue, 06 Nov 2040 08:49:00 GMT", now: 0)
    #expect(delay == seconds.map { .seconds($0) })
  }
}

@Suite struct EndpointTableTests {
  @Test func `every endpoint is found by its method and path, with the name and the query`() throws
  {
    for endpoint in EndpointTable.all {
      let target = endpoint.path.replacing("{id}", with: "txn%5F1/2").replacing(
        #/\{\w+\}/#, with: "x")
      for method in endpoint.methods {
        let found = try EndpointTable.find(method: method, target: target + "?a=1&b")
        #expect(found.endpoint.path == endpoint.path && found.endpoint.method == endpoint.method)
        #expect(found.query == "a=1&b")
        #expect(
          found.name
            == (endpoint.path.contains("{id}")
              ? "txn_1/2" : endpoint.path.contains("{") ? "x" : ""))
      }
    }
  }

  @Test func `a request without an endpoint gets the reason`() {
    func problem(_ method: String, _ target: String) -> HTTPProblem? {
      do throws(HTTPProblem) { _ = try EndpointTable.find(method: method, target: target) } catch {
        return error
      }
      return nil
    }
    #expect(problem("GET", "/")?.status == 404)
    #expect(problem("GET", "")?.status == 404)
    #expect(problem("POST", "/payments")?.code == "path_unknown")
    #expect(problem("GET", "/transactions/")?.status == 404)
    #expect(problem("GET", "/transactions/%4")?.status == 400)
    #expect(problem("GET", "/payment")?.status == 405)
    #expect(problem("GET", "/payment")?.allow == "POST")
    #expect(problem("DELETE", "/transactions")?.allow == "GET, HEAD")
    #expect(problem("POST", "/health")?.allow == "GET, HEAD")
    #expect(problem("get", "/health")?.status == 405)
    #expect(problem("PUT", "/v1/members")?.allow == "GET, HEAD, POST")
    #expect(problem("DELETE", "/v1/policy")?.allow == "GET, HEAD, POST, PUT")
    #expect(problem("PUT", "/payment")?.allow == "POST")
    #expect(problem("PUT", "/v1/operations/a/annotate")?.allow == "POST")
    for read in ["GET", "HEAD"] { #expect(problem(read, "/v1/operations/a/annotate") == nil) }
    #expect(problem("GET", "/ping?" + String(repeating: "x", count: 9000))?.status == 414)
  }

  @Test func `only application json is accepted as JSON`() {
    for type in [
      "application/json", "application/json; charset=utf-8", "Application/JSON ;charset=UTF-8",
    ] {
      #expect(MediaTypeText.names(type, "application/json"))
    }
    for type in [
      "", "text/plain", "application/x-www-form-urlencoded", "application/jsonp",
      "application/json-patch+json", "json", "text/plain; application/json",
    ] {
      #expect(!MediaTypeText.names(type, "application/json"))
    }
  }
}
