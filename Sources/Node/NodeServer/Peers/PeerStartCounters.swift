import Bytes
import HostFiles
import Logging
import NIOPosix
import NodeRuntime
import Replica
import SegmentLog
import Synchronization

/// The greatest start number of each peer, kept in the file `peers` of the data directory.
///
/// A peer with a lower start number runs on an old copy of its data directory. The file also keeps
/// the greeting that the peer signed with that number, because only this signature proves to the
/// peer that its directory is an old copy.
///
/// If the file cannot be read it is created again. Old copies are then not detected until each peer
/// has connected once.
final class PeerStartCounters: Sendable {
  private static let fileName = "peers"
  /// Maximum number of remembered peers.
  private static let countMax = 256
  private static let fileByteCountMax = countMax * 2400

  private struct Known: Hashable {
    let signed: SignedGreetings
    let greeting: PeerGreeting

    init?(_ signed: SignedGreetings) {
      guard let greeting = signed.greeting else { return nil }
      self.signed = signed
      self.greeting = greeting
    }

    init?(_ text: Substring) {
      guard let bytes = [UInt8](base64: String(text)) else { return nil }
      let span = bytes.span.bytes
      var reader = ByteReader(span)
      guard let signed = try? SignedGreetings(from: &reader, in: span), reader.remaining == 0 else {
        return nil
      }
      self.init(signed)
    }

    var text: String {
      var writer = ByteWriter()
      signed.encode(into: &writer)
      return writer.bytes.base64
    }
  }

  private let known: Mutex<[NodeID: Known]>
  private let file: (directory: String, pool: NIOThreadPool, logger: Logger)?

  /// Keeps the start numbers in memory only.
  init() {
    known = Mutex([:])
    file = nil
  }

  /// Reads the start numbers from a data directory. Writes them on `pool`, one write after the
  /// other.
  init(_ directory: String, pool: NIOThreadPool, logger: Logger) {
    file = (directory, pool, logger)
    var found: [NodeID: Known] = [:]
    let path = "\(directory)/\(Self.fileName)"
    if let file = try? PosixFileSystem().open(path, .read),
      let bytes = try? file.read(at: 0, count: Self.fileByteCountMax)
    {
      for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
        let words = line.split(separator: " ")
        guard words.count == 2, let number = UInt16(words[0]), let entry = Known(words[1]),
          entry.greeting.node.rawValue == number
        else {
          logger.warning(
            "a line in the file of the peers' start counters cannot be read, and is ignored",
            metadata: ["file": "\(path)"])
          continue
        }
        found[NodeID(number)] = entry
      }
    }
    known = Mutex(found)
  }

  /// The greetings that a peer signed with its greatest start number.
  func signed(_ peer: NodeID) -> SignedGreetings? { known.withLock { $0[peer]?.signed } }

  /// Why a peer is refused as an old copy or as a second process; nil if it is neither.
  ///
  /// `connected`: the peer that is already connected under this number. It takes precedence over
  /// another process on a copy of its directory. Two processes with the same start number run on
  /// copies of one directory.
  func refusal(of peer: ProvenPeer, beside connected: ProvenPeer?) -> PeerRefusal? {
    if let connected, connected.session != peer.session { return .alreadyConnected }
    guard peer.identity.start != 0 else { return nil }
    guard let then = known.withLock({ $0[peer.node]?.greeting }),
      then.identity.directoryID == peer.identity.directoryID
    else { return nil }
    let isFork = peer.identity.start == then.identity.start && then.session != peer.session
    return isFork || peer.identity.start < then.identity.start ? .oldCopy : nil
  }

  /// Records the start number of a connected peer.
  func note(_ peer: ProvenPeer) {
    guard peer.identity.start != 0, peer.identity.directoryID != 0, let entry = Known(peer.signed)
    else {
      return
    }
    let text = known.withLock { known -> String? in
      if let old = known[peer.node]?.greeting {
        guard old.identity != peer.identity || old.session != peer.session else { return nil }
      } else {
        guard known.count < Self.countMax else { return nil }
      }
      known[peer.node] = entry
      return known.sorted { $0.key < $1.key }
        .map { "\($0.key.rawValue) \($0.value.text)\n" }
        .joined()
    }
    guard let text, let file else { return }
    file.pool.submit { state in
      guard case .active = state else { return }
      do throws(FileError) { try Self.write(text, file.directory) } catch {
        file.logger.warning(
          "the peers' start counters could not be written", metadata: ["reason": "\(error)"])
      }
    }
  }

  private static func write(_ text: String, _ directory: String) throws(FileError) {
    let files = PosixFileSystem()
    let path = "\(directory)/\(fileName)"
    try? files.remove(path + ".partial")
    let file = try files.open(path + ".partial", .create)
    try file.write(Array(text.utf8).span.bytes, at: 0)
    try file.sync()
    try files.rename(path + ".partial", to: path)
    try files.syncDirectory(directory)
  }
}
