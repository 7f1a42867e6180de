import LedgerRecords
import Bytes

/// A 128-bit hash of the outcomes of a batch's events, for the running digest.
///
/// Two 64-bit lanes with different constants process each word. Each step is a bijection of the
/// lane's state, so one changed word always changes both lanes.
///
/// HAZARD: footers and checkpoints state the digest, and a node that computes another one halts.
/// Besides the outcomes, the digest of an applied operation with an envelope depends on:
/// - which accounts its rules look up, also those that they leave unchanged, and in which order
///   they first do: the sender before the receiver, and members in order. A refund of a whole group
///   looks up the receivers of all members, and then their senders from the last to the first;
/// - the facts that its rules set, in order, also those that they set twice: a capture sets those
///   of its hold before its own; and likewise the ``HoldShares``;
/// - the numbers of accounts, and so the order in which they are opened;
/// - the bytes of ``AccountState/write(to:)`` and ``StepFacts/write(to:)``.
///
/// `PinnedDigestTests` has the digests of a release.
struct OutcomeAccumulator {
  private var first: UInt64 = 0x243f_6a88_85a3_08d3
  private var second: UInt64 = 0x1319_8a2e_0370_7344

  @inline(__always)
  private mutating func mix(_ word: UInt64) {
    first = (first ^ word) &* HashMixer.multiplier0
    first ^= first >> 32
    second = (second &+ word) &* HashMixer.multiplier1
    second = second << 29 | second >> 35
  }

  /// Adds the next event that moved money, with the resulting balances: their lower halves, after a
  /// word that also says whether the upper halves follow.
  @inline(__always)
  mutating func mix(appliedWithSender sender: Int128, receiver: Int128) {
    let halves = (Int64(truncatingIfNeeded: sender), Int64(truncatingIfNeeded: receiver))
    let isWide = Int128(halves.0) != sender || Int128(halves.1) != receiver
    mix(UInt64(OutcomeCode.applied.rawValue) | (isWide ? 1 << 16 : 0))
    mix(UInt64(bitPattern: halves.0))
    mix(UInt64(bitPattern: halves.1))
    if isWide {
      mix(UInt64(truncatingIfNeeded: sender >> 64))
      mix(UInt64(truncatingIfNeeded: receiver >> 64))
    }
  }

  /// Adds the next event, an applied operation with an envelope: a word with its kind, then all
  /// that it has read or set.
  mutating func mix(
    _ pending: borrowing PendingOperation, of kind: EventKind, in ledger: borrowing LedgerState
  ) {
    mix(UInt64(OutcomeCode.applied.rawValue) | UInt64(kind.rawValue) << 24)
    for currency in pending.currencies {
      mix(UInt64(currency.packed))
      guard currency.isWide else { continue }
      mix(UInt64(currency.codeBits >> 64))
      mix(UInt64(truncatingIfNeeded: currency.codeBits))
    }
    for slot in pending.slots.elements {
      guard let number = slot.number else { continue }
      mix(atMost: 2 * ByteOutput.varintByteCountMax + AccountState.byteCountMax) { output in
        output.wideVarint(ledger.accounts.balance(number))
        AccountState.write(
          ledger.accounts.sums(number), ledger.accounts.terms(number),
          openHoldCount: ledger.accounts.openHoldCount(number), ledger.accounts.allowances(number),
          to: &output)
      }
    }
    for facts in pending.steps.elements {
      let own = facts.renumbered { ledger.hidden.number($0) }
      mix(atMost: StepFacts.byteCountMax) { own.write(to: &$0) }
    }
    for (hold, shares) in pending.shares {
      mix(hold.rawValue)
      mix(atMost: HoldShares.byteCountMax) { shares?.write(to: &$0) }
    }
  }

  /// Adds the sender's allowances after a plain payment.
  mutating func mix(_ allowances: Allowances) {
    mix(atMost: Allowances.byteCountMax) { allowances.write(to: &$0) }
  }

  /// Adds the hash of what `write` writes.
  @inline(__always)
  private mutating func mix(atMost byteCount: Int, _ write: (inout ByteOutput) -> Void) {
    let hash = withUnsafeTemporaryAllocation(byteCount: byteCount, alignment: 8) { room in
      guard let start = room.baseAddress else { preconditionFailure("the room is not empty") }
      var output = ByteOutput(start)
      write(&output)
      let written = UnsafeRawBufferPointer(start: start, count: output.next - start)
      return HashMixer.hash(0..<written.count, in: written.bytes, seed: 0)
    }
    mix(hash)
  }

  /// Adds the next event, which changed nothing: its outcome, and the earlier event with its id if
  /// there is one.
  mutating func mix(_ outcome: Outcome) {
    mix(UInt64(outcome.code.rawValue) | UInt64(outcome.originalCode.rawValue) << 8)
    if outcome.original > .zero { mix(outcome.original.rawValue) }
  }

  /// The ledger's digest after the batch:
  /// SHA-256("syncpay ledger 2" ‖ digest before ‖ batch hash ‖ first sequence ‖ count ‖ the two
  /// lanes), integers as u64 little-endian.
  func digest(
    after previous: Digest256, batchHash: Digest256, firstSequence: EventSequence, count: UInt64
  ) -> Digest256 {
    // "syncpay " and "ledger 2" as little-endian words.
    let tag: (UInt64, UInt64) = (0x2079_6170_636e_7973, 0x3220_7265_6764_656c)
    let message = (
      tag.0.littleEndian, tag.1.littleEndian, previous, batchHash,
      firstSequence.rawValue.littleEndian, count.littleEndian, first.littleEndian,
      second.littleEndian
    )
    return withUnsafeBytes(of: message) { Digest256Hasher.digest($0.bytes) }
  }
}
