/// Gives the help texts of all commands the same structure.
package enum Help {
  /// Returns the text after a command's abstract: an example, the essential details, and the name
  /// of the page in the manual that has the rest.
  package static func text(example: String, _ details: String = "", page: String) -> String {
    ["Example: " + example, details, "See \(page).md in the manual."].filter { !$0.isEmpty }
      .joined(separator: "\n\n")
  }
}
