package import ArgumentParser
import PlainText

/// A command that has more output formats than `table` and `json`.
package protocol FormattedCommand: ParsableCommand {
  /// The option that takes all of its formats, such as `--as`.
  static var formatOption: String { get }
}

/// A command line, arranged as ArgumentParser needs it.
package struct TypedCommand {
  /// The innermost subcommand that is named, or its default one.
  private var command: any ParsableCommand.Type
  /// The names of the subcommands, and then all other arguments.
  package let arguments: [String]

  /// Parses a command line. `shared` lists the options with a value that may also precede a
  /// subcommand.
  package init(_ typed: [String], of root: any ParsableCommand.Type, shared: Set<String> = []) {
    var command = root
    var names = [String]()
    var options = [String]()
    var rest = typed[...]
    while let word = rest.first, !command.configuration.subcommands.isEmpty {
      if shared.contains(Self.name(of: word)) {
        let option = rest.prefix(word.contains("=") ? 1 : 2)
        (options, rest) = (options + option, rest.dropFirst(option.count))
        continue
      }
      guard !word.hasPrefix("-") else { break }
      names.append(rest.removeFirst())
      let subcommands = command.configuration.subcommands
      guard let next = subcommands.first(where: { $0.configuration.commandName == word }) else {
        break
      }
      command = next
    }
    self.command = command.configuration.defaultSubcommand ?? command
    options += rest
    if let formatted = command as? any FormattedCommand.Type {
      Self.passFormats(in: &options, to: formatted.formatOption)
    }
    arguments = names + options
  }

  /// Rewrites `--format` to a command's own format option, because the shared option accepts only
  /// the formats that all commands have.
  private static func passFormats(in words: inout [String], to option: String) {
    for place in words.prefix(while: { $0 != "--" }).indices
    where name(of: words[place]) == "--format" {
      let joined = words[place].dropFirst("--format".count)
      let value = joined.isEmpty ? words.dropFirst(place + 1).first : String(joined.dropFirst())
      if let value, OutputFormat(rawValue: value) == nil { words[place] = option + joined }
    }
  }

  private static func name(of word: String) -> String { String(word.prefix { $0 != "=" }) }

  /// Returns an option that is given with different values, of which the parser has dropped the
  /// first. `parsed` is the result for all arguments. The `shared` options may be overridden.
  package func overriddenOption(
    in parsed: any ParsableCommand, of root: any ParsableCommand.Type, except shared: Set<String>
  ) -> String? {
    var first: [String: (words: Range<Int>, value: String)] = [:]
    var repeatable: Set<String> = shared
    for (place, word) in arguments.prefix(while: { $0 != "--" }).enumerated()
    where word.hasPrefix("--") {
      let name: String = Self.name(of: word)
      let words: Range<Int> = place..<min(place + (word == name ? 2 : 1), arguments.count)
      let value: String = arguments[words].joined(separator: "=")
      guard let earlier = first[name] else {
        first[name] = (words, value)
        continue
      }
      guard earlier.value != value, repeatable.insert(name).inserted else { continue }
      var rest: [String] = arguments
      rest.removeSubrange(earlier.words)
      if let same = try? root.parseAsRoot(rest), "\(same)" == "\(parsed)" { return name }
    }
    return nil
  }

  /// The first option that the command does not have, with a message. The parser names it only if
  /// nothing else is wrong, but a mistyped option usually leaves a required one missing.
  package var unknownOption: (name: String, message: String)? {
    let help = command.helpMessage(includeHidden: true, columns: 1000).split(separator: "\n")
    let known = help.filter { $0.hasPrefix("  -") }.flatMap { line in
      line.split { " ,/".contains($0) }.prefix { $0.hasPrefix("-") }.map(String.init)
    }
    let given = arguments.prefix { $0 != "--" }.filter { $0.hasPrefix("--") }.map(Self.name)
    guard let name = given.first(where: { !known.contains($0) }) else { return nil }
    let near = known.map { ($0, Spelling.distance(name, $0)) }.filter { $0.1 <= 2 }
    let hint = near.min { $0.1 < $1.1 }.map { " Did you mean '\($0.0)'?" } ?? ""
    return (name, "there is no option '\(name)'.\(hint)")
  }
}
