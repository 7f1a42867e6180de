/// The release of this build.
package enum Release {
  /// The version of all commands (semver.org).
  package static let version = "2.0.0"
}
