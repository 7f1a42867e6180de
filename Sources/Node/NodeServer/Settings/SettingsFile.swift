import Bytes
import HostFiles
import PlainText
import SegmentLog

/// Reads and validates a settings file.
///
/// A misspelt key, a value of the wrong type or a repeated key is an error. Otherwise the node
/// would silently use the default.
struct SettingsFile {
  private let path: String
  private let bytes: [UInt8]
  private var scanner: JSONScanner
  /// The settings read so far, by their full keys.
  private var values: [String: SettingValue] = [:]

  private static let byteCountMax = 1 << 20

  /// The settings in the file at `path`, by their full keys. Throws if the file cannot be read, or
  /// with line and column if its content is invalid.
  static func read(_ path: String) throws(SettingsProblem) -> [String: SettingValue] {
    let bytes: [UInt8]
    let files = GivenFiles()
    do throws(FileError) {
      bytes = SavedText.utf8(try files.content(path, byteCountMax: byteCountMax))
    } catch {
      throw .unreadable(reason: "\(error)")
    }
    var file = SettingsFile(path: path, bytes: bytes, scanner: JSONScanner(bytes.span.bytes))
    try file.check()
    return file.values
  }

  private mutating func check() throws(SettingsProblem) {
    guard case .object = try value() else {
      throw problem(at: 0, "the settings are not a JSON object")
    }
    try checkMembers(of: "")
    let bytes = bytes
    do throws(JSONError) { try scanner.finish(in: bytes.span.bytes) } catch { throw problem(error) }
  }

  /// Checks the members of the current object. Their full keys begin with `prefix`.
  private mutating func checkMembers(of prefix: String) throws(SettingsProblem) {
    var seen: Set<String> = []
    while let key = try member() {
      let name = prefix + key.text(in: bytes.span.bytes)
      let position = key.range.lowerBound - 1
      guard seen.insert(name).inserted, values[name] == nil else {
        throw problem(at: position, "\(name) is specified twice")
      }
      let start = scanner.offset
      let value = try value()
      if let setting = SettingKey.all.first(where: { $0.name == name }) {
        values[name] = try content(value, of: setting, at: start)
      } else if case .object = value,
        SettingKey.all.contains(where: { $0.name.hasPrefix(name + ".") })
      {
        try checkMembers(of: name + ".")
      } else {
        let problem = SettingsProblem.unknownKey(name, nearest: SettingKey.nearest(to: name))
        throw self.problem(at: position, problem.description)
      }
    }
  }

  private mutating func content(
    _ value: JSONValue, of setting: SettingKey, at position: Int
  ) throws(SettingsProblem) -> SettingValue {
    let wanted: String
    switch (setting.kind, value) {
    case (.integer, .number(let number)):
      let digits = String(decoding: number.text(in: bytes.span.bytes), as: UTF8.self)
      if let integer = Int(digits) { return .integer(integer) }
      wanted = "a whole number"
    case (.boolean, .boolean(let flag)): return .boolean(flag)
    case (.text, .string(let text)): return .text(text.text(in: bytes.span.bytes))
    case (.list, .array):
      var texts: [String] = []
      while try element() {
        let start = scanner.offset
        guard case .string(let text) = try self.value() else {
          throw problem(at: start, "\(setting.name) must be a list of strings")
        }
        texts.append(text.text(in: bytes.span.bytes))
      }
      return .list(texts)
    case (.integer, _): wanted = "a whole number"
    case (.boolean, _): wanted = "true or false"
    case (.text, _): wanted = "text"
    case (.list, _): wanted = "a list of strings"
    }
    throw problem(at: position, "\(setting.name) must be \(wanted), not \(value.noun)")
  }

  private mutating func value() throws(SettingsProblem) -> JSONValue {
    let bytes = bytes
    do throws(JSONError) { return try scanner.value(in: bytes.span.bytes) } catch {
      throw problem(error)
    }
  }

  private mutating func member() throws(SettingsProblem) -> JSONString? {
    let bytes = bytes
    do throws(JSONError) { return try scanner.member(in: bytes.span.bytes) } catch {
      throw problem(error)
    }
  }

  private mutating func element() throws(SettingsProblem) -> Bool {
    let bytes = bytes
    do throws(JSONError) { return try scanner.element(in: bytes.span.bytes) } catch {
      throw problem(error)
    }
  }

  private func problem(_ error: JSONError) -> SettingsProblem {
    let rest = bytes.dropFirst(error.offset)
    let isComment = ["//", "/*", "#"].contains { rest.starts(with: $0.utf8) }
    let cause = isComment ? "JSON has no comments; remove this one" : error.explanation
    return problem(at: error.offset, "this is not JSON (RFC 8259): \(cause)")
  }

  /// `offset`: position in bytes. White space at this position is skipped.
  private func problem(at offset: Int, _ reason: String) -> SettingsProblem {
    var offset = offset
    while offset < bytes.count, [0x20, 0x09, 0x0A, 0x0D].contains(bytes[offset]) { offset += 1 }
    let before = bytes[..<min(offset, bytes.count)]
    let lineStart = before.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
    return .inFile(
      path: path, line: 1 + before.count { $0 == UInt8(ascii: "\n") },
      column: 1 + String(decoding: before[lineStart...], as: UTF8.self).count, reason: reason)
  }
}

extension SettingKey {
  /// The setting with the longest common prefix with `name`; nil if that is shorter than 4
  /// characters.
  static func nearest(to name: String) -> String? {
    func commonCount(_ key: String) -> Int { zip(key, name).prefix { $0 == $1 }.count }
    let best = all.map(\.name).max { commonCount($0) < commonCount($1) }
    return best.flatMap { commonCount($0) >= 4 ? $0 : nil }
  }
}
