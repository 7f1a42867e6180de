import ArgumentParser

/// `syncpay-bench checkouts`.
struct CheckoutsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "checkouts",
    abstract: "Measure checkouts in lists and singly, and pages of a customer's entries.",
    discussion: """
      A checkout is a hold, and then a group of its capture and a fee. One client sends lists of \
      4,000 checkouts to the leader, and reads the newest entries of customers. Then 64 clients \
      make single checkouts on all nodes. Accounts have floors; clients use TLS and an API key.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of nodes.")
  var replicas: Int = CheckoutsSettings().replicas

  @Option(help: "Number of lists.")
  var rounds: Int = CheckoutsSettings().rounds

  @Flag(inversion: .prefixedNo, help: "Whether the answers to lists have the entries.")
  var entries: Bool = true

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1...7).contains(replicas), (1...500).contains(rounds) else {
      throw ValidationError("--replicas is from 1 to 7, and --rounds from 1 to 500.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : CheckoutsSettings(replicas: replicas, rounds: rounds)
    (settings.daemon, settings.overrides) = (node.daemon, node.overrides)
    (settings.wantsEntries, settings.seed) = (entries, shared.seed)
    let benchmark = CheckoutsBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
