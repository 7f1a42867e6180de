import Foundation
import Testing

import struct CommandKit.ProcessState

extension EndToEnd {
  /// `tools/checks/watch_tests.sh`, which ends a run that hangs.
  @Suite struct Watch {
    private func watch(_ script: String, silence: Int) throws -> CommandResult {
      let watcher = SecondReader.repository + "/tools/checks/watch_tests.sh"
      return try run(
        "/usr/bin/env", ["SYNCPAY_TEST_SILENCE=\(silence)", watcher, "bash", "-c", script])
    }

    @Test func `a test that hangs is named, and its processes are killed`() throws {
      let result = try watch(
        """
        sleep 600 & echo $!
        echo '◇ Test run started.'
        for name in '"one"' '"many"' '"twice"' '"twice"'; do echo "◇ Test $name started."; done
        echo '◇ Test case passing 1 argument x → 1 to "many" started.'
        echo '✔ Test "one" passed after 0.1 seconds.'
        echo '✘ Test "many" with 2 test cases failed after 0.1 seconds with 1 issue.'
        echo '✔ Test "twice" passed after 0.1 seconds.'
        wait
        """, silence: 3)
      #expect(result.status == 124)
      #expect(
        result.lines.filter { $0.hasSuffix("did not end") }
          == [#"error: the test "twice" did not end"#])
      let child = try #require(Int32(result.lines[0]))
      try eventually("the test's child has ended") { !ProcessState.isRunning(child) }
    }

    @Test func `a child that the tests have not collected is named`() throws {
      // The child ends once its parent is `sleep`, which collects nothing.
      let result = try watch(
        """
        (until grep -qx sleep /proc/$$/comm; do sleep 0.01; done) & echo $!
        sleep 600 &
        exec sleep 600
        """, silence: 3)
      let named = result.lines.filter { $0.contains("was not collected") }
      #expect(result.status == 124 && named.count == 1, "\(result)")
      #expect(named.first?.contains(" \(result.lines[0]) (bash) ") == true, "\(result)")
    }

    @Test func `output and exit status are passed on`() throws {
      let result = try watch("echo one; printf two >&2; exit 3", silence: 600)
      #expect(result.status == 3 && result.output == "one\ntwo\n", "\(result)")
    }
  }
}
