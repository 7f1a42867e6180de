import ArgumentParser

/// `syncpay-bench statements`.
struct StatementsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "statements",
    abstract: "Measure pages of entries, balances in the past and old answers.",
    discussion: """
      Starts a node and fills its log. One account is in every payment, and one is in 200 that \
      are spread over the log. Run it with several sizes: the times should hardly grow.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var payments: Int = StatementsSettings().payments

  @Option(help: "Spread them over this many small segments, 2,000 to 8,192 in each.")
  var segments: Int?

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1000...1_000_000_000).contains(payments), segments ?? 1 > 0,
      segments.map({ (2000...8192).contains(payments / $0) }) ?? true
    else { throw ValidationError("A number is out of range.") }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : StatementsSettings()
    if !shared.toy { (settings.payments, settings.segments) = (payments, segments) }
    settings.daemon = node.daemon
    settings.overrides = node.overrides
    settings.seed = shared.seed
    let benchmark = StatementsBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
