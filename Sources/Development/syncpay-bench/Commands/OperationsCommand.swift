import ArgumentParser

/// `syncpay-bench operations`.
struct OperationsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "operations",
    abstract: "Measure holds with captures, and groups, beside payments.",
    discussion: """
      One client sends lists as NDJSON: payments to POST /v1/payments, the others to \
      POST /v1/operations. The kinds take turns. A hold, a capture and a member are one step each.
      """)

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of nodes.")
  var replicas: Int = OperationsSettings().replicas

  @Option(help: "Lists of each kind.")
  var rounds: Int = OperationsSettings().rounds

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1...7).contains(replicas), (1...10_000).contains(rounds) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : OperationsSettings()
    if !shared.toy { (settings.replicas, settings.rounds) = (replicas, rounds) }
    (settings.daemon, settings.overrides, settings.seed) = (
      node.daemon, node.overrides, shared.seed
    )
    let benchmark = OperationsBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}
