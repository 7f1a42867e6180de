import ArgumentParser

/// `syncpay-bench search`.
struct SearchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "search",
    abstract: "Measure searches, and what their index costs.",
    discussion: """
      Starts a node, fills its log with payments that have a reference and two pairs of metadata, \
      and searches for rare and common values. Run it with several sizes: the times should hardly \
      grow. Then it times single payments beside 10,000 such payments a second, on new nodes with \
      the index and without it.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var operations: Int = SearchSettings().operations

  @Option(help: "Pairs of runs with and without the index; 0 for none.")
  var rounds: Int = SearchSettings().rounds

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1000...1_000_000_000).contains(operations), (0...100).contains(rounds) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : SearchSettings(operations: operations, rounds: rounds)
    (settings.daemon, settings.overrides, settings.seed) = (
      node.daemon, node.overrides, shared.seed
    )
    let benchmark = SearchBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
