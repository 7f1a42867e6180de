import ArgumentParser
import Bytes
import CommandKit
import Glibc
import Ledger
import NIOCore
import PlainText

/// The forms of a request with many payments.
enum BatchForm: String, ExpressibleByArgument, CaseIterable, Sendable {
  case packed, ndjson, json

  fileprivate var contentType: String {
    switch self {
    case .packed: "application/vnd.syncpay.batch"
    case .ndjson: "application/x-ndjson"
    case .json: "application/json"
    }
  }
}

/// Requests with many payments. Each has new transaction ids; accounts and amounts are drawn once.
struct BatchRequests {
  /// Payments per request.
  let count: Int
  private let form: BatchForm
  private var request: [UInt8]
  private var headByteCount = 0
  /// Offset of each payment's id in the request.
  private var ids: [Int] = []
  private var random: SeededGenerator

  /// `stream` separates the random choices of different clients.
  init(
    to target: NodeAddress, as form: BatchForm = .packed, count: Int, accounts: Int, seed: UInt64,
    stream: UInt64
  ) {
    self.count = count
    self.form = form
    random = SeededGenerator(seed: seed &* 1_000_003 &+ stream)
    var body = ByteWriter(capacity: count * 160)
    if form == .packed {
      body.append(contentsOf: PackedPayments.magic)
      body.integer(UInt32(count))
    }
    for number in 0..<count {
      let cents = 100 + Int(random.next() % 100_000)
      let sender = Int(random.next() % UInt64(accounts))
      let receiver = (sender + 1 + Int(random.next() % UInt64(accounts - 1))) % accounts
      let names = [sender, receiver].map { "account-\(100_000 + $0)" }
      if form == .packed {
        ids.append(Self.pack(cents, names, into: &body))
      } else {
        let start = number == 0 && form == .json ? "[" : ""
        body.append(contentsOf: #"\#(start){"transaction_id":""#.utf8)
        ids.append(body.count)
        let (units, rest) = cents.quotientAndRemainder(dividingBy: 100)
        let amount = "\(units).\(rest < 10 ? "0" : "")\(rest)"
        let end = form == .ndjson ? "\n" : number == count - 1 ? "]" : ","
        body.append(
          contentsOf: (String(repeating: "0", count: TransactionID.compactTextByteCount)
            + #"","sender":"\#(names[0])","receiver":"\#(names[1])","amount":\#(amount)}\#(end)"#)
            .utf8)
      }
    }
    let head =
      "POST /v1/payments HTTP/1.1\r\nHost: \(target.authority)\r\n"
      + "Content-Type: \(form.contentType)\r\nContent-Length: \(body.count)\r\n\r\n"
    request = Array(head.utf8) + body.bytes
    headByteCount = head.utf8.count
    for position in ids.indices { ids[position] += headByteCount }
  }

  /// Appends a payment in the packed form. Returns the offset of its id.
  private static func pack(_ cents: Int, _ names: [String], into body: inout ByteWriter) -> Int {
    let start = body.count
    body.integer(UInt16(0))
    body.integer(UInt8(0))
    body.varint(UInt64(cents))
    body.append(contentsOf: "USD".utf8)
    let id = body.count
    body.append(contentsOf: [UInt8](repeating: 0, count: 16))
    for name in names {
      body.varint(UInt64(name.utf8.count))
      body.append(contentsOf: name.utf8)
    }
    body.patch(UInt16(body.count - start - 2), at: start)
    return id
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
    request.withUnsafeMutableBytes { bytes in
      for offset in ids {
        let (high, low) = (random.next(), random.next())
        if form == .packed {
          bytes.storeBytes(of: high, toByteOffset: offset, as: UInt64.self)
          bytes.storeBytes(of: low, toByteOffset: offset + 8, as: UInt64.self)
        } else {
          text.removeAll(keepingCapacity: true)
          TransactionID.appendText(high: high, low: low, to: &text)
          bytes[offset..<offset + text.count].copyBytes(from: text)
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
        "a batch was answered \(answer.status): "
          + String(decoding: answer.body.prefix(300), as: UTF8.self).printable)
    }
  }

  /// Number of applied payments in an answer; nil if it is not an answer to a request of this size.
  private func appliedCount(_ body: [UInt8]) -> Int? {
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
