import Testing

@testable import SyncpayClient

@Suite struct `Typed responses` {
  private func error(_ type: (some Response).Type, _ text: String) throws -> String? {
    let json = try JSONDocument(parsing: text)
    do { _ = try type.init(reading: json) } catch { return error.description }
    return nil
  }

  @Test func `a field that is missing or has another type is named`() throws {
    let closing = #"{"through":"2026-11-30","zone":"UTC","sequence":7}"#
    let periods =
      #"{"zone":"UTC","today":"2026-12-01","closed_through":null,"closings":[\#(closing)]}"#
    #expect(try error(PeriodsResponse.self, periods) == nil)
    for (old, new, name) in [
      ("closed_through", "closed", "closed_through"), (#""2026-12-01""#, "null", "today"),
      (":7", #":"seven""#, "closings.sequence"), ("[\(closing)]", closing, "closings"),
    ] {
      #expect(
        try error(PeriodsResponse.self, periods.replacing(old, with: new))
          == "its response has no valid field \(name)")
    }
  }

  @Test func `only a field that the API may omit can be absent`() throws {
    #expect(try error(DoneResponse.self, #"{"index":3}"#) == nil)
    #expect(try error(DoneResponse.self, #"{"index":3,"feature_level":"x"}"#) != nil)
    #expect(try error(DoneResponse.self, #"{"feature_level":3}"#) != nil)
  }

  @Test func `an element of a batch response keeps all its fields`() throws {
    let text = #"""
      [ {"entries":[{"code":"x","duplicate":false}],"transaction_id":"a\"b","code":"applied",
         "duplicate":true,"status":"applied"}, {"code":"same_account","http_status":400},
        {"transaction_id":"c","status":"rejected","code":"new_reason"} ]
      """#
    let items = try #require(try BatchItem.all(in: Array(text.utf8)))
    #expect(items.map(\.id) == [#"a"b"#, nil, "c"])
    #expect(items.map(\.isApplied) == [true, false, false])
    #expect(items.map(\.isRejected) == [false, false, true])
    #expect(items.map(\.isDuplicate) == [true, false, false])
    #expect(try items.map(\.document) == JSONDocument(parsing: text).elements)
  }

  @Test(arguments: [
    "{}", "[1]", #"[{"transaction_id":"a"}]"#, #"[{"code":"applied"}"#, "[] []",
    #"[{"code":"applied"}]"#, #"[{"code":"applied","status":"rejected"}]"#,
    #"[{"code":"applied","status":"pending"}]"#, #"[{"code":"frozen","status":"applied"}]"#,
  ])
  func `anything else is no batch response`(text: String) {
    #expect((try? BatchItem.all(in: Array(text.utf8))) == nil)
  }
}
