import Evidence
import Ledger
import NodeRuntime
import SegmentLog

/// Query of `GET /v1/consistency`.
struct ConsistencyQuery: Hashable {
  static let parameter = "from"

  /// Number of events in the older log.
  let from: UInt64

  /// Parses the query. `from` is required.
  init(_ query: QueryText) throws(HTTPProblem) {
    guard let from = try query.size(Self.parameter) else {
      throw HTTPProblem(
        400, "parameter_missing", "from must be the size of an earlier checkpoint", field: "from")
    }
    self.from = from
  }
}

extension QueryText {
  fileprivate func size(_ name: String) throws(HTTPProblem) -> UInt64? {
    guard let bytes = self[name] else { return nil }
    guard let size = DecimalLine.number(String(decoding: bytes, as: UTF8.self)) else {
      throw HTTPProblem(
        400, "parameter_invalid", "\(name) must be a checkpoint's size, a whole number", field: name
      )
    }
    return size
  }
}

extension HTTPProblem {
  /// No checkpoint signed by a majority covers the requested part of the log yet.
  static let unsigned = HTTPProblem(
    503, "not_signed_yet",
    "No checkpoint signed by a majority of the nodes covers this yet; ask again",
    retryAfterSeconds: 1)

  /// This node knows the keys of fewer than a majority of the nodes.
  static let keysUnknown = HTTPProblem(
    503, "keys_unknown",
    "This node does not know the keys of a majority yet; ask again, or ask another node",
    retryAfterSeconds: 1)

  init(_ refusal: EvidenceRefusal) {
    switch refusal {
    case .unsigned: self = .unsigned
    case .unreadable(let error): self.init(ReadProblem.unreadable(reason: "\(error)"))
    case .stopping: self.init(ReadProblem.stopping)
    }
  }

  static func notApplied(_ code: OutcomeCode) -> HTTPProblem {
    HTTPProblem(
      409, "not_applied",
      "The payment is in the log but was rejected (\(code.name)). From feature level 5 on,"
        + " GET /v1/receipts/ID proves that")
  }

  static func beyondCheckpoint(_ size: UInt64) -> HTTPProblem {
    HTTPProblem(
      400, "parameter_invalid",
      "from must be at most \(size), the size of the newest checkpoint", field: "from")
  }
}
