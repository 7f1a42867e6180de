import Evidence

/// An outside witness (C2SP tlog-witness), as `evidence.witnesses` names it.
struct WitnessAddress: Hashable, Sendable {
  /// The maximum number of witnesses of a node.
  static let countMax = 8

  /// The prefix of its requests, without a slash at the end.
  let url: String
  let key: NoteKey

  /// The address in the form `URL#KEY`.
  var description: String { "\(url)#\(key.description)" }

  /// Parses the entries of the setting.
  static func all(_ texts: [String]) throws(SettingsProblem) -> [WitnessAddress] {
    func problem(_ reason: String) -> SettingsProblem {
      .wrongKind(key: SettingKey.evidenceWitnesses.name, reason: reason)
    }
    guard texts.count <= countMax else { throw problem("it has more than \(countMax) witnesses") }
    var all: [WitnessAddress] = []
    for text in texts {
      var url = text.prefix { $0 != "#" }
      let key = try? NoteKey(parsing: String(text.dropFirst(url.count + 1)))
      while url.hasSuffix("/") { url.removeLast() }
      guard url.hasPrefix("http://") || url.hasPrefix("https://"),
        url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f && !"?@".utf8.contains($0) })
      else { throw problem("\"\(text)\" is not https://HOST/PATH#KEY") }
      guard let key, key.kind == .cosignature else {
        throw problem(
          "\"\(text)\" does not end with # and the witness's Ed25519 key for cosignatures,"
            + " NAME+ID+KEY")
      }
      guard !all.contains(where: { $0.key.name == key.name }) else {
        throw problem("\(key.name) is named twice")
      }
      all.append(WitnessAddress(url: String(url), key: key))
    }
    return all
  }
}
