public import Bytes
public import HybridTime
package import PlainText

/// An observation of a node, for auditors. Nodes write these to their journals.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`: when, by the node's own clock |
/// | topic | u8, ``Topic`` |
/// | peer | varint: the node that the event is about, 0 if none |
/// | number | varint: its meaning depends on ``Topic`` |
/// | id | u8 length, then the transaction id's text; empty if none |
/// | word | u8 length, then the detail (state, result or reason), UTF-8 |
public struct NodeEvent: Hashable, Sendable {
  /// What the event is about. The cases state the meaning of `number`, `peer` and `word`.
  public enum Topic: UInt8, Sendable, CaseIterable {
    /// The node started; `number` is the last index of its log.
    case started = 1
    /// The node was asked to stop, and stopped.
    case stopped = 2
    /// The node's Raft role changed: `word` is the role, `peer` the leader, `number` the term.
    case role = 3
    /// A peer's health changed: `word` is the new state.
    case peerHealth = 4
    /// The state of the node's clock changed: `word` is its status and reference, `number` the
    /// epoch.
    case clock = 5
    /// The node refused a payment: `word` is the reason.
    case paymentRefused = 6
    /// The node refused a peer's message: `word` is the reason.
    case peerRefused = 7
    /// A leader's batches replaced uncommitted batches of this node's log, from index `number` on.
    case truncated = 8
    /// A peer's ledger differs from this node's at index `number`.
    case ledgerDiffers = 9
    /// The node tried to hand over leadership: `word` is the result.
    case transfer = 10
    /// The node has been removed from the cluster.
    case removed = 11
    /// `number` records are missing from the journal, because the node could not write them fast
    /// enough.
    case lost = 12
    /// A peer has signed a log that differs from this node's, up to index `number`.
    case contradicted = 13
    /// The node refused a request to change the cluster: `word` is the request, the client's
    /// address and the reason.
    case administrationRefused = 14

    /// Stable name, snake case.
    public var name: String {
      switch self {
      case .started: "started"
      case .stopped: "stopped"
      case .role: "role"
      case .peerHealth: "peer_health"
      case .clock: "clock"
      case .paymentRefused: "payment_refused"
      case .peerRefused: "peer_refused"
      case .truncated: "truncated"
      case .ledgerDiffers: "ledger_differs"
      case .transfer: "transfer"
      case .removed: "removed"
      case .lost: "journal_lost"
      case .contradicted: "contradicted"
      case .administrationRefused: "administration_refused"
      }
    }
  }

  /// Most bytes of ``word``, UTF-8.
  public static let wordByteCountMax = 120

  /// The observing node, and when.
  public var stamp: Stamp
  /// What the event is about.
  public var topic: Topic
  /// The node that the event is about, if any.
  public var peer: NodeID?
  /// A term, index, epoch or count: see ``Topic``.
  public var number: UInt64
  /// The transaction that the event is about, if any.
  public var id: TransactionID?
  /// The state, result or reason: see ``Topic``. Invariant: at most ``wordByteCountMax`` bytes of
  /// UTF-8.
  public let word: String

  /// An event from its fields. Cuts a `word` that is too long.
  public init(
    stamp: Stamp, topic: Topic, peer: NodeID? = nil, number: UInt64 = 0, id: TransactionID? = nil,
    word: String = ""
  ) {
    self.stamp = stamp
    self.topic = topic
    self.peer = peer
    self.number = number
    self.id = id
    var word = word
    while word.utf8.count > Self.wordByteCountMax { word.removeLast() }
    self.word = word
  }

  /// Appends the event's record.
  public func encode(into writer: inout ByteWriter) {
    writer.record(.nodeEvent) { writer in
      stamp.encode(into: &writer)
      writer.integer(topic.rawValue)
      writer.varint(UInt64(peer?.rawValue ?? 0))
      writer.varint(number)
      let text = id?.bytes ?? []
      writer.integer(UInt8(truncatingIfNeeded: text.count))
      writer.append(contentsOf: text)
      writer.integer(UInt8(truncatingIfNeeded: word.utf8.count))
      writer.append(contentsOf: Array(word.utf8))
    }
  }

