import Books
import Bytes
import FoundationEssentials
import LedgerRecords
import SQLite
import Testing

@testable import SQLiteIndex

@Suite final class SearchStoreTests {
  private let directory = FileManager.default.temporaryDirectory.path + "/store-\(UUID())"
  private var path: String { directory + "/books.sqlite" }
  private let terms = IndexedTerms(metadataKeys: [])

  init() throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  /// Gives each of `count` accounts a movement.
  private func fill(accountCount count: Int = 1) throws {
    let store = try StoreWriter(path, terms: terms)
    let slots = (0..<count).map { number in
      let name = Array("account/\(number)".utf8)
      return store.accounts.slot(name.indices, in: name, .usd)
    }
    for slot in slots { store.add(5, between: (0, slot), on: Day(20_000), displaced: nil) }
    try store.commit()
    try store.close()
  }

  private func accountCount() throws -> Int {
    var count = 0
    try StoreSnapshot(path).forEachAccount(of: .all, from: [], in: Day(0)...Day(20_000)) { _, _ in
      count += 1
      return true
    }
    return count
  }

  /// A writer that waited for the reader at each commit would exceed the suite's time limit.
  @Test func `a long reader only delays the checkpoint`() throws {
    let store = try StoreWriter(path, terms: terms)
    var reader: StoreSnapshot? = try StoreSnapshot(path)
    for number in 1...UInt64(3100) {
      store.state.sequence = EventSequence(number)
      try store.commit()
      if number == 2500 {
        #expect(store.byteCount > 8 << 20 && reader.take()?.state.sequence == .zero)
      }
    }
    #expect(store.byteCount < 4 << 20)
    #expect(try StoreSnapshot(path).state.sequence == EventSequence(3100))
  }

  @Test func `a reader that outlives the writer leaves a store that opens`() throws {
    try fill()
    var store: StoreWriter? = try StoreWriter(path, terms: terms)
    var reader: StoreSnapshot? = try StoreSnapshot(path)
    store?.state.sequence = EventSequence(7)
    try store?.commit()
    try store.take()?.close()
    #expect(FileManager.default.fileExists(atPath: path + "-checkpoint"))
    #expect(reader.take()?.state.sequence == .zero)
    #expect(try StoreWriter(path, terms: terms).state.sequence == EventSequence(7))
  }

  @Test func `an empty log is damage only if its pages were not all copied`() throws {
    try fill()
    try Data("9 1f".utf8).write(to: URL(filePath: path + "-checkpoint"))
    _ = try StoreWriter(path, terms: terms)
    try Data("99".utf8).write(to: URL(filePath: path + "-checkpoint"))
    #expect(throws: StoreDamage.self) { try StoreWriter(path, terms: terms) }
  }

  @Test func `a changed byte is damage, or changes no result`() throws {
    try fill(accountCount: 3000)
    let whole = Array(try Data(contentsOf: URL(filePath: path)))
    var random = SeededGenerator(seed: 1)
    var damageCount = 0
    for page in 0..<whole.count / 4096 {
      var bytes = whole
      bytes[page * 4096 + .random(in: 0..<4096, using: &random)] ^= 1
      try Data(bytes).write(to: URL(filePath: path))
      do {
        #expect(try accountCount() == 3000, "page \(page)")
      } catch {
        #expect(StoreDamage.isShown(by: error), "page \(page): \(error)")
        damageCount += 1
      }
    }
    #expect(damageCount > whole.count / 4096 / 2)
  }

  /// Newer versions of SQLite read the end of such a value without the rest of its page.
  @Test(arguments: [4100, 6000, 8300, 12_000, 20_000])
  func `a value of several pages is read whole, and each of its bytes is checked`(count: Int) throws
  {
    let value = (0..<count).map { UInt8(truncatingIfNeeded: $0 % 251) }
    func stored() throws -> [UInt8] {
      var found: [UInt8] = []
      try StoreFormat.open(path, mayCreate: false).run("SELECT bytes FROM long") { row in
        found = row.blob(0)
        return false
      }
      return found
    }
    try StoreFormat.open(path, mayCreate: true).run(
      "CREATE TABLE long AS SELECT ? AS bytes", [.blob(value)])
    #expect(try stored() == value)
    let whole = try Data(contentsOf: URL(filePath: path))
    for page in 1..<whole.count / 4096 {
      var bytes = whole
      bytes[page * 4096 + 20] ^= 1
      try bytes.write(to: URL(filePath: path))
      let error = #expect(throws: SQLiteError.self) { try stored() }
      #expect(error?.isDamage == true, "page \(page)")
    }
  }

  @Test func `a store with other keys is not used`() throws {
    try fill()
    for keys in [nil, ["order"]] {
      #expect(throws: StoreDamage.self) {
        try StoreWriter(path, terms: IndexedTerms(metadataKeys: keys))
      }
    }
  }
}
