/// Why a node's settings are invalid. The description says what the operator must correct.
package enum SettingsProblem: Error, Hashable, Sendable, CustomStringConvertible {
  /// The file cannot be read.
  case unreadable(reason: String)
  /// The file has invalid content at this position. Line and column count from 1.
  case inFile(path: String, line: Int, column: Int, reason: String)
  /// There is no setting with this name. `nearest`: the most similar name.
  case unknownKey(String, nearest: String?)
  /// A value has the wrong type or form.
  case wrongKind(key: String, reason: String)
  /// A number is outside its range.
  case outOfRange(key: String, value: Int, range: ClosedRange<Int>)
  /// A required setting is missing.
  case missing(key: String)
  /// A member entry is not `id=host:port`.
  case malformedMember(String)
  /// The key in a member entry is not 32 bytes in base 64.
  case malformedKey(String)
  /// A time server is not `host` or `host:port`.
  case malformedServer(String)
  /// Two member entries have the same number.
  case memberRepeated(Int)
  /// This node is not in `cluster.members`.
  case notAMember(Int)
  /// Two settings contradict each other.
  case contradiction(String)
  /// A flag is not `key=value`.
  case malformedFlag(String)

  /// The error message for the operator.
  package var description: String {
    switch self {
    case .unreadable(let reason): reason
    case .inFile(let path, let line, let column, let reason): "\(path):\(line):\(column): \(reason)"
    case .unknownKey(let key, let nearest):
      "there is no setting \(key)" + (nearest.map { "; did you mean \($0)?" } ?? "")
    case .wrongKind(let key, let reason): "\(key): \(reason)"
    case .outOfRange(let key, let value, let range):
      "\(key) is \(value); it must be \(range.lowerBound) to \(range.upperBound)"
    case .missing(let key): "\(key) must be set"
    case .malformedMember(let text): "cluster.members: \"\(text)\" is not id=host:port"
    case .malformedKey(let text):
      "cluster.members: the key in \"\(text)\" is not 32 bytes in base 64 (a node logs its public"
        + " key when it starts)"
    case .malformedServer(let text): "time.servers: \"\(text)\" is not host or host:port"
    case .memberRepeated(let id): "cluster.members: node \(id) is named twice"
    case .notAMember(let id): "node.id is \(id), which cluster.members does not name"
    case .contradiction(let sentence): sentence
    case .malformedFlag(let text): "\"\(text)\" is not key=value"
    }
  }
}
