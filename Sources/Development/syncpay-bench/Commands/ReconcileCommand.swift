import ArgumentParser
import TerminalKit

/// The command `syncpay-bench reconcile`.
struct ReconcileCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "reconcile", abstract: "Measure the reconciliation with a bank's statement.",
    discussion: Help.text(
      example: "syncpay-bench reconcile",
      """
      Starts a node, books a month of receipts, and times syncpay reconcile with the bank's MT940 \
      and camt.053. Run it with several sizes: \
      the time should grow as they do, also if all amounts \
      are equal.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of entries on each side.")
  var entries: Int = ReconcileBenchmark().entries

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (100...1_900_000).contains(entries) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    let benchmark = ReconcileBenchmark(
      entries: shared.toy ? 100 : entries, daemon: node.daemon, overrides: node.overrides)
    try await shared.report { [try await benchmark.run()] }
  }
}
