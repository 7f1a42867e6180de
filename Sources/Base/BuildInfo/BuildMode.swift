/// How a program was compiled.
package enum BuildMode: String, Sendable {
  /// SwiftPM's debug configuration: nothing is optimized, and assertions are checked.
  case debug
  /// The build of the demo and the tests: few modules are optimized, and assertions are checked.
  case quick
  /// The optimized build, for production and for measurements.
  case release

  #if DEBUG
    /// The mode of this program.
    package static let current = BuildMode.debug
  #elseif SYNCPAY_QUICK
    /// The mode of this program.
    package static let current = BuildMode.quick
  #else
    /// The mode of this program.
    package static let current = BuildMode.release
  #endif

  /// What `--version` says about the mode. It says nothing about an optimized build.
  package var label: String? { self == .release ? nil : "[\(rawValue) build]" }

  /// Creates the mode of the program that has printed this line for `--version`.
  package init(versionLine: String) {
    let words = versionLine.split(separator: " ")
    self = [Self.debug, .quick].first { words.contains("[\($0.rawValue)") } ?? .release
  }
}
