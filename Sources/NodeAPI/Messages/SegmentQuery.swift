import Evidence
import JSONText
import SegmentLog

/// Query of `GET /v1/log/{name}`.
struct SegmentQuery: Hashable {
  static let parameter = "offset"

  /// First byte to return.
  let offset: UInt64

  /// Parses the query. Without `offset` it is 0.
  init(_ query: QueryText) throws(HTTPProblem) {
    guard let bytes = query[Self.parameter] else {
      offset = 0
      return
    }
    guard let offset = DecimalLine.number(String(decoding: bytes, as: UTF8.self)) else {
      throw HTTPProblem(
        400, "parameter_invalid", "offset must be a whole number of bytes", field: "offset")
    }
    self.offset = offset
  }
}

extension HTTPProblem {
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
