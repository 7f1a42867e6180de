import LedgerRecords
import Bytes
import PlainText

/// An error answer: `{"error":"sentence","code":"…","field":"…","source":"syncpay"}`.
package struct HTTPProblem: Error, Hashable {
  /// The status code (RFC 9110 §15).
  package var status: Int
  /// Stable error code, snake case.
  package var code: String
  /// What is wrong and how to correct it.
  var sentence: String
  /// The field, parameter or header to correct.
  var field: String?
  /// Value of `Retry-After`, seconds (RFC 9110 §10.2.3).
  var retryAfterSeconds: Int?
  /// Value of `Allow` in a 405 answer: the methods of the resource (RFC 9110 §10.2.1).
  var allow: String?
  /// Consistency of the read that this error answers; nil if it answers no read.
  var consistency: ReadConsistency?
  /// Whether the connection is closed after the answer, because the rest of the request is not
  /// read.
  var closes = false
  /// The currencies that the name of an unknown account has.
  var currencies: [String]?
  /// The account at fault in a rejection.
  var account: [UInt8]?
  /// A name like that of an unknown account.
  var nearest: [UInt8]?
  /// The position of the member of a group that is at fault.
  var member: Int?
  /// Of an index: the events that it has, and those that the answer needs.
  var progress: [UInt64]?
  /// Whether it repeats the rejection of an earlier request with the same id.
  var isDuplicate = false
  /// The client's id of an operation that only a limit of this node refuses. It is not sent.
  var idOverLimit: TransactionID?
  /// The names whose currencies decide whether the request is valid. They are not sent.
  var doubtfulNames: [[UInt8]] = []
  private var ignoredFields: [String] = []

  /// The value of the field `source`, by which clients tell a node's error from a gateway's. A
  /// header would not do: proxies drop headers, or keep them when they replace a body.
  package static let source = "syncpay"

  init(
    _ status: Int, _ code: String, _ sentence: String, field: String? = nil,
    retryAfterSeconds: Int? = nil
  ) {
    self.status = status
    self.code = code
    self.sentence = sentence
    self.field = field
    self.retryAfterSeconds = retryAfterSeconds
  }
}

extension HTTPProblem {
  /// The answer's body, JSON.
  package var body: [UInt8] {
    var json = JSONWriter(capacity: 256)
    json.beginObject()
    write(to: &json)
    json.ignoredFields(ignoredFields)
    json.member("source", Self.source)
    json.endObject()
    return json.bytes
  }

  /// The same problem, naming the fields of the request that had no effect.
  func ignoring(_ fields: [String]) -> HTTPProblem {
    var problem: HTTPProblem = self
    problem.ignoredFields = fields
    return problem
  }

  /// Writes the members of the answer's body.
  func write(to json: inout JSONWriter) {
    json.key("error")
    json.string(sentence)
    json.key("code")
    json.string(code)
    if let field {
      json.key("field")
      json.string(field)
    }
    if let member {
      json.key("member")
      json.integer(member)
    }
    if let account {
      json.key("account")
      json.string(utf8: account)
    }
    if let nearest {
      json.key("nearest")
      json.string(utf8: nearest)
    }
    if isDuplicate { json.member("duplicate", true) }
    json.member("indexed_sequence", progress?.first)
    json.member("last_sequence", progress?.last)
    if let consistency { json.consistency(consistency) }
    if let currencies {
      json.key("currencies")
      json.value(currencies)
    }
  }

  /// Writes the members of an element in the answer to a list.
  func writeItem(id: [UInt8]?, to json: inout JSONWriter) {
    json.key("status")
    json.string("error")
    if let id {
      json.key("transaction_id")
      json.string(utf8: id)
    }
    write(to: &json)
    json.key("http_status")
    json.integer(status)
  }
}

// MARK: - The request as a whole

extension HTTPProblem {
  package static var needsTLS: HTTPProblem {
    HTTPProblem(400, "tls_required", "This port accepts only HTTPS: use https://")
  }

  static func unknownPath(_ path: String) -> HTTPProblem {
    HTTPProblem(
      404, "path_unknown",
      "There is nothing at \(path.prefix(100)); the paths are "
        + EndpointTable.paths.joined(separator: ", "))
  }

  static func wrongMethod(allow: String, path: String) -> HTTPProblem {
    var problem = HTTPProblem(
      405, "method_not_allowed", "\(path.prefix(100)) takes \(allow); use one of these methods")
    problem.allow = allow
    return problem
  }

  /// The parser cannot read the request, or its header is too long (RFC 9112 §2.2).
  package static let malformed = HTTPProblem(
    400, "request_malformed",
    "This is not an HTTP/1.1 request: its first line, a field or its framing cannot be read"
  )

