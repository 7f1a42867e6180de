/// A decoder of external input that is tested with arbitrary bytes.
///
/// ``run(_:)`` traps if a property is violated. Both the fuzzer and the replay of its corpus detect
/// that. Rejecting an input with an error is correct behaviour.
public enum FuzzTarget: String, CaseIterable, Sendable {
  /// A segment file with header, batches and footer. It is scanned, and inspected for repair.
  case segment
  /// The records of a batch, read by all event decoders and by the ledger.
  case records
  /// A peer frame without its length prefix: a greeting or any message.
  case peerFrame = "peer-frame"
  /// The body of a request: a payment, operations, or an operator's.
  case httpBody = "http-body"
  /// A signed note, a checkpoint, a proof file or a trust policy.
  case evidence
  /// A segment, a hard state or the records of a batch in format 1.
  case formatOne = "format-1"
  /// A file with payments, in CSV or JSON.
  case paymentFile = "payment-file"
  /// A page of a segment's results.
  case results
  /// A page of a run of the search index.
  case terms
  /// The ledger's part of a segment's claims.
  case claims
  /// A file of the system's table of time zones.
  case zoneFile = "zone-file"
  /// A bank's statement in any format, or a file of decided matches.
  case statement
  /// A store's answer, a manifest, a key, or a file of AWS's settings.
  case bucket

  /// Decodes `bytes` and checks the properties that must hold for every input.
  public func run(_ bytes: UnsafeRawBufferPointer) {
    let input = [UInt8](bytes)
    switch self {
    case .segment: SegmentFuzzing.run(input)
    case .records: RecordFuzzing.run(input)
    case .peerFrame: PeerFrameFuzzing.run(input)
    case .httpBody: BodyFuzzing.run(input)
    case .evidence: EvidenceFuzzing.run(input)
    case .formatOne: FormatOneFuzzing.run(input)
    case .paymentFile: PaymentFileFuzzing.run(input)
    case .results: ResultsFuzzing.run(input)
    case .terms: TermsFuzzing.run(input)
    case .claims: ClaimsFuzzing.run(input)
    case .zoneFile: ZoneFuzzing.run(input)
    case .statement: StatementFuzzing.run(input)
    case .bucket: BucketFuzzing.run(input)
    }
  }

  /// Initial inputs for the fuzzer: small, valid, and at least one of every form.
  public var seeds: [[UInt8]] {
    switch self {
    case .segment: SegmentSeeds.all
    case .records: RecordSeeds.all
    case .peerFrame: PeerFrameSeeds.all
    case .httpBody: BodySeeds.all
    case .evidence: EvidenceSeeds.all
    case .formatOne: FormatOneSeeds.all
    case .paymentFile: PaymentFileSeeds.all
    case .results: ResultsFuzzing.seeds
    case .terms: TermsFuzzing.seeds
    case .claims: ClaimsFuzzing.seeds
    case .zoneFile: ZoneFuzzing.seeds
    case .statement: StatementFuzzing.seeds
    case .bucket: BucketFuzzing.seeds
    }
  }
}
