import ArgumentParser

/// A command whose options are the settings of one benchmark.
protocol BenchCommand: AsyncParsableCommand, Sendable {
  var shared: SharedOptions { get }

  /// Sets the tiny sizes of `--toy`.
  mutating func shrink()
  func measure() async throws -> BenchSection
}

extension BenchCommand {
  /// The settings that are used, which depend on `--toy`.
  var sized: Self {
    var command = self
    if shared.toy { command.shrink() }
    return command
  }

  func run() async throws { try await shared.report { [try await sized.measure()] } }
}
