package import ArgumentParser
package import LedgerRecords

/// The options that select accounts by their names.
package struct AccountSelectionOptions: ParsableArguments {
  @Option(help: "Only accounts whose names begin with this text.")
  package var prefix: String?

  @Option(
    help: """
      Only accounts that match this pattern, like 'customers/*/promo'. A * stands for one part of \
      a name, and a final / for everything below.
      """,
    transform: { text in
      do throws(AccountPattern.SyntaxError) { return try AccountPattern(Array(text.utf8)) } catch {
        throw ValidationError(error.sentence("--pattern") + ".")
      }
    })
  package var pattern: AccountPattern?

  package init() {}

  /// The parameters of a request.
  package var query: [(String, String?)] { [("prefix", prefix), ("pattern", pattern?.text)] }
}
