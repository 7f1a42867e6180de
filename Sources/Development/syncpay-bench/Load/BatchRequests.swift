import TerminalKit
import SyncpayClient
import LedgerRecords
import ArgumentParser
import Bytes
import Glibc
import NIOCore
import PlainText

/// The forms of a request with payments.
enum BatchForm: String, ExpressibleByArgument, CaseIterable, Sendable {
  case packed, ndjson, json
  /// NDJSON for `/v1/operations`, whose answer has the entries.
  case operations
  /// An array of one payment for `/v1/operations`, as the client libraries send it.
  case operation
  /// One payment for `/payment`.
  case single
  /// One payment for `/v1/payments`, whose answer has the entries.
  case entries

  /// Whether a request has one payment.
  var isSingle: Bool { self == .single || self == .entries || self == .operation }
  fileprivate var isOfOperations: Bool { self == .operations || self == .operation }
  fileprivate var isArray: Bool { self == .json || self == .operation }

  fileprivate var path: String {
    self == .single ? "/payment" : isOfOperations ? "/v1/operations" : "/v1/payments"
  }

  /// The status of a single payment. The response to an array has 200 even if its element is
  /// rejected or in doubt.
  func status(of answer: RequestAnswer) -> Int {
    guard self == .operation, answer.status == 200,
      !answer.body.starts(with: #"[{"type":"payment","status":"applied""#.utf8)
    else { return answer.status }
    return BatchRequests.count(of: "outcome_unknown", in: answer.body) > 0 ? 503 : 409
  }

  fileprivate var contentType: String {
    switch self {
    case .packed: "application/vnd.syncpay.batch"
    case .ndjson, .operations: "application/x-ndjson"
    case .json, .single, .entries, .operation: "application/json"
    }
  }
}

/// Requests of equal length, which cost little to generate. Each has new transaction ids. Amounts
/// are drawn once, and so are the accounts in the lists of a compact load.
struct BatchRequests {
  /// Where the parts of a payment begin in the request's body.
  private struct Places {
    var id = 0
    /// Of sender, receiver and reference.
    var texts = (0, 0, 0)
  }

  /// Payments per request.
  let count: Int
  private let form: BatchForm
  private let load: PaymentLoad
  private let accounts: Int
  private let isWide: Bool
  private var request: [UInt8] = []
  private var headByteCount = 0
  private var places: [Places] = []
  private var random: SeededGenerator

  /// `stream` separates the random choices of different clients.
  init(
    to target: NodeAddress, as form: BatchForm = .packed, load: PaymentLoad = .compact,
    key: String? = nil, count: Int, accounts: Int, seed: UInt64, stream: UInt64,
    isWide: Bool = false
  ) {
    precondition(count == 1 || !form.isSingle)
    (self.count, self.form, self.load, self.accounts) = (count, form, load, accounts)
    self.isWide = isWide
    random = SeededGenerator(seed: seed &* 1_000_003 &+ stream)
    var body = ByteWriter(capacity: count * 240)
    if form == .packed {
      body.append(contentsOf: PackedPayments.magic)
      body.integer(UInt32(count))
    }
    for number in 0..<count {
      let cents = 100 + Int(random.next() % 100_000)
      let (sender, receiver) = load.parties(among: accounts, &random)
      let texts =
        [load.name(sender), load.name(receiver)] + (load == .real ? [PaymentLoad.reference] : [])
      if form.isArray { body.append(contentsOf: (number == 0 ? "[" : ",").utf8) }
      places.append(
        form == .packed ? pack(cents, texts, into: &body) : write(cents, texts, into: &body))
      if form == .ndjson || form == .operations { body.append(contentsOf: "\n".utf8) }
    }
    if form.isArray { body.append(contentsOf: "]".utf8) }
    let head =
      Self.head("POST " + form.path, to: target, key: key)
      + "Content-Type: \(form.contentType)\r\nContent-Length: \(body.count)\r\n\r\n"
    request = Array(head.utf8) + body.bytes
    headByteCount = head.utf8.count
  }

  /// The first lines of a request.
  static func head(_ line: String, to target: NodeAddress, key: String?) -> String {
    "\(line) HTTP/1.1\r\nHost: \(target.authority)\r\n"
      + (key.map { "Authorization: Bearer \($0)\r\n" } ?? "")
  }

  private var idByteCount: Int {
    load == .real ? 36 : form == .packed ? 16 : TransactionID.compactTextByteCount
  }

  /// Appends a payment in the packed form.
  private func pack(_ cents: Int, _ texts: [String], into body: inout ByteWriter) -> Places {
    let start = body.count
    body.integer(UInt16(0))
    body.integer(UInt8(load == .real ? 3 : 0))
    body.varint(UInt64(cents))
    body.append(contentsOf: "USD".utf8)
    if load == .real { body.integer(UInt8(idByteCount)) }
    let id = body.count
    body.append(contentsOf: repeatElement(0, count: idByteCount))
    let starts = texts.map { text in
      body.varint(UInt64(text.utf8.count))
      body.append(contentsOf: text.utf8)
      return body.count - text.utf8.count
    }
    body.patch(UInt16(body.count - start - 2), at: start)
    return Places(id: id, texts: (starts[0], starts[1], starts[starts.count - 1]))
  }

