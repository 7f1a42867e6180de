import ArgumentParser

/// `syncpay-bench feed`.
struct FeedCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "feed",
    abstract: "Measure the feed: catching up, delay, and the cost for payments.",
    discussion: """
      Fills a cluster with a million payments. Then readers take turns: pages with entries, and \
      the commands events and export. Last, payments run with and without 200 idle subscribers \
      and one reader that catches up.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of accounts.")
  var accounts: Int = FeedSettings().accounts

  @Option(help: "Runs of each measurement.")
  var rounds: Int = FeedSettings().rounds

  @Option(help: "Another syncpay, whose export is measured too.")
  var baseline: String?

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (2...999_999).contains(accounts), (1...100).contains(rounds) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : FeedSettings()
    if !shared.toy { (settings.accounts, settings.rounds) = (accounts, rounds) }
    (settings.daemon, settings.overrides) = (node.daemon, node.overrides)
    (settings.baseline, settings.seed) = (baseline, shared.seed)
    let benchmark = FeedBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
