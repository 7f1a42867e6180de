import Testing

@testable import Ledger

@Suite struct FlatStorageTests {
  @Test func `elements stay while a buffer grows from the heap into ever more large pages`() {
    var storage = FlatStorage<UInt64>(capacity: 3)
    for value in 0..<UInt64(2_000_000) { storage.append(value) }
    let copy = storage.copy()
    let areKept = [storage.elements, copy.elements].map { $0.elementsEqual(0..<2_000_000) }
    let counts = [storage.count, copy.count]
    #expect(areKept == [true, true] && counts == [2_000_000, 2_000_000])
  }
}
