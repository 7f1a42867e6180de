import LedgerRecords
import Bytes
import Testing

@testable import Ledger

/// The forms of ids that have a time.
enum TimedForm: CaseIterable {
  case compact, uuid, upperUUID, bareUUID, prefixedUUID, ulid, lowerULID

  func id(at milliseconds: UInt64) -> String {
    let compact = TransactionID(unixMilliseconds: milliseconds, randomHigh: 7, randomLow: 9).text
    let digits = String(String(milliseconds | 1 << 48, radix: 16).dropFirst())
    let uuid = "\(digits.prefix(8))-\(digits.suffix(4))-7abc-9def-0123456789ab"
    return switch self {
    case .compact: compact
    case .uuid: uuid
    case .upperUUID: uuid.uppercased()
    case .bareUUID: uuid.replacing("-", with: "")
    case .prefixedUUID: "order:" + uuid
    case .ulid: String(compact.dropFirst(4))
    case .lowerULID: "pay_" + compact.dropFirst(4).lowercased()
    }
  }
}

/// What the ledger reads from the text of an id.
@Suite struct IDFormTests {
  @Test(arguments: TimedForm.allCases)
  func `the time of an id is read`(_ form: TimedForm) throws {
    let id = try TransactionID(validating: form.id(at: 1_727_123_456_789))
    #expect(IDTime(id).map { $0.value >> 16 } == 1_727_123_456_789)
  }

  @Test(arguments: [
    "p", "invoice-2026-000000000000001", "01921f9a-1b15-4abc-9def-0123456789ab",
    "ffff1f9a-1b15-7abc-9def-0123456789ab", "0192zf9a-1b15-7abc-9def-0123456789ab",
    "x01J8FSM6RN0000000000000000",
  ])
  func `other texts have no time`(_ text: String) throws {
    #expect(IDTime(try TransactionID(validating: text)) == nil)
  }

  @Test func `every change of a UUID changes its key`() {
    let uuid = Array("01921f9a-1b15-4abc-9def-0123456789ab".utf8)
    var texts: Set<[UInt8]> = []
    for place in uuid.indices {
      for byte in UInt8.min...UInt8.max {
        texts.insert(uuid[..<place] + [byte] + uuid[(place + 1)...])
      }
    }
    let keys = texts.map { text in TransactionKey(text: text.span.bytes) }
    #expect(Set(keys).count == texts.count)
    // No hash can equal the digits of a UUID: 31 places have 15 other digits, the variant 7.
    #expect(keys.count { $0.low & 8 != 0 } == 1 + 31 * 15 + 7)
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func `no time is lost from a set, or from its snapshot`(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let times = (0..<600).map { _ in IDTime(compact: random.next() >> (random.next() % 24)) }
    var all = EvictedIDs()
    for first in stride(from: 0, to: times.count, by: 100) {
      var part = EvictedIDs()
      for time in times[first..<first + 100] { part.insert(time, present: UInt64(first) << 34) }
      all.formUnion(part)
    }
    var writer = ByteWriter()
    all.encode(into: &writer)
    let bytes = writer.bytes
    var reader = ByteReader(bytes.span.bytes)
    let loaded = try EvictedIDs(from: &reader, in: bytes.span.bytes)
    #expect(bytes.count == EvictedIDs.byteCount)
    #expect(times.allSatisfy { all.mayContain($0) && loaded.mayContain($0) })
    #expect(!loaded.mayContain(IDTime(compact: .max)))
  }
}
