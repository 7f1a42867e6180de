import ArgumentParser

/// `syncpay-bench dates`.
struct DatesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dates",
    abstract: "Measure balances on a day and the trial balance.",
    discussion: """
      Starts a node and fills its log with payments whose value dates cover three years. One \
      account is in every payment. Run it with several sizes: the time of a balance should hardly \
      grow. It also times single payments, alone and beside trial balances.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var operations: Int = DatesSettings().operations

  @Option(help: "Number of accounts; at most that of the payments.")
  var accounts: Int = DatesSettings().accounts

  @Flag(help: "Give the payments no value dates.")
  var undated = false

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1000...1_000_000_000).contains(operations), (1...operations).contains(accounts) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : DatesSettings(operations: operations, accounts: accounts)
    (settings.daemon, settings.overrides) = (node.daemon, node.overrides)
    (settings.isDated, settings.seed) = (!undated, shared.seed)
    let benchmark = DatesBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
