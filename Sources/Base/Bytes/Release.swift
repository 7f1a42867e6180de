/// The release of this build.
package enum Release {
  /// The version of all commands (semver.org).
  package static let version = "2.0.0"
}

extension Release {
  /// Says that a newer version has written something. `reason` is a clause that says what shows it.
  package static func newerSentence(about place: String, reason: String) -> String {
    "\(place) was written by a newer version of syncpay (\(reason)):"
      + " use that version or a later one"
  }
}