  package static func headTooLong(byteCountMax: Int, fieldCountMax: Int) -> HTTPProblem {
    HTTPProblem(
      400, malformed.code,
      "The address and the header fields together are longer than \(byteCountMax) bytes, or there "
        + "are more than \(fieldCountMax) fields; shorten them, or divide the request")
  }

  /// The request does not have exactly one `Host` field (RFC 9112 §3.2).
  package static func hostsWrong(_ count: Int) -> HTTPProblem {
    var problem = HTTPProblem(
      400, "host_invalid", "A request has one Host field, and this one has \(count)", field: "Host")
    problem.closes = true
    return problem
  }

  static let targetTooLong = HTTPProblem(
    414, "target_too_long",
    "The path and query are longer than \(EndpointTable.targetByteCountMax) bytes; shorten them"
  )

  static let pathNotUTF8 = HTTPProblem(
    400, "path_malformed",
    "The path is not UTF-8; write each byte of a name's UTF-8 with %, ö as %C3%B6")

  package static func bodyTooLarge(limit: Int) -> HTTPProblem {
    var problem = HTTPProblem(
      413, "body_too_large",
      "The body is over \(limit) bytes; divide it into several requests. Keep the ids: an earlier "
        + "request may have used them")
    problem.closes = true
    return problem
  }

  static func tooManyPayments(limit: Int) -> HTTPProblem {
    HTTPProblem(
      413, "too_many_payments",
      "The request has more than \(limit) payments; divide them into several requests")
  }

  static func packedMalformed(_ error: DecodeError) -> HTTPProblem {
    let reason =
      switch error {
      case .truncated: "it ends before the last payment does"
      case .invalidField("magic", _): "it does not begin with SPB1"
      case .invalidField("count", _): "it has no payments"
      case .invalidField("end", _): "extra data follows the last payment"
      case .invalidField(let field, let offset): "\(field) is wrong, at byte \(offset)"
      case .malformedVarint(let offset): "there is no number at byte \(offset)"
      }
    return HTTPProblem(
      400, "packed_malformed",
      "The body is not in the form of \(BodyContent.packedPayments.mediaType): \(reason)")
  }

  /// The ledger has the payment, but its record cannot be read.
  static func recordUnreadable(_ sequence: EventSequence) -> HTTPProblem {
    HTTPProblem(
      500, "log_unreadable",
      "The payment was made, as event \(sequence.rawValue), but this node cannot read its "
        + "record now; try another node")
  }

  static let noPayments = HTTPProblem(400, "body_empty", "The request has no payments")

  static func listNotArray(_ noun: String) -> HTTPProblem {
    HTTPProblem(
      400, "body_not_array",
      "The body is \(noun); send an array, even if it has only one element")
  }

  /// As many requests with many payments are in progress as the settings allow.
  package static let tooManyBatches = HTTPProblem(
    503, "overloaded",
    "This request recorded nothing: too many batch requests are in progress on this node. "
      + "Retry later, or at another node",
    retryAfterSeconds: 1)

  package static func contentTypeMissing(_ wanted: [BodyContent]) -> HTTPProblem {
    HTTPProblem(
      415, "content_type_missing", "Send the header Content-Type: \(names(wanted))",
      field: "Content-Type")
  }

  package static func contentTypeWrong(_ given: String, _ wanted: [BodyContent]) -> HTTPProblem {
    HTTPProblem(
      415, wanted == [.json] ? "content_type_not_json" : "content_type_wrong",
      "The Content-Type is \(given.prefix(100)); send the header Content-Type: \(names(wanted))",
      field: "Content-Type")
  }

  private static func names(_ contents: [BodyContent]) -> String {
    contents.map(\.mediaType).joined(separator: " or ")
  }

  /// RFC 9110 §8.4 and §15.5.16.
  package static func contentEncoded(_ coding: String) -> HTTPProblem {
    HTTPProblem(
      415, "content_encoding_unsupported",
      "The body has the Content-Encoding \(coding.prefix(100)); send it without compression",
      field: "Content-Encoding")
  }
}

// MARK: - The body of a payment

extension HTTPProblem {
  static let paymentBodyEmpty: HTTPProblem = HTTPProblem(
    400, "body_empty",
    "The body is empty; send a JSON object with amount, sender and receiver")

  static func bodyNotObject(_ noun: String) -> HTTPProblem {
    HTTPProblem(
      400, "body_not_object",
      "The body is \(noun); send a JSON object with amount, sender and receiver")
  }

  /// A plain payment has a member that only operations have.
  static func notPlain(_ field: String) -> HTTPProblem {
    HTTPProblem(
      400, "field_unsupported",
      "Field \(field) is not supported by a plain payment, which would pay the whole "
        + "amount at once; send operations to POST /v1/operations, and put dry_run in the query",
      field: field
    )
  }

