import Foundation
import Testing

extension EndToEnd {
  /// Exit statuses of `syncpay-audit` with the sample data, as documented in `Outputs.md`.
  @Suite struct AuditStatuses {
    private let sample = URL(fileURLWithPath: #filePath)
      .appendingPathComponent("../../../data/sample").standardized.path

    private func status(_ arguments: [String]) throws -> Int32 {
      try run("syncpay-audit", arguments).status
    }

    @Test func `skew cannot rule out a violation if a journal is damaged`() throws {
      let copy = NSTemporaryDirectory() + "syncpay-status-\(UUID().uuidString)"
      try FileManager.default.copyItem(atPath: sample + "/../tests/cluster/node1", toPath: copy)
      defer { try? FileManager.default.removeItem(atPath: copy) }
      #expect(try status(["skew", copy, "--fail-on", "violation"]) == 0)
      let journal = URL(filePath: copy + "/journal/00000000000000000001.lz4")
      var bytes = try Data(contentsOf: journal)
      bytes[bytes.count / 3] ^= 1
      try bytes.write(to: journal)
      #expect(try status(["skew", copy, "--fail-on", "violation"]) == 2)
    }

    @Test func `an exceeded tolerance gives skew the status 8 only with the option to fail`()
      throws
    {
      #expect(try status(["skew", sample]) == 0)
      #expect(try status(["skew", sample, "--fail-on", "violation"]) == 0)
      #expect(try status(["skew", sample, "--profile", "rts25"]) == 0)
      let failed = try run(
        "syncpay-audit", ["skew", sample, "--profile", "rts25", "--fail-on", "violation"])
      #expect(
        failed.status == 8 && failed.output.contains("payments is proven within RTS 25"),
        "\(failed)")
      #expect(try status(["skew", sample, "--fail-on", "anything"]) == 64)
      #expect(try status(["skew", sample, "--what-if", "node9=1s"]) == 64)
      #expect(try status(["skew", sample, "--effects", "log"]) == 64)
      let page = try run("syncpay-audit", ["skew", sample, "--html", "/nonexistent/page.html"])
      #expect(page.status == 2, "\(page)")
    }

    @Test func `a file that cannot be written completely is not left half-written`() throws {
      let directory = NSTemporaryDirectory() + "syncpay-status-\(UUID().uuidString)"
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: directory) }
      // No file can grow beyond 1 KiB.
      let limited = [
        "-c", "trap '' XFSZ; ulimit -f 2; exec \"$@\"", "-", try Binaries.path("syncpay-audit"),
      ]
      #expect(try run("/bin/sh", limited + ["archive", sample, directory]).status == 2)
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == [])
      let page = URL(filePath: directory + "/skew.html")
      try Data("earlier".utf8).write(to: page)
      #expect(try run("/bin/sh", limited + ["skew", sample, "--html", page.path]).status == 2)
      #expect(try String(contentsOf: page, encoding: .utf8) == "earlier")
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["skew.html"])
    }

    @Test func `a time outside the log is answered, and an event after its end is refused`()
      throws
    {
      for time in ["2001-01-01", "2100-01-01"] {
        let answer = try run("syncpay-audit", ["ledger", sample, "--at", time, "--format", "json"])
        #expect(answer.status == 0, "\(answer)")
        let position = answer.json["at", "position"].string
        #expect(position == (time < "2002" ? "before_first_event" : "after_last_event"))
      }
      let beyond = try run("syncpay-audit", ["ledger", sample, "--at", "event:99999"])
      #expect(beyond.status == 2, "\(beyond)")
      let end = try #require(beyond.errors.firstRange(of: "ends at event ")?.upperBound)
      let last = try #require(Int(beyond.errors[end...].prefix(while: \.isNumber)))
      #expect(try status(["ledger", sample, "--at", "event:\(last + 1)"]) == 2)
      #expect(try status(["ledger", sample, "--at", "event:\(last)"]) == 0)
      #expect(try status(["ledger", sample, "--at", "event:0"]) == 0)
      #expect(try status(["ledger", sample, "--at", "event:x"]) == 64)
      #expect(try status(["replay", sample, "--at-index", "99999"]) == 2)
      #expect(try status(["timeline", sample, "--node", "9"]) == 64)
    }

    @Test func `an account in no payment gets the same sentence and status 0 in every command`()
      throws
    {
      for command in ["ledger", "timeline", "find"] {
        let answer = try run("syncpay-audit", [command, sample, "--account", "zzz"])
        #expect(answer.status == 0, "\(command): \(answer)")
        let sentence = "Account 'zzz' is in no payment of this log."
        #expect(answer.output.contains(sentence), "\(command): \(answer)")
        let page = try run(
          "syncpay-audit", [command, sample, "--account", "zzz", "--format", "html"])
        #expect(page.status == 64, "\(command): \(page)")
      }
      let id = try run("syncpay-audit", ["find", sample, "--id", "nobody"])
      #expect(id.status == 0 && id.output.contains("in no payment of this log"), "\(id)")
    }

    @Test func `the command and its reports contain the same version`() throws {
      let version = try run("syncpay-audit", ["--version"])
      #expect(version.status == 0 && version.output.hasPrefix("syncpay-audit 2."), "\(version)")
      let replay = try run("syncpay-audit", ["replay", sample, "--format", "json"])
      let number = try #require(replay.json["provenance", "version"].string)
      #expect(version.output.contains(" \(number),"))
    }
  }
}
