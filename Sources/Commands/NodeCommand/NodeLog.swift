import Glibc
import HybridTime
import Logging
import NodeServer
import PlainText
import Synchronization

/// A node's log on standard error. All its loggers have one level, which may change while it runs.
struct NodeLog: LogHandler {
  static let level = Mutex(Logger.Level.info)

  private let label: String
  /// The handler for text lines, or nil if the log is in JSON.
  private let textHandler: StreamLogHandler?
  var metadata: Logger.Metadata = [:]

  init(label: String, isJSON: Bool) {
    self.label = label
    textHandler = isJSON ? nil : StreamLogHandler(label: label, stream: LogStream())
  }

  var logLevel: Logger.Level {
    get { Self.level.withLock { $0 } }
    set {}
  }

  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }

  func log(event: LogEvent) {
    var event = event
    let all = metadata.merging(event.metadata ?? [:]) { $1 }
    event.metadata = all
    if let textHandler { return textHandler.log(event: event) }
    let fields = all.sorted { $0.key < $1.key }.map {
      ($0.key.replacing(" ", with: "_"), "\($0.value)")
    }
    Self.write("\(event.message)", level: event.level, node: label, JSONMembers(fields))
  }

  /// Writes one line of JSON.
  static func write(
    _ message: String, level: Logger.Level, node: String, _ fields: JSONMembers = [:]
  ) {
    var now = timespec()
    clock_gettime(CLOCK_REALTIME, &now)
    let nanoseconds = Int64(clamping: Int128(now.tv_sec) * 1_000_000_000 + Int128(now.tv_nsec))
    let line = line(TimeText.text(nanoseconds: nanoseconds), level, node, message, fields)
    LogQueue.standardError.write(line + [0x0a])
  }

  /// Returns a line of JSON as a format of strftime(3).
  static func lastLine(_ message: String, node: String) -> String {
    String(
      decoding: line("%FT%TZ", .critical, node.replacing("%", with: "%%"), message, [:]),
      as: UTF8.self)
  }

  private static func line(
    _ time: String, _ level: Logger.Level, _ node: String, _ message: String, _ fields: JSONMembers
  ) -> [UInt8] {
    let line: JSONMembers = [
      "time": time, "level": level.rawValue, "node": node, "message": message, "fields": fields,
    ]
    return line.bytes
  }
}
