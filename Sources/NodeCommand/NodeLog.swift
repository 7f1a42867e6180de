import Glibc
import HostFiles
import HybridTime
import JSONText
import Logging
import PlainText
import Synchronization

/// A node's log on standard error. All its loggers have one level, which may change while it runs.
struct NodeLog: LogHandler {
  static let level = Mutex(Logger.Level.info)

  private let label: String
  /// Nil for JSON.
  private let text: StreamLogHandler?
  var metadata: Logger.Metadata = [:]

  init(label: String, isJSON: Bool) {
    self.label = label
    text = isJSON ? nil : StreamLogHandler(label: label, stream: LogStream())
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
    if let text { return text.log(event: event) }
    var now = timespec()
    clock_gettime(CLOCK_REALTIME, &now)
    let nanoseconds = Int64(clamping: Int128(now.tv_sec) * 1_000_000_000 + Int128(now.tv_nsec))
    let fields = all.sorted { $0.key < $1.key }.map {
      ($0.key.replacing(" ", with: "_"), "\($0.value)")
    }
    let line: JSONMembers = [
      "time": TimeText.text(nanoseconds: nanoseconds), "level": event.level.rawValue, "node": label,
      "message": "\(event.message)", "fields": JSONMembers(fields),
    ]
    _ = HostOutput.write(line.bytes + [0x0a], to: STDERR_FILENO)
  }
}
