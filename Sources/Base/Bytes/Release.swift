/// The release of this build.
package enum Release {
  /// The version of all commands (semver.org).
  package static let version = "1.6.0"
}
