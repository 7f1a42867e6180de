import Bytes
import Evidence
import HostFiles
import Ledger
import NIOPosix
import NodeAPI
import SegmentLog
import Trust

extension NodeGateway: EvidenceResource {
  func receipt(_ sequence: EventSequence) async throws(EvidenceRefusal) -> ProofFile {
    try await environment.evidence.receipt(sequence)
  }

  func checkpoint() -> SignedNote? { environment.evidence.newest?.note }

  func trustPolicy() -> TrustPolicy? { environment.evidence.policy }

  func succession() -> SuccessionFile { SuccessionFile(environment.evidence.succession) }

  func consistency(
    from oldSize: UInt64, to size: UInt64
  ) async throws(EvidenceRefusal) -> [Digest256] {
    try await environment.evidence.consistency(from: oldSize, to: size)
  }
}

extension NodeGateway: LogResource {
  /// Maximum number of segment bytes in one answer.
  private static let pieceByteCountMax = 4 << 20

  func segments() async throws(ReadProblem) -> [SegmentExtent] {
    try await reading { reader throws(LogError) in try reader.extents() }
  }

  func check(_ segment: SegmentID) { environment.scrub.suspect(segment) }

  func bytes(
    of segment: SegmentID, from offset: UInt64
  ) async throws(ReadProblem) -> [UInt8]? {
    try await reading { reader throws(LogError) in
      try reader.bytes(of: segment, from: offset, byteLimit: Self.pieceByteCountMax)
    }
  }

  func state(through index: LogIndex) async throws(ReadProblem) -> StateOffer {
    let service: StateService = environment.savedState
    guard let id = try await reading({ _ in service.snapshot(through: index) }) else {
      return .absent
    }
    return await service.offer(id, try await withLedger(isLong: false) { DerivedFileCheck($0) })
  }

  func bytes(ofState name: String, from offset: UInt64) async throws(ReadProblem) -> [UInt8]? {
    try await reading { [service = environment.savedState] _ in
      service.bytes(of: name, from: offset, countMax: Self.pieceByteCountMax)
    }
  }

  private func reading<T: Sendable>(
    _ body: @escaping @Sendable (LogReader<PosixFileSystem>) throws(LogError) -> T
  ) async throws(ReadProblem) -> T {
    do {
      return try await environment.scans.runBelowPayments { [reader = environment.reader] in
        try body(reader)
      }
    } catch let error as LogError {
      environment.scrub.met(error)
      throw ReadProblem(error)
    } catch { throw .stopping }
  }
}
