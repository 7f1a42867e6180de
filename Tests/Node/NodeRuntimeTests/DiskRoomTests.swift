import NodeRuntime
import Testing

@Suite struct DiskRoomTests {
  @Test func `payments stop before the log does, and resume with a margin`() {
    var room = DiskRoom(reserveByteCount: 800)
    #expect(!room.isShort && !room.isExhausted && room.freeByteCount == nil)
    for (free, isShort, isExhausted) in [
      (5000, false, false), (800, false, false), (799, true, false), (800, true, false),
      (899, true, false), (900, false, false), (200, true, false), (199, true, true),
      (224, true, true), (225, true, false), (0, true, true), (10_000, false, false),
    ] {
      room.look(freeByteCount: UInt64(free), now: 0)
      #expect(room.isShort == isShort && room.isExhausted == isExhausted, "\(free) bytes")
    }
  }

  @Test func `the rate of the last hour says when payments will be refused`() {
    var room = DiskRoom(reserveByteCount: 1000)
    func look(_ minute: Int, _ free: UInt64) -> UInt64? {
      room.look(freeByteCount: free, now: Int64(minute) * 60_000_000_000)
      return room.secondsLeft
    }
    #expect(look(0, 101_000) == nil && look(9, 92_000) == nil)
    // 1000 bytes a minute.
    #expect(look(10, 91_000) == 90 * 60)
    for minute in 11...70 { _ = look(minute, 101_000 - UInt64(minute) * 1000) }
    #expect(look(70, 31_000) == 30 * 60)
    // Files were removed, and an hour later nothing grows any more.
    #expect(look(71, 200_000) == nil)
    for minute in 72...140 { #expect(look(minute, 200_000) == nil) }
    // Half of a byte a minute.
    #expect(look(200, 199_970) == 397_940 * 60)
    #expect(look(200, 500) == 0)
  }

  @Test func `without a reserve the disk is never short`() {
    var room = DiskRoom(reserveByteCount: 0)
    room.look(freeByteCount: 0, now: 0)
    #expect(!room.isShort && !room.isExhausted)
  }
}
