import Foundation
import SyncpayKit
import Testing

private func data(_ path: String) -> String {
  repository.appending(path: "data/tests/cluster/" + path).path
}

@Suite struct ExampleTests {
  @Test func `payments are read from files, and stop when asked`() throws {
    let log = try PaymentLog(directories: (1...3).map { data("node\($0)") })
    var payments: [LoggedPayment] = []
    try log.forEachPayment { payment in
      payments.append(payment)
      return true
    }
    #expect(payments.count > 10 && payments.allSatisfy { $0.minorUnits > 0 })
    let receiver = try #require(payments.first { $0.isApplied })
    let expected = payments.reduce(Int128(0)) { sum, payment in
      let counts =
        payment.isApplied && payment.receiver == receiver.receiver
        && payment.currency == receiver.currency
      return counts ? sum + payment.minorUnits : sum
    }
    let total = try received(
      by: receiver.receiver, in: receiver.currency, from: [data("node1")])
    #expect(total == expected && total > 0)
    var count = 0
    try log.forEachPayment { _ in
      count += 1
      return count < 3
    }
    #expect(count == 3)
  }

  @Test func `a receipt is verified with the keys alone, and a changed one is refused`() throws {
    let receipt = try String(contentsOfFile: data("receipt.txt"), encoding: .utf8)
    let policy = try String(contentsOfFile: data("node1/evidence/policy"), encoding: .utf8)
    #expect(try sentence(of: receipt, policy: policy).contains("signed by node"))
    let other = receipt.replacingOccurrences(of: "index 9", with: "index 10")
    #expect(throws: SyncpayError.self) { try sentence(of: other, policy: policy) }
    #expect(throws: SyncpayError.self) { try PaymentLog(directories: ["/nowhere"]) }
  }

  @Test func `the examples need nothing but the public interface`() throws {
    let examples = repository.appending(path: "Tests/Client/ClientTests/Examples/Examples.swift")
    // With another package name, declarations with `package` access are not visible.
    try runCompiler(["swiftc", "-typecheck", "-package-name", "other", examples.path])
  }
}
