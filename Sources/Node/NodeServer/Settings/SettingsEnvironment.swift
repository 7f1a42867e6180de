import PlainText

/// The environment variables that begin with `SYNCPAY_`, sorted into settings and mistakes.
package struct SettingsEnvironment: Sendable {
  private static let prefix = "SYNCPAY_"
  /// Variables of the commands, of the clients and of the build scripts, which a node may inherit.
  private static let unrelatedVariables: Set<Substring> = [
    "API_KEY", "CA", "CERT", "KEY", "NODES", "FRONTEND", "SOURCES", "BIN", "SANDBOX_URL",
    "SANDBOX_KEY", "WEBHOOK_SECRET",
  ]

  /// The texts of the variables, by the names of their settings.
  private(set) var settings: [String: String] = [:]
  /// The first variable that is a near miss of a setting, with that setting's variable.
  private(set) var nearMiss: (given: String, meant: String)?
  /// One sentence for each other variable that names no setting.
  package private(set) var warnings: [String] = []

  /// Sorts the variables. An empty one is absent: templates write an unset value so.
  package init(_ variables: [String: String]) {
    let names = SettingKey.all.map { key in
      Self.prefix + String(key.name.uppercased().map { $0 == "." ? "_" : $0 })
    }
    for (name, value) in variables.sorted(by: <) {
      guard !value.allSatisfy(\.isWhitespace), !Self.isOfKubernetes(name, value),
        !Self.unrelatedVariables.contains(name.dropFirst(Self.prefix.count))
      else { continue }
      if let place = names.firstIndex(of: name) {
        settings[SettingKey.all[place].name] = value
        continue
      }
      if let meant = Self.meant(by: name, among: names) {
        nearMiss = nearMiss ?? (name, meant)
      } else if name.hasPrefix(Self.prefix) {
        warnings.append("the variable \(name.debugDescription) names no setting and is ignored")
      }
    }
  }

  /// Returns the setting's variable that a name misspells, shortens or rewords.
  private static func meant(by given: String, among names: [String]) -> String? {
    func words(_ name: String) -> [String] {
      name.uppercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
    }
    func isAkin(_ one: String, _ other: String) -> Bool {
      let shorter: Int = min(one.count, other.count)
      return one == other || shorter >= 3 && (one.hasPrefix(other) || other.hasPrefix(one))
        || shorter >= 4 && Spelling.distance(one, other) <= shorter / 4
    }
    let own: [String] = words(given)
    guard given.count <= 100, let first = own.first,
      first.hasPrefix("SYNCPAY") || Spelling.distance(first, "SYNCPAY") <= 1
    else { return nil }
    let rest: [String] = Array(own.dropFirst())
    let candidates: [(name: String, rank: (Int, Int))] = names.compactMap { name in
      let wanted: [String] = Array(words(name).dropFirst())
      let distance: Int = Spelling.distance(own.joined(), words(name).joined())
      let known: [String] = rest.filter { word in wanted.contains { isAkin(word, $0) } }
      let namesKey: Bool = rest.contains { word in
        wanted.dropFirst().contains { isAkin(word, $0) }
      }
      // Within a section, the same beginning of a word is enough.
      let isInSection: Bool =
        rest.first.map { isAkin($0, wanted[0]) } == true
        && (namesKey || rest.dropFirst().contains { $0.prefix(4) == wanted[1].prefix(4) })
      guard distance <= 2 || isInSection || namesKey && known == rest else { return nil }
      return (name, (-known.count, distance))
    }
    return candidates.min { $0.rank < $1.rank }?.name
  }

  /// Returns whether Kubernetes has set the variable for a service whose name begins with
  /// `syncpay`: `…_SERVICE_HOST`, `…_SERVICE_PORT…`, `…_PORT=tcp://…` and `…_PORT_5001_TCP…`.
  private static func isOfKubernetes(_ name: String, _ value: String) -> Bool {
    let words = name.split(separator: "_")
    return zip(words, words.dropFirst()).contains { first, second in
      (first == "SERVICE" && ["HOST", "PORT"].contains(second))
        || (first == "PORT" && Int(second) != nil)
    } || (words.last == "PORT" && ["tcp://", "udp://", "sctp://"].contains(where: value.hasPrefix))
  }
}
