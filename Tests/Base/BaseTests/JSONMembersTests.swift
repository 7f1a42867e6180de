import Foundation
import PlainText
import Testing

/// JSON that is written through `Codable`.
@Suite struct JSONMembersTests {
  private struct Clock: Encodable {
    enum Status: String, Encodable { case holdover }
    var node: UInt16 = 3
    var status = Status.holdover
    var drift: Int64?
    var bounds = [1, 2]
    var nested = ["a": true]
  }

  private struct Report: JSONObject {
    var name: String?
    var json: JSONMembers {
      [
        "name": name, "clock": Clock(), "none": [String](),
        "amount": ExactNumber(-150, decimals: 2),
      ]
    }
  }

  private func text(_ value: some Encodable) -> String {
    var json = JSONWriter()
    json.beginArray()
    json.value(value)
    json.integer(7)
    json.endArray()
    return String(decoding: json.bytes, as: UTF8.self)
  }

  @Test func `members keep their order, and nil is written as null`() {
    #expect(
      text(Report())
        == #"[{"name":null,"clock":{"node":3,"status":"holdover","bounds":[1,2],"#
        + #""nested":{"a":true}},"none":[],"amount":-1.50},7]"#)
    #expect(
      text(["a": 1] + (["b": "\"", "c": [:] as JSONMembers]) as JSONMembers)
        == #"[{"a":1,"b":"\"","c":{}},7]"#)
  }

  @Test func `numbers are exact, and numbers that are not finite are written as null`() {
    #expect(text([Int128.max]) == "[[\(Int128.max)],7]")
    #expect(text([0.1, .nan, 1e300]) == "[[0.1,null,1e+300],7]")
    #expect(
      text(ExactNumber(secondsOf: 1_727_123_456_789_012_345, decimals: 3)) == "[1727123456.789,7]")
    #expect(text(ReceivedText([0x41, 0xff])) == #"["A\ufffd",7]"#)
  }

  @Test func `a nested container is closed when the outer one continues`() {
    struct Nested: Encodable {
      enum Key: CodingKey { case first, second, third }
      func encode(to encoder: any Encoder) throws {
        var outer = encoder.container(keyedBy: Key.self)
        var inner = outer.nestedContainer(keyedBy: Key.self, forKey: .first)
        try inner.encode(1, forKey: .second)
        var list = inner.nestedUnkeyedContainer(forKey: .third)
        try list.encode("x")
        var deep = list.nestedUnkeyedContainer()
        try deep.encodeNil()
        try outer.encode(2, forKey: .second)
      }
    }
    #expect(text(Nested()) == #"[{"first":{"second":1,"third":["x",[null]]},"second":2},7]"#)
  }

  @Test func `other encoders can write the same values`() throws {
    let data = try JSONEncoder().encode(Report(name: "x"))
    let object = try #require(try JSONSerialization.jsonObject(with: data) as? [String: Any])
    #expect(object["amount"] as? String == "-1.50" && object["name"] as? String == "x")
  }
}
