package import ArgumentParser
import BuildInfo
import Bytes
import Glibc
import LedgerRecords
import PlainText
import SegmentLog

/// The format in which a command prints its result.
package enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
  /// Text for people.
  case table
  /// JSON for programs: one object per line.
  case json
}

/// The startup steps that all programs share, before and after ArgumentParser reads the command
/// line.
package enum CommandLineTool {
  /// The line that `--version` prints. Scripts may rely on its first two words.
  package static func version(of program: String) -> String {
    "\(program) \(Release.version) \(buildDetails)"
  }

  /// The end of that line: what tells builds apart, and which data they write.
  package static var buildDetails: String {
    (BuildMode.current.label.map { $0 + " " } ?? "")
      + "(commit \(BuildInfo.commit()), segment format \(SegmentFormat.version), feature level"
      + " \(FeatureLevel.current))"
  }

  /// Runs a program with its command line. Ends the process if the command line is invalid.
  package static func main(_ root: (some AsyncParsableCommand).Type) async {
    LastWords.prepare { "\(root.configuration.commandName ?? "syncpay"): \($0)" }
    refuseInvalidText()
    let arguments = Array(CommandLine.arguments.dropFirst())
    if let sentence = misspelling(arguments[...], of: root) {
      Terminal.complain(sentence)
      exit(ExitReason.usage.rawValue)
    }
    refuseWithoutEcho(arguments, of: root)
    await root.main(arguments)
  }

  /// Ends the process if an invalid command line has control characters or a password.
  /// ArgumentParser would repeat them in its message, and the terminal would obey the former.
  private static func refuseWithoutEcho(_ arguments: [String], of root: any ParsableCommand.Type) {
    guard
      arguments.contains(where: {
        $0.printable.utf8.count != $0.utf8.count || "'\($0)".withoutPasswords != "'\($0)"
      })
    else { return }
    do { _ = try root.parseAsRoot(arguments) } catch {
      let status = root.exitCode(for: error)
      guard !status.isSuccess else { return }
      Terminal.note(root.fullMessage(for: error))
      exit(status.rawValue)
    }
  }

  /// Ends the process if an argument is not UTF-8. Swift would replace the invalid bytes, and two
  /// different account names could become equal.
  private static func refuseInvalidText() {
    for position in 1..<max(Int(CommandLine.argc), 1) {
      guard let argument = CommandLine.unsafeArgv[position],
        String(validatingCString: argument) == nil
      else { continue }
      Terminal.complain("argument \(position) is not UTF-8.")
      exit(ExitReason.usage.rawValue)
    }
  }

  /// The message for an unknown subcommand; nil if the arguments name an existing one or none is
  /// expected.
  package static func misspelling(
    _ arguments: ArraySlice<String>, of command: any ParsableCommand.Type
  ) -> String? {
    let configuration = command.configuration
    guard !configuration.subcommands.isEmpty, let word = arguments.first, !word.hasPrefix("-"),
      word != "help"
    else { return nil }
    let names = configuration.subcommands.map { $0.configuration.commandName ?? "" }
    if let position = names.firstIndex(of: word) {
      return misspelling(arguments.dropFirst(), of: configuration.subcommands[position])
    }
    let near = names.map { ($0, Spelling.distance(word, $0)) }.filter {
      $0.1 <= 2 && $0.1 < $0.0.count
    }
    let best = near.min { $0.1 < $1.1 }?.0
    // The word may be an argument of the default subcommand.
    guard best != nil || configuration.defaultSubcommand == nil else { return nil }
    let hint =
      best.map { "Did you mean '\($0)'?" } ?? "There are: \(names.joined(separator: ", "))."
    return "there is no command '\(word)'. \(hint)"
  }
}
