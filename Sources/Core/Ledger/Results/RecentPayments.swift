import Bytes

/// Remembers the accounts of the plain payments among the newest events.
///
/// The results list the postings of every other operation by its event. A plain payment is omitted
/// there to save space, so a look-up would have to read its record before it could ask the ledger
/// for the rows of its accounts. This cache is not part of a snapshot.
struct RecentPayments: ~Copyable {
  /// If this type is private, Swift 6.3 crashes in a debug build, where other files destroy it.
  struct Slot: BitwiseCopyable {
    var sequence: EventSequence = .zero
    var sender: UInt32 = 0
    var receiver: UInt32 = 0
  }

  /// The number of events that the cache covers. It takes 1 MiB.
  @inline(__always) static var eventCount: Int { 1 << 16 }

  private var slots: FlatStorage<Slot> = FlatStorage()

  /// Allocates the cache. Until then, it remembers nothing.
  mutating func enable() { slots = FlatStorage(repeating: Slot(), count: Self.eventCount) }

  @inline(__always)
  mutating func add(sender: Int, receiver: Int, at sequence: EventSequence) {
    guard slots.count > 0 else { return }
    slots[Self.slot(of: sequence)] = Slot(
      sequence: sequence, sender: UInt32(sender), receiver: UInt32(receiver))
  }

  /// Returns the numbers of a payment's accounts, or nil if the cache does not have the event.
  func accounts(at sequence: EventSequence) -> (sender: Int, receiver: Int)? {
    guard slots.count > 0 else { return nil }
    let slot: Slot = slots[Self.slot(of: sequence)]
    return slot.sequence == sequence ? (Int(slot.sender), Int(slot.receiver)) : nil
  }

  @inline(__always)
  private static func slot(of sequence: EventSequence) -> Int {
    Int(truncatingIfNeeded: sequence.rawValue) & (eventCount - 1)
  }
}
