import TerminalKit
import ArgumentParser

/// Whole clusters, and single clocks, in simulation.
@main
struct SyncpaySim: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpay-sim",
    abstract: "Run whole clusters and single clocks in simulation, from seeds.",
    discussion: Help.text(
      example: "syncpay-sim --seeds 1..100",
      """
      Without a subcommand it runs worlds: syncpay-sim --seed 42 is syncpay-sim worlds --seed 42.
      """,
      page: "HowToChange"),
    version: CommandLineTool.version(of: "syncpay-sim"),
    subcommands: [WorldsCommand.self, ClocksCommand.self, ClockCostCommand.self],
    defaultSubcommand: WorldsCommand.self)
}

extension SyncpaySim {
  static func main() async { await CommandLineTool.main(Self.self) }
}
