/// A layout file saves the options that describe a kind of file. Each line is an option without
/// its dashes, and then its value.
package enum Layout {
  package typealias Setting = (name: String, value: String)

  private static let lineCountMax: Int = 1000

  /// Returns the settings of a file. `check` throws for one that is invalid.
  package static func settings(in input: FileInput, check: (Setting) throws(FileFault) -> Void)
    throws(FileFault) -> [Setting]
  {
    var text = try TextSource(input, isOwn: true)
    var settings: [Setting] = []
    while case let line = text.line, let whole = try text.nextLine()?.bankValue {
      guard line <= lineCountMax else {
        throw FileFault(line: line, "a layout has at most \(lineCountMax) lines.")
      }
      guard whole.first ?? UInt8(ascii: "#") != UInt8(ascii: "#") else { continue }
      let name: [UInt8] = Array(whole.prefix { !$0.isBlank })
      settings.append((name.text.lowercased(), Array(whole.dropFirst(name.count)).bankText()))
      do { try check(settings[settings.count - 1]) } catch {
        throw FileFault(line: line, error.message)
      }
    }
    return settings
  }

  /// Returns the text of a file with these lines.
  package static func text(_ lines: [String], for command: String) -> String {
    "# A layout for \(command). Each line is an option, without its dashes.\n"
      + lines.map { Array($0.utf8).bankText(byteCountMax: .max) + "\n" }.joined()
  }

  /// Splits a value such as `amount=Sum` at its first equals sign.
  package static func parts(of value: String) -> [String] {
    value.utf8.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
      .map { Array($0).bankText() }
  }

  /// Returns the choice that a setting names. With a `form`, a further text must follow it.
  package static func choice<Choice: RawRepresentable<String> & CaseIterable>(
    in setting: Setting, among all: [Choice] = Array(Choice.allCases), form: String = ""
  ) throws(FileFault) -> Choice {
    let parts: [String] = parts(of: setting.value)
    let found: Choice? = all.first { $0.rawValue == parts[0].lowercased() }
    if let found, parts.count == (form.isEmpty ? 1 : 2) { return found }
    throw FileFault(
      "\(setting.name) '\(setting.value)' must be \(form.isEmpty ? "" : form + ", with ")one of: "
        + all.map(\.rawValue).joined(separator: ", ") + ".")
  }

  package static func unknown(_ name: String) -> FileFault {
    FileFault(
      "\(Array(name.utf8).shown) is not a layout setting of this command. To create a layout, pass "
        + "--write-layout.")
  }
}
