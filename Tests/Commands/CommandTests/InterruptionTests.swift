import CommandKit
import Glibc
import Testing

/// Each test sends signals to a process of its own.
@Suite struct InterruptionTests {
  private static func say(_ text: String) { _ = write(STDOUT_FILENO, text, text.utf8.count) }

  /// Sends the signal until it ends the process. The first one may come before its handler.
  private static func end(by number: Int32) {
    for _ in 0..<2000 {
      kill(getpid(), number)
      usleep(10_000)
    }
  }

  @Test func `an interrupted command runs its actions, the last one first`() async {
    let result = await #expect(
      processExitsWith: .exitCode(130), observing: [\.standardOutputContent]
    ) {
      _ = Interruption.onEnd { InterruptionTests.say("first") }
      Interruption.forget(Interruption.onEnd { InterruptionTests.say("forgotten") })
      _ = Interruption.onEnd { InterruptionTests.say("last, ") }
      InterruptionTests.end(by: SIGINT)
    }
    #expect(result?.standardOutputContent == Array("last, first".utf8))
  }

  @Test func `a hang-up ends a command, unless nohup started it`() async {
    await #expect(processExitsWith: .exitCode(129)) {
      signal(SIGHUP, SIG_DFL)
      _ = Interruption.onEnd {}
      InterruptionTests.end(by: SIGHUP)
    }
    await #expect(processExitsWith: .exitCode(143)) {
      signal(SIGHUP, SIG_IGN)
      _ = Interruption.onEnd {}
      for _ in 0..<20 {
        kill(getpid(), SIGHUP)
        usleep(10_000)
      }
      InterruptionTests.end(by: SIGTERM)
    }
  }
}