  /// An error of the JSON scanner. `field`: the payment field whose value it was reading.
  init(_ error: JSONError, field: String?) {
    let code =
      switch error.reason {
      case .empty: "body_empty"
      case .invalidUTF8: "json_not_utf8"
      case .controlCharacter: "json_control_character"
      case .loneSurrogate: "json_lone_surrogate"
      case .tooDeep: "json_too_deep"
      case .stringTooLong: "json_string_too_long"
      case .numberTooLong: "json_number_too_long"
      case .duplicateKey: "json_duplicate_key"
      case .tooManyMembers: "json_too_many_members"
      case .byteOrderMark, .unexpectedEnd, .expectedValue, .unknownWord, .expectedKey,
        .expectedColon, .expectedCommaOrBrace, .expectedCommaOrBracket, .trailingComma,
        .trailingText, .malformedNumber, .malformedEscape:
        "json_invalid"
      }
    let sentence: String =
      error.reason == .empty ? "The body is empty; send a JSON object" : error.sentence
    self.init(400, code, sentence, field: field)
  }

  /// A field with a value that is invalid for a payment.
  init(_ problem: PaymentProblem) {
    self.init(400, problem.code, problem.sentence, field: problem.field.rawValue)
  }
}

// MARK: - What the node answers

extension HTTPProblem {
  /// A payment that was refused before it was logged.
  init(notRecorded why: Unavailability) {
    self.init(
      why.status, why.code,
      "This request recorded nothing: \(why.reason). "
        + (why.retryAfterSeconds == nil
          ? "Send the payment to another node"
          : "Send the payment again" + (why.isOnlyHere ? ", or to another node" : " then")),
      retryAfterSeconds: why.retryAfterSeconds)
    closes = why.code == "stopping"
  }

  static func outcomeUnknown(_ id: TransactionID) -> HTTPProblem {
    HTTPProblem(
      503, "outcome_unknown",
      "The outcome is not known yet: check GET /v1/operations/\(id.text), or send the "
        + "payment again with the same transaction_id, which is always safe", retryAfterSeconds: 1)
  }

  /// Answer of `/readyz` while the node refuses payments.
  init(notReady why: Unavailability) {
    self.init(
      503, why.code,
      "This node refuses payments: \(why.reason)"
        + (why.until.map { "; it accepts payments again from \($0)" } ?? ""),
      retryAfterSeconds: why.retryAfterSeconds)
  }

  static let idReused = HTTPProblem(
    422, "transaction_id_reused",
    "This transaction_id was already used for a different request; use a new one",
    field: "transaction_id")

  /// A payment that the ledger rejected. `sequence`: its position in the log.
  static func rejected(_ code: OutcomeCode, sequence: EventSequence) -> HTTPProblem {
    rejected(Rejection(code), of: nil, sequence: sequence)
  }

  /// `account`: the one at fault. `reason` replaces the rejection's own.
  static func rejected(
    _ rejection: Rejection, of account: AccountKey?, sequence: EventSequence, reason: String? = nil
  ) -> HTTPProblem {
    guard rejection.code != .idReused else { return .idReused }
    var problem = HTTPProblem(
      409, rejection.code.name,
      "The payment was rejected at sequence \(sequence.rawValue): "
        + (reason ?? rejection.reason(naming: account)),
      field: rejection.field ?? (rejection.code == .unknownAccount ? "receiver" : nil))
    problem.account = account?.name
    return problem
  }

  static func transactionUnknown(_ id: String, _ consistency: ReadConsistency) -> HTTPProblem {
    let position = consistency == .local ? "here" : "to the cluster"
    var problem = HTTPProblem(
      404, "transaction_unknown",
      "No transaction \(id) is known \(position); sending it is safe", field: "transaction_id")
    problem.consistency = consistency
    return problem
  }

  init(_ problem: ReadProblem) {
    switch problem {
    case .busy(let seconds):
      self.init(
        503, "overloaded", "Too many reads are in progress on this node; retry",
        retryAfterSeconds: max(seconds, 1))
    case .unconfirmed(let seconds):
      self.init(
        503, "read_unconfirmed",
        "No leader confirmed that this node is up to date: the cluster has no majority, or "
          + "is electing a leader; retry, or read this node's own state with local consistency",
        retryAfterSeconds: max(seconds, 1))
    case .stopping:
      self.init(
        503, "stopping", "This node is stopping; try another node", retryAfterSeconds: 1)
      closes = true
    case .unknownNode(let name, let known):
      self.init(
        400, "node_unknown",
        "No node is named \"\(name)\"; the nodes are " + known.joined(separator: ", "),
        field: "node")
    case .resultsUnreadable:
      self.init(
        500, "results_unreadable",
        "This node could not read the results of a segment, and is restoring them; retry, "
          + "or try another node", retryAfterSeconds: 1)
    case .unreadable:
      self.init(
        500, "log_unreadable",
        "This node could not read its log files; try another node, and check this node's "
          + "log output")
    }
  }
}
