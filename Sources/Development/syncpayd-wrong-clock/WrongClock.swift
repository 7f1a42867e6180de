import ArgumentParser
import NodeCommand
import NodeServer

/// Runs a node with a wrong system clock, for tests. `syncpayd` itself has no option for this.
@main
struct WrongClock: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpayd-wrong-clock",
    abstract: "Runs one node with a wrong system clock, for tests.")

  @Option(help: "Offset of the system clock, milliseconds.")
  var clockOffset = 0

  @Option(help: "Rate by which the system clock runs fast, parts per million.")
  var clockDrift = 0

  @OptionGroup var node: NodeArguments

  func run() async throws {
    try await node.run(
      distortion: ClockDistortion(
        offsetMilliseconds: clockOffset, driftPartsPerMillion: clockDrift))
  }
}
