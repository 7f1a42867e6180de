package import Bytes
package import HybridTime
package import LedgerRecords

/// An operation with an envelope, without its steps. Its texts are ranges of its batch's records.
package struct DecodedOperation: Sendable, BitwiseCopyable {
  package let kind: EventKind
  /// The operation's ``OperationScope``, or empty if it has none.
  let scope: RecordRange
  /// The principal's name, or empty if there is none.
  let principal: RecordRange
  package let valueDate: Day?
  /// The corrected time, in nanoseconds since 1970.
  package let time: Int64
  /// The 128 bits of a compact id, or zero if ``idText`` is not empty.
  package let idHigh, idLow: UInt64
  package let idText: RecordRange
  /// The texts that a group has beside those of its legs. Each is empty if there is none.
  package let groupReference, groupMetadata: RecordRange
  private let firstStep, stepCount: Int32

  package init(_ view: OperationView, steps: Range<Int>) {
    kind = view.kind
    scope = view.scope
    principal = view.principal
    valueDate = view.valueDate
    time = view.stamp.correctedNanoseconds
    idHigh = view.idHigh
    idLow = view.idLow
    idText = view.idText
    groupReference = view.groupTexts.reference
    groupMetadata = view.groupTexts.metadata
    firstStep = Int32(steps.lowerBound)
    stepCount = Int32(steps.count)
  }

  /// The operation's places among the decoded steps of its batch.
  package var steps: Range<Int> { Int(firstStep)..<Int(firstStep + stepCount) }
}

/// A step that the ledger has applied between two accounts.
package struct Posting: Hashable, Sendable, BitwiseCopyable {
  /// The amount that has moved.
  package let minorUnits: Int128
  /// See ``Entry/statedUnits``.
  package let statedUnits: Int128
  package let sequence: EventSequence
  /// The numbers of the accounts.
  package let sender, receiver: Int
  package let type: StepType

  /// Returns nil for an entry without a step.
  @inline(__always)
  package init?(_ entry: Entry) {
    guard let step = entry.step else { return nil }
    minorUnits = entry.minorUnits
    statedUnits = entry.statedUnits
    sequence = entry.sequence
    sender = step.sender
    receiver = step.receiver
    type = step.type
  }
}

/// A batch as the ledger has decoded and applied it.
package struct DecodedBatch: Sendable {
  package let hash: Digest256
  package let events: ClosedRange<EventSequence>
  package let records: [UInt8]
  /// The outcome of each event.
  package let outcomes: [OutcomeCode]
  /// The operations that have an envelope, in order, and their steps.
  package let operations: [DecodedOperation]
  package let steps: [OperationStep]
  /// The same postings that the results have by event: all but those of plain payments.
  package let postings: [Posting]

  /// The batch's memory, roughly.
  var byteCount: Int {
    256 + records.count + outcomes.count
      + operations.count * MemoryLayout<DecodedOperation>.stride
      + steps.count * MemoryLayout<OperationStep>.stride
      + postings.capacity * MemoryLayout<Posting>.stride
  }
}

extension LedgerState {
  /// Adds the batch that was just applied to ``queue``, if that had room before.
  package mutating func handOver(_ batch: BatchContext, records: [UInt8], outcomes: [Outcome]) {
    guard let postings = results.postings.take() else { return }
    precondition(outcomes.count == decoded.count, "these are the outcomes of the last batch")
    queue?.append(
      DecodedBatch(
        hash: batch.hash, events: batch.firstSequence...lastSequence, records: records,
        outcomes: outcomes.map(\.code), operations: Array(operations.elements),
        steps: decodedSteps.elements.map(\.stated), postings: postings))
  }

  /// Lets the results collect the postings of the prepared batch, if ``queue`` has room for it.
  mutating func beginPostings() {
    guard decoded.count > 0, queue?.hasRoom == true else { return results.postings = nil }
    results.postings = []
    results.postings?.reserveCapacity(decodedSteps.count)
  }

  /// Returns the account with a number, or nil if there is none.
  package func account(numbered number: Int) -> AccountKey? {
    number < accounts.count ? accounts.key(number) : nil
  }
}
