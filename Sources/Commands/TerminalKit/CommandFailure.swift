/// Why a command ends. The raw value is the exit status.
package enum ExitReason: Int32, Sendable {
  /// A node refused the request, or a check failed.
  case refused = 1
  /// No node was reachable, or none gave a definite answer in time.
  case unreachable = 2
  /// A newer version of syncpay wrote the data.
  case newerVersion = 9
  /// The command line, or a file that it names, is invalid (`EX_USAGE` of sysexits.h).
  case usage = 64
}

/// Ends a command with an exit status and a message for the user.
package struct CommandFailure: Error, Equatable, CustomStringConvertible {
  /// The exit status.
  package let reason: ExitReason
  /// The message, one sentence.
  package let message: String

  /// A failure from its parts.
  package init(_ reason: ExitReason, _ message: String) {
    self.reason = reason
    self.message = message
  }

  /// The message.
  package var description: String { message }
}
