import Books
import Bytes
import Testing

@testable import LedgerRecords
@testable import NodeAPI

@Suite struct RequestPartyTests {
  private func party(_ rule: String) throws -> RequestParty {
    let rule = try #require(AccessRule(text: rule))
    return try #require(RequestParty("shop", [rule], roles: [rule.role]))
  }

  @Test func `a client sees its own group, but not the expiry of a hold between others`() throws {
    let reader = try party("read:events=shop/")
    let group = GroupOperation([HoldOperation.samples[0], VoidOperation.samples[0]])
    func decided(by principal: String, expired: StepID? = nil) -> DecidedOperation {
      let id = TransactionID(high: 1, low: 1)
      return DecidedOperation(
        ClientOperation(id: id, group, principal: principal), outcome: .applied, expired: expired)
    }
    #expect(reader.covers(decided(by: "shop")))
    #expect(!reader.covers(decided(by: "other")))
    #expect(!reader.covers(decided(by: "shop", expired: StepID(EventSequence(1), member: 0))))
  }

  @Test(arguments: [
    ("shop/a", "bank", true), ("bank", "shop/a", true), ("bank", "other", false),
  ])
  func `a client sees a step from or to one of its accounts`(
    sender: String, receiver: String, isSeen: Bool
  ) throws {
    let step = NamedEntry(
      Entry(sums: AccountSums(), sequence: EventSequence(1), minorUnits: 1, side: .debit),
      sender: AccountKey(name: Array(sender.utf8), currency: .usd),
      receiver: AccountKey(name: Array(receiver.utf8), currency: .usd))
    #expect(try party("read:events=shop/").covers(step) == isSeen)
  }

  @Test(arguments: [(true, false, "pay or capture"), (true, true, "pay"), (false, false, "pay")])
  func `a refusal names the role capture only where it would help`(
    mayCapture: Bool, isAdjustment: Bool, missing: String
  ) throws {
    let client = try party("accounts=shop/")
    let problem = #expect(throws: HTTPProblem.self) {
      try client.scope(mayCapture: mayCapture, isAdjustment: isAdjustment)
    }
    #expect(problem == HTTPProblem(403, "role_missing", "shop needs the role \(missing)"))
  }

  @Test func `a refusal says which role is missing, and for what`() throws {
    let table: [(OperationRight, String)] = [
      (.init(role: .pay, account: Array("a".utf8), field: "sender"), "pay for the sender"),
      (.init(role: .accounts, account: nil, field: "currency"), "accounts without a prefix"),
      (.force, "force"),
    ]
    let client = try party("accounts=shop/")
    for (right, missing) in table {
      let problem = #expect(throws: HTTPProblem.self) { try client.require(right) }
      let sentence = "shop needs the role \(missing)"
      #expect(problem == HTTPProblem(403, "role_missing", sentence, field: right.field))
    }
  }
}
