import LedgerRecords

/// The value that a flag, a variable or the settings file gives a setting.
enum SettingValue: Sendable {
  case integer(Int)
  case boolean(Bool)
  case text(String)
  case list([String])

  /// Reads the text of a flag.
  init(_ text: String, of key: SettingKey) throws(SettingsProblem) {
    switch (key.kind, Int(text), Bool(text)) {
    case (.integer, let number?, _): self = .integer(number)
    case (.integer, nil, _):
      throw .wrongKind(key: key.name, reason: "must be a whole number, not \"\(text)\"")
    case (.boolean, _, let flag?): self = .boolean(flag)
    case (.boolean, _, nil):
      throw .wrongKind(key: key.name, reason: "must be true or false, not \"\(text)\"")
    case (.text, _, _): self = .text(text)
    case (.list, _, _): self = .list(text.split(separator: ",").map { NameText.trimmed("\($0)") })
    }
  }

  /// Reads the text of a variable, in which a boolean may also be `yes`, `no`, `1` or `0`, in any
  /// case.
  init(variable text: String, of key: SettingKey) throws(SettingsProblem) {
    let words: [String: String] = ["yes": "true", "1": "true", "no": "false", "0": "false"]
    let word: String = words[text.lowercased()] ?? text.lowercased()
    if case .boolean = key.kind {
      try self.init(word, of: key)
    } else {
      try self.init(text, of: key)
    }
  }
}
