import LedgerRecords
import Evidence
import PlainText
import NodeRuntime
import SegmentLog

extension HTTPProblem {
  /// No checkpoint signed by a majority covers the requested part of the log yet.
  static let unsigned = HTTPProblem(
    503, "not_signed_yet",
    "No checkpoint signed by a majority of the nodes covers this event yet; retry",
    retryAfterSeconds: 1)

  /// This node knows the keys of fewer than a majority of the nodes.
  static let keysUnknown = HTTPProblem(
    503, "keys_unknown",
    "This node does not know the keys of a majority yet; retry, or try another node",
    retryAfterSeconds: 1)

  init(_ refusal: EvidenceRefusal) {
    switch refusal {
    case .unsigned: self = .unsigned
    case .unreadable(let error): self.init(ReadProblem(error))
    case .stopping: self.init(ReadProblem.stopping)
    }
  }

  static func notApplied(_ code: OutcomeCode) -> HTTPProblem {
    HTTPProblem(
      409, "not_applied",
      "The payment is in the log but was rejected (\(code.name)). GET /v1/receipts/ID proves that")
  }

  static func beyondCheckpoint(_ size: UInt64) -> HTTPProblem {
    HTTPProblem(
      400, "parameter_invalid",
      "from must be at most \(size), the size of the newest checkpoint", field: "from")
  }

  static func segmentUnknown(_ name: String) -> HTTPProblem {
    HTTPProblem(
      404, "segment_unknown", "There is no segment \(name.prefix(40)) here; GET /v1/log lists them")
  }
}

extension AnswerText {
  /// Answer to `GET /v1/log`.
  func segments(_ extents: [SegmentExtent]) -> JSONMembers {
    let list = extents.map { extent -> JSONMembers in
      ["name": extent.id.fileName, "bytes": extent.byteCount, "sealed": extent.isSealed]
    }
    return ["segments": list]
  }
}
