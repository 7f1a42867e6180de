/// The environment variables that begin with `SYNCPAY_`, sorted into settings and mistakes.
package struct SettingsEnvironment: Sendable {
  private static let prefix = "SYNCPAY_"
  /// Variables of the commands and of the build scripts, which a node may inherit.
  private static let unrelatedVariables: Set<Substring> = [
    "API_KEY", "CA", "CERT", "KEY", "NODES", "FRONTEND", "SOURCES",
  ]

  /// The variables that give a setting a value.
  private(set) var settings: [String: String] = [:]
  /// One sentence for each variable that names no setting.
  package private(set) var warnings: [String] = []

  /// Sorts the variables. An empty one is absent: templates write an unset value so.
  package init(_ variables: [String: String]) {
    let names = SettingKey.all.map { key in
      Self.prefix + String(key.name.uppercased().map { $0 == "." ? "_" : $0 })
    }
    for (name, value) in variables.sorted(by: <) where name.hasPrefix(Self.prefix) {
      guard !value.allSatisfy(\.isWhitespace), !Self.isOfKubernetes(name, value),
        !Self.unrelatedVariables.contains(name.dropFirst(Self.prefix.count))
      else { continue }
      guard !names.contains(name) else {
        settings[name] = value
        continue
      }
      func commonCount(_ other: String) -> Int {
        zip(other, name).prefix { $0 == $1 }.count
          + zip(other.reversed(), name.reversed()).prefix { $0 == $1 }.count
      }
      let nearest = names.max { commonCount($0) < commonCount($1) }
        .flatMap { commonCount($0) >= Self.prefix.count + 4 ? ": did you mean \($0)?" : nil }
      warnings.append(
        "the variable \(name.debugDescription) names no setting and is ignored\(nearest ?? "")")
    }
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
