import HostFiles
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
  /// `sharedOptions` take a value, and may also precede a subcommand.
  package static func main(
    _ root: (some AsyncParsableCommand).Type, sharedOptions: Set<String> = []
  ) async {
    CrashMessage.prepare { "\(root.configuration.commandName ?? "syncpay"): \($0)" }
    Terminal.endOnSignalsInContainer()
    FileModes.restrict()
    refuseInvalidText()
    let typed = TypedCommand(
      Array(CommandLine.arguments.dropFirst()), of: root, shared: sharedOptions)
    if let sentence = misspelling(typed.arguments[...], of: root) {
      Terminal.complain(sentence)
      exit(ExitReason.usage.rawValue)
    }
    var command = parse(typed, as: root)
    if let name = typed.overriddenOption(in: command, of: root, except: sharedOptions) {
      Terminal.complain("\(name.printable) is given twice with different values; pass it once.")
      exit(ExitReason.usage.rawValue)
    }
    do {
      guard var waiting = command as? any AsyncParsableCommand else { return try command.run() }
      try await waiting.run()
    } catch { root.exit(withError: error) }
  }

  /// Ends the process if the command line is invalid.
  private static func parse(_ typed: TypedCommand, as root: any ParsableCommand.Type)
    -> any ParsableCommand
  {
    do { return try root.parseAsRoot(typed.arguments) } catch {
      let status = root.exitCode(for: error)
      guard !status.isSuccess else { root.exit(withError: error) }
      if let unknown = typed.unknownOption, !root.message(for: error).contains("'\(unknown.name)'")
      {
        Terminal.complain(unknown.message)
      }
      // ArgumentParser would print control characters and passwords as they were typed.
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
    guard !configuration.subcommands.isEmpty, let word = arguments.first, !word.hasPrefix("-")
    else { return nil }
    if word == "help" { return misspelling(arguments.drop { $0 == word }, of: command) }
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
