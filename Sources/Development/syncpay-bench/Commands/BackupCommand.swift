import ArgumentParser
import TerminalKit

/// The command `syncpay-bench backup`.
struct BackupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Measure a backup to a bucket, its increments, its audit and its restore.",
    discussion: Help.text(
      example: "syncpay-bench backup s3://scratch/run-1 --events 1000000",
      """
      Starts one node with a generated log, and runs the programs beside this one. The variables \
      of 'syncpay backup' name the store. The objects stay in the bucket.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Argument(help: "s3://BUCKET/PREFIX, which has no backup yet.")
  var url: String

  @Option(help: "Number of payments in the log.")
  var events = RestartSettings().log.events

  func validate() throws {
    guard (1...1_000_000_000).contains(events), url.hasPrefix("s3://") else {
      throw ValidationError("Specify s3://BUCKET/PREFIX, and 1 to 1,000,000,000 events.")
    }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : RestartSettings()
    if !shared.toy { settings.log.events = events }
    settings.log.seed = shared.seed
    let benchmark = BackupBenchmark(settings: settings, url: url)
    try await shared.report { [try await benchmark.run()] }
  }
}
