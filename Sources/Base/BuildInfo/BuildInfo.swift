/// What a program was built from.
///
/// A target of its own, so that a new commit compiles nothing else again.
package enum BuildInfo {
  /// Returns the first 8 digits of the commit that was checked out; `unknown` without a git
  /// repository.
  @inline(never) package static func commit() -> String { checkedOutCommit }
}
