import Bytes
import HostFiles
import NodeAPI
import NodeRuntime
import SegmentLog
import Synchronization
import Trust

/// Offers this node's state to backups. It holds the files of an offer open, so that neither a
/// merge nor a newer snapshot takes them away.
final class StateService: Sendable {
  /// An offer ends after so long without a request. That frees the space of its removed files.
  private static let idleTime: Duration = .seconds(600)
  /// The oldest of more offers ends at once.
  private static let offerCountMax: Int = 3

  private struct Offer {
    var response: StateOffer = .preparing
    var held: [String: PosixFileSystem.File] = [:]
    var lastUse: ContinuousClock.Instant = .now

    var isPreparing: Bool { if case .preparing = response { true } else { false } }
  }

  private let path: String
  private let node: NodeID
  private let evidence: ReceiptService
  private let offers: Mutex<[SnapshotID: Offer]> = Mutex([:])
  /// The files of the last list with the times of their last changes, so that each is hashed once.
  /// Locked while a list is made.
  private let hashed: Mutex<[String: (file: StateList.File, seconds: Int?)]> = Mutex([:])

  init(path: String, node: NodeID, evidence: ReceiptService) {
    (self.path, self.node, self.evidence) = (path, node, evidence)
  }

  /// Reads the directory, and starts to prepare an offer if there is none.
  func offer(through index: LogIndex) -> StateOffer {
    let stored: SnapshotID? = StateDirectory(PosixFileSystem(), path: path).snapshot(through: index)
    var new: SnapshotID?
    defer { if let new { HostThread.detached { self.prepare(new) } } }
    return offers.withLock { offers in
      guard
        let id = (offers.keys.filter { $0.applied <= index } + [stored].compactMap(\.self)).max()
      else { return .absent }
      guard let response = offers[id]?.response else {
        guard !offers.values.contains(where: \.isPreparing) else { return .preparing }
        if offers.count == Self.offerCountMax, let oldest = offers.keys.min() {
          offers[oldest] = nil
        }
        (offers[id], new) = (Offer(), id)
        return .preparing
      }
      offers[id]?.lastUse = .now
      if case .failed = response { offers[id] = nil }
      return response
    }
  }

  private func prepare(_ id: SnapshotID) {
    HostThread.giveWay()
    var offer: Offer
    do {
      let contents = try StateDirectory(PosixFileSystem(), path: path).contents(of: id)
      var list: StateList = try StateList(
        cluster: evidence.cluster, node: node, lastSequence: contents.lastSequence,
        files: hash(contents))
      list.signatures = evidence.keys.sign(message: list.message)
      offer = Offer(response: .ready(list.text), held: contents.held)
    } catch {
      offer = Offer(response: .failed("\(error)"))
    }
    offers.withLock { [offer] in $0[id] = offer }
    Task { await endWhenIdle(id) }
  }

  private func hash(_ contents: StateDirectory<PosixFileSystem>.Contents) throws -> [StateList.File]
  {
    try hashed.withLock { known in
      let names: Set<String> = Set(contents.names)
      known = known.filter { names.contains($0.key) }
      return try contents.names.compactMap { name in
        guard var file = StateList.File(name: name) else { return nil }
        let seconds: Int? = FileStatus("\(path)/\(file.path)")?.modifiedSeconds
        if let old = known[name], old.seconds == seconds { return old.file }
        try file.hash(contents.held[name] ?? PosixFileSystem().open("\(path)/\(file.path)", .read))
        known[name] = (file, seconds)
        return file
      }
    }
  }

  private func endWhenIdle(_ id: SnapshotID) async {
    while let lastUse = offers.withLock({ $0[id]?.lastUse }) {
      try? await Task.sleep(until: lastUse + Self.idleTime)
      offers.withLock { if $0[id]?.lastUse == lastUse { $0[id] = nil } }
    }
  }

  /// Nil if there is no such file, or if it cannot be read.
  func bytes(of name: String, from offset: UInt64, countMax: Int) -> [UInt8]? {
    guard let listed = StateList.File(name: name) else { return nil }
    let held: PosixFileSystem.File? = offers.withLock { offers in
      let ids: [SnapshotID] = offers.filter { $0.value.held[name] != nil }.keys.sorted()
      for id in ids { offers[id]?.lastUse = .now }
      return ids.last.flatMap { offers[$0]?.held[name] }
    }
    guard let file = held ?? (try? PosixFileSystem().open("\(path)/\(listed.path)", .read)),
      let size = try? file.size()
    else { return nil }
    return offset < size ? try? file.read(at: offset, count: min(countMax, Int(size - offset))) : []
  }
}
