package import Bytes
package import PlainText

/// Adds metadata to an earlier operation, whose own record never changes (Ledger's decision 0008).
///
/// The record has the target's ``StepName`` with the metadata, and then u8 0, or u8 1 and the
/// approved fingerprint as a u64.
package struct Annotation {
  /// The id of the operation to annotate.
  package let target: TransactionID
  /// Invariant: there is at least one pair.
  private let pairs: Metadata
  /// The fingerprint of the target, if the receiving node has found that the target moves or
  /// reserves money, and that the client may annotate it. A retry may have another value.
  package var approvedFingerprint: UInt64?

  package init(_ target: TransactionID, _ pairs: Metadata) {
    precondition(!pairs.isEmpty)
    self.target = target
    self.pairs = pairs
  }
}

extension Annotation: BuiltOperation {
  package static var kind: EventKind { .annotate }
  package static var name: String { "annotate" }
  package static let fieldNames: [String] = ["operation", "metadata"]
  package var metadata: Metadata? { pairs }
  package var annotation: Annotation? { self }
  package var asRequested: Annotation { Annotation(target, pairs) }
  package var references: [OperationReference] {
    [OperationReference(name: StepName(target), mayBePayment: true)]
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    let name = StepName(try RequestedName("operation", of: fields))
    guard fields.given("metadata") != nil else { throw .missing("metadata") }
    guard let pairs = try fields.givenMetadata() else {
      throw .invalid("metadata", "an object with at least one pair")
    }
    self.init(name.id, pairs)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let step: OperationStep = try StepName.step(.annotate, from: &reader, in: bytes)
    guard let pairs = Metadata(step.metadata, in: bytes), step.reference.isEmpty,
      step.originalMember == nil
    else { throw .invalidField("operation.annotation", offset: reader.offset) }
    self.init(StepName(step, in: bytes).id, pairs)
    if try reader.isPresent(in: bytes) {
      approvedFingerprint = try reader.integer(UInt64.self, in: bytes)
    }
  }

  package static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) {
    var head: ByteReader = reader
    var step = try OperationStep(.annotate, Self.self, from: &reader, in: bytes)
    step.original = try StepName.step(.annotate, from: &head, in: bytes).original
    take(step)
  }

  package func encode(into writer: inout ByteWriter) {
    StepName(target).encode(reference: nil, pairs, into: &writer)
    writer.optional(approvedFingerprint) { $0.integer($1) }
  }

  package var text: String { "annotate \(target.text) with \(pairs.words)" }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("operation", utf8: target.bytes)
    pairs.write(to: &json)
  }

  package static var samples: [Annotation] {
    var samples: [Annotation] = StepName.samples.map {
      Annotation($0.id, Metadata.sample ?? Metadata())
    }
    samples[1].approvedFingerprint = 0x0123_4567_89ab_cdef
    return samples
  }
}
