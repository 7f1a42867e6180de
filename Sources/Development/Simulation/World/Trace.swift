/// Record of all events: always as a hash, optionally as text. Two runs of one seed have the same
/// hash on any machine and in any build.
struct Trace {
  private(set) var hash: UInt64 = 0xcbf2_9ce4_8422_2325
  private(set) var lines: [String] = []
  private let isKept: Bool
  /// Maximum number of kept lines. When it is reached, the older half is deleted.
  private static let lineCountMax = 400_000

  init(isKept: Bool) { self.isKept = isKept }

  /// Mixes a value into the hash (FNV-1a over 64-bit words).
  mutating func mix(_ value: UInt64) {
    hash = (hash ^ value) &* 0x0000_0100_0000_01b3
    hash ^= hash >> 29
  }

  /// Adds a line of text if the trace is kept.
  mutating func note(_ now: Int64, _ line: @autoclosure () -> String) {
    guard isKept else { return }
    if lines.count >= Self.lineCountMax { lines.removeFirst(Self.lineCountMax / 2) }
    lines.append(Self.seconds(now) + " " + line())
  }

  /// Formats virtual time as seconds with microseconds.
  private static func seconds(_ now: Int64) -> String {
    let microseconds = String(1_000_000 + now / 1000 % 1_000_000).dropFirst()
    return "\(now / Span.second).\(microseconds)"
  }
}
