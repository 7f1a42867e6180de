import Buckets
import Bytes
import CommandKit
import HostFiles
import SegmentLog
import Trust

/// Adds a node's state to a history in a bucket.
struct StateUpload: Sendable {
  let history: BucketHistory
  let nodes: [NodeAddress]
  let client: NodeClient
  let timeout: Duration

  /// Whether the history has got no state for a day, by the time of its log.
  func isDue() async throws -> Bool {
    let last: Int64? = try await onThread { try history.states().map(\.seconds).max() }
    return last.map { $0 <= (history.newest?.timeNanoseconds ?? 0) / 1_000_000_000 - 86_400 }
      ?? true
  }

  /// Uploads the parts that the store lacks, and then the list. Nil if no node has a snapshot.
  func run(checksAll: Bool = false) async throws -> StateList? {
    guard let end = history.newest?.checkpoint else { return nil }
    let folder: ClusterFolder = history.folder
    let earlier: StateList? = try await onThread {
      try history.states().max { ($0.seconds, $0.index) < ($1.seconds, $1.index) }
        .flatMap { try? StateList(parsing: folder.stateContent(of: $0.list)) }
    }
    return try await OfferedState.save(
      from: nodes.map { BackupSource(client, $0, timeout: timeout) }, preferring: earlier?.node,
      for: end,
      under: MemberTrust(policy: history.policy, succession: history.succession)
    ) { offer in
      let list: StateList = offer.list
      let (missing, cold) = try await onThread { try folder.survey(list.files.flatMap(\.objects)) }
      for file in list.files {
        for (part, object) in file.objects.enumerated() {
          if !missing.contains(object) {
            guard checksAll || cold != nil, try await onThread({ try !folder.isIntact(object) })
            else { continue }
          }
          let bytes: [UInt8] = try await offer.bytes(of: file, part: part)
          _ = try await onThread { try folder.store(bytes, stem: object.stem) }
        }
      }
      if list != earlier { try await onThread { try history.add(list) } }
    }
  }

  /// Requests to the store block their thread, and must not delay the uploads of the log.
  private func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value)
    async throws -> Value
  {
    try await withCheckedThrowingContinuation { continuation in
      HostThread.detached {
        continuation.resume(
          with: Result(catching: work).mapError { ($0 as? BucketError)?.failure ?? $0 })
      }
    }
  }
}
