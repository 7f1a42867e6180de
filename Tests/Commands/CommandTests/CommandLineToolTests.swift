import TerminalKit
import ArgumentParser
import Testing

@testable import CommandKit

private struct Pay: ParsableCommand {
  static let configuration = CommandConfiguration(commandName: "pay")
}

private struct Get: ParsableCommand {
  static let configuration = CommandConfiguration(commandName: "get")
  @Argument var key: String?
}

private struct Put: ParsableCommand {
  static let configuration = CommandConfiguration(commandName: "put")
}

private struct Policy: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "policy", subcommands: [Get.self, Put.self], defaultSubcommand: Get.self)
}

private struct Root: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "root", subcommands: [Pay.self, Policy.self])
}

@Suite struct CommandLineToolTests {
  private func misspelling(_ line: String) -> String? {
    CommandLineTool.misspelling(line.split(separator: " ").map(String.init)[...], of: Root.self)
  }

  @Test func `a misspelt command gets a suggestion`() {
    #expect(misspelling("pya") == "there is no command 'pya'. Did you mean 'pay'?")
    #expect(misspelling("help pya") == misspelling("pya"))
    #expect(misspelling("polcy get") == "there is no command 'polcy'. Did you mean 'policy'?")
    #expect(misspelling("policy gte") == "there is no command 'gte'. Did you mean 'get'?")
    #expect(misspelling("nonsense") == "there is no command 'nonsense'. There are: pay, policy.")
  }

  @Test(arguments: ["", "pay", "policy", "policy get x", "policy segment.bytes", "--help", "help"])
  func `command lines that may be valid are left to the parser`(_ line: String) {
    #expect(misspelling(line) == nil)
  }
}