  /// Appends a payment as JSON.
  private func write(_ cents: Int, _ texts: [String], into body: inout ByteWriter) -> Places {
    let fields = zip(
      ["transaction_id", "sender", "receiver", "reference"],
      [String(repeating: "0", count: idByteCount)] + texts)
    body.append(contentsOf: (form.isOfOperations ? #"{"type":"payment","# : "{").utf8)
    let starts = fields.map { name, text in
      body.append(contentsOf: #""\#(name)":"\#(text)","#.utf8)
      return body.count - text.utf8.count - 2
    }
    let (units, rest) = cents.quotientAndRemainder(dividingBy: 100)
    let end = isWide ? #"1234567890123456,"currency":"ETH"}"# : "}"
    body.append(contentsOf: #""amount":\#(units).\#(rest < 10 ? "0" : "")\#(rest)\#(end)"#.utf8)
    return Places(id: starts[0], texts: (starts[1], starts[2], starts[starts.count - 1]))
  }

  /// The next request.
  mutating func next() -> ByteBuffer {
    draw()
    return ByteBuffer(bytes: request)
  }

  /// The next request's body alone.
  mutating func nextBody() -> [UInt8] {
    draw()
    return Array(request[headByteCount...])
  }

  private mutating func draw() {
    var text: [UInt8] = []
    let (digits, order) = (PaymentLoad.nameDigitsOffset, PaymentLoad.reference.utf8.count - 8)
    request.withUnsafeMutableBytes { whole in
      let bytes = UnsafeMutableRawBufferPointer(rebasing: whole[headByteCount...])
      for place in places {
        if load == .real {
          bytes.storeUUID(at: place.id, &random)
          let (sender, receiver) = load.parties(among: accounts, &random)
          bytes.store(digitsOf: PaymentLoad.digits(ofAccount: sender), at: place.texts.0 + digits)
          bytes.store(digitsOf: PaymentLoad.digits(ofAccount: receiver), at: place.texts.1 + digits)
          bytes.store(digitsOf: UInt32(random.next() >> 32), at: place.texts.2 + order)
        } else if form == .packed {
          bytes.storeBytes(of: random.next(), toByteOffset: place.id, as: UInt64.self)
          bytes.storeBytes(of: random.next(), toByteOffset: place.id + 8, as: UInt64.self)
        } else {
          text.removeAll(keepingCapacity: true)
          TransactionID.appendText(high: random.next(), low: random.next(), to: &text)
          bytes[place.id..<place.id + text.count].copyBytes(from: text)
          guard form.isSingle else { continue }
          let (sender, receiver) = load.parties(among: accounts, &random)
          for (start, number) in [(place.texts.0, sender), (place.texts.1, receiver)] {
            bytes[start...].copyBytes(from: load.name(number).utf8)
          }
        }
      }
    }
  }

  /// Makes the next payments, all of which must be applied.
  mutating func pay(over connection: RequestConnection) async throws {
    try await send(over: connection, applying: count)
  }

  /// Makes the first payments again, none of which may be applied.
  mutating func repeatFirst(over connection: RequestConnection) async throws {
    try await send(over: connection, applying: 0)
  }

  private mutating func send(
    over connection: RequestConnection, applying expected: Int
  ) async throws {
    let answer = try await connection.ask(next(), within: .seconds(30))
    guard answer.status == 200, appliedCount(answer.body) == expected else {
      throw CommandFailure(
        .refused,
        "a batch request got the response \(answer.status): "
          + String(decoding: answer.body.prefix(300), as: UTF8.self).printable)
    }
  }

  /// Number of applied payments in an answer; nil if it is not an answer to a request of this size.
  private func appliedCount(_ body: [UInt8]) -> Int? {
    guard form != .operations else {
      return Self.count(of: #"{"type":"payment","status":"applied""#, in: body)
    }
    guard form == .packed else { return Self.count(of: #"{"status":"success""#, in: body) }
    guard body.count == 8 + 9 * count, body.starts(with: PackedPayments.magic) else { return nil }
    return stride(from: 8, to: body.count, by: 9).count {
      body[$0] == OutcomeCode.applied.rawValue
    }
  }

  /// How often a text occurs in a body.
  static func count(of text: StaticString, in body: [UInt8]) -> Int {
    let first = Int32(text.utf8Start.pointee)
    return body.withUnsafeBytes { body in
      var (count, start) = (0, 0)
      while start + text.utf8CodeUnitCount <= body.count, let base = body.baseAddress,
        let found = memchr(base + start, first, body.count - start)
      {
        start = UnsafeRawPointer(found) - base
        guard start + text.utf8CodeUnitCount <= body.count else { break }
        if memcmp(base + start, text.utf8Start, text.utf8CodeUnitCount) == 0 { count += 1 }
        start += 1
      }
      return count
    }
  }
}
