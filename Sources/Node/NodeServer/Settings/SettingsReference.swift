import PlainText

/// Lists all settings as text, for the command line and the documentation.
package enum SettingsReference {
  /// For each setting its key, default, range and description.
  package static var text: String {
    SettingKey.all.map { key in
      var line = "\(key.name) = \(key.defaultText)"
      switch key.kind {
      case .integer(_, let range): line += "  (\(range.lowerBound) to \(range.upperBound))"
      case .boolean: line += "  (true or false)"
      case .text, .list: break
      }
      return line + "\n    \(key.summary)"
    }.joined(separator: "\n")
  }

  /// The same as JSON, one object for each setting: `key`, `default`, `min`, `max`, `summary`.
  package static var json: String {
    SettingKey.all.map { key in
      var members: JSONMembers = ["key": key.name, "default": key.defaultText]
      if case .integer(_, let values) = key.kind {
        members = members + ["min": values.lowerBound, "max": values.upperBound]
      }
      members = members + ["summary": key.summary]
      return String(decoding: members.bytes, as: UTF8.self)
    }.joined(separator: "\n")
  }

  /// The same as a Markdown table. A test compares it with the configuration page.
  package static var markdownTable: String {
    let rows = SettingKey.all.map { key in
      var range = ""
      switch key.kind {
      case .integer(_, let values): range = "\(values.lowerBound) – \(values.upperBound)"
      case .boolean: range = "true, false"
      case .text, .list: break
      }
      return "| `\(key.name)` | \(key.defaultText) | \(range) | \(key.summary) |"
    }
    return (["| key | default | range | purpose |", "| --- | --- | --- | --- |"] + rows)
      .joined(separator: "\n")
  }
}
