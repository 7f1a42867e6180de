import TerminalKit
import CommandKit
import Foundation
import Testing

@Suite struct ProcessTests {
  @Test func `a stat line with a hostile name is read`() {
    #expect(
      ProcessState.parse("7 (a) b (c)) S 1 7") == ProcessState(command: "a) b (c)", isEnded: false))
    #expect(ProcessState.parse("7 (x) Z 1")?.isEnded == true)
    #expect(ProcessState.parse("") == nil)
    #expect(ProcessState.parse("7 )x( S") == nil)
  }

  @Test func `a program's output and end are reported`() async throws {
    let run = try await ChildProcess.run(
      "sh", ["-c", "read x || echo empty; echo error >&2; exit 3"])
    #expect(run.exitCode == 3 && run.output == "empty\nerror\n")
    #expect(try await ChildProcess.run("sh", ["-c", "kill -9 $$"]).exitCode == 137)
    await #expect(throws: CommandFailure.self) { try await ChildProcess.run("no-such-program", []) }
  }

  @Test func `a program may read all of a long input, or end before`() async throws {
    // As the commands do.
    signal(SIGPIPE, SIG_IGN)
    let input = [UInt8](repeating: 0x61, count: 4 << 20)
    #expect(try await ChildProcess.run("cat", [], input: input).output.utf8.count == input.count)
    for script in ["", "head -c 100000 >/dev/null;", "exec <&-; sleep 0.1;"] {
      let run = try await ChildProcess.run("sh", ["-c", script + "echo no; exit 2"], input: input)
      #expect(run.exitCode == 2 && run.output == "no\n")
    }
  }

  @Test func `a program that takes too long is killed`() async throws {
    let file = NSTemporaryDirectory() + "syncpay-\(UUID().uuidString)"
    defer { Files.remove(file) }
    let script = "echo $$ > \(file); exec sleep 600"
    var named: pid_t?
    // On a busy machine, a short limit ends the shell before it has written its id.
    for limit in [0.5, 2, 10, 60] where named == nil {
      let run = try await ChildProcess.run("sh", ["-c", script], within: .seconds(limit))
      #expect(run.exitCode == nil)
      named = Files.small(file).flatMap { pid_t($0.prefix { $0.isNumber }) }
    }
    let pid = try #require(named)
    #expect(await ChildProcess.waitForEnd(of: pid, within: .seconds(10)))
  }

  @Test func `a launched program lives in another session and appends its output`() async throws {
    let log = NSTemporaryDirectory() + "syncpay-\(UUID().uuidString)"
    defer { Files.remove(log) }
    try Files.write("before\n", to: log)
    let script = "cut -d' ' -f1,6 /proc/$$/stat; read x || echo empty; echo error >&2"
    let pid = try ChildProcess.launch("/bin/sh", ["-c", script], log: log)
    #expect(await ChildProcess.waitForEnd(of: pid, within: .seconds(20)))
    let lines = Files.lastLines(9, of: log)
    #expect(lines.count == 4 && [lines[0], lines[2], lines[3]] == ["before", "empty", "error"])
    #expect(lines[1].hasPrefix("\(pid) ") && lines[1] != "\(pid) \(getsid(0))")
    #expect(throws: CommandFailure.self) {
      try ChildProcess.launch("/nowhere/syncpayd", [], log: "/dev/null")
    }
  }
}