  /// Reads an event's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    let stamp = try Stamp(from: &reader, in: bytes)
    let start = reader.offset
    guard let topic = Topic(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
      throw .invalidField("node_event.topic", offset: start)
    }
    let peer = try reader.varint(in: bytes)
    guard peer <= UInt64(NodeID.countMax) else {
      throw .invalidField("node_event.peer", offset: start)
    }
    let number = try reader.varint(in: bytes)
    let idOffset = reader.offset
    let text = try reader.skip(Int(try reader.integer(UInt8.self, in: bytes)))
    var id: TransactionID?
    if !text.isEmpty {
      do { id = try TransactionID(validating: bytes.extracting(text)) } catch {
        throw .invalidField("node_event.id", offset: idOffset)
      }
    }
    let wordOffset = reader.offset
    let range = try reader.skip(Int(try reader.integer(UInt8.self, in: bytes)))
    guard range.count <= Self.wordByteCountMax,
      let word = bytes.extracting(range).withUnsafeBytes({
        String(validating: $0, as: UTF8.self)
      })
    else { throw .invalidField("node_event.word", offset: wordOffset) }
    guard reader.isAtEnd else { throw .invalidField("node_event.end", offset: reader.offset) }
    self.init(
      stamp: stamp, topic: topic, peer: peer == 0 ? nil : NodeID(UInt16(peer)), number: number,
      id: id, word: word)
  }
}

extension NodeEvent: EventContent {
  package static var kind: EventKind { .nodeEvent }
  package static var name: String { "node_event" }
  package static var writer: EventWriter { .journal }

  package var text: String {
    let word = ReportText.safe(Array(word.utf8))
    let about = peer.map { " node \($0.rawValue)" } ?? ""
    return switch topic {
    case .started: "(started, log up to batch \(number))"
    case .stopped: "(stopped)"
    case .role: "(\(word) in term \(number), leader\(peer == nil ? " unknown" : about))"
    case .peerHealth: "(\(about.dropFirst()) is \(word))"
    case .clock: "(clock \(word), epoch \(number))"
    case .paymentRefused:
      id.map { "(refused payment '\($0.text)': \(word))" }
        ?? "(refused \(ReportText.count(number, "payment")): \(word))"
    case .peerRefused: "(refused a message from\(about): \(word))"
    case .truncated: "(a leader replaced uncommitted batches from \(number) on)"
    case .ledgerDiffers: "(the ledger of\(about) differs at batch \(number))"
    case .transfer: "(handing leadership over \(word))"
    case .removed: "(removed from the cluster)"
    case .lost: "(\(ReportText.count(number, "record")) missing from the journal)"
    case .contradicted: "(\(about.dropFirst()) has signed a different log, up to batch \(number))"
    case .administrationRefused:
      number == 0
        ? "(refused \(word))"
        : "(refused \(ReportText.count(number, "change")) of the cluster: \(word))"
    }
  }

  package var jsonKind: String { topic.name }

  package func write(to json: inout JSONWriter) {
    if let peer {
      json.key("about")
      json.integer(peer.rawValue)
    }
    if number > 0 {
      json.key("number")
      json.integer(number)
    }
    if let id {
      json.key("transaction_id")
      json.string(id.text)
    }
    if !word.isEmpty {
      json.key("word")
      json.string(word)
    }
  }

  package static func samples(_ stamp: Stamp) -> [NodeEvent] {
    [
      NodeEvent(
        stamp: stamp, topic: .paymentRefused, id: TransactionID(high: 3, low: 4),
        word: "no_leader"),
      NodeEvent(stamp: stamp, topic: .role, peer: NodeID(2), number: 17, word: "follower"),
    ]
  }
}
