import ArgumentParser
import BuildInfo
import CommandKit

/// Prevents measurements of unoptimized programs from appearing in reports.
enum MeasuredProgram {
  /// Whether the running benchmark reports valid figures, as it does without `--toy`.
  @TaskLocal static var mustBeOptimized = false

  /// Throws if this build of `program` must not be measured.
  static func check(_ program: String, _ mode: BuildMode) throws(ValidationError) {
    guard mustBeOptimized, mode != .release else { return }
    throw ValidationError(
      "\(program) is a \(mode) build, so its figures mean nothing: build it with "
        + "tools/build.sh, or try the benchmarks with --toy.")
  }

  /// Asks a program for its build. If it cannot be run, the benchmark itself reports that.
  static func check(at path: String) async throws(ValidationError) {
    guard mustBeOptimized,
      let version = try? await ChildProcess.run(path, ["--version"], within: .seconds(10))
    else { return }
    try check(path, BuildMode(versionLine: version.output))
  }
}
