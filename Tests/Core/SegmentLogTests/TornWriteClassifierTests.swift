import Bytes
import Testing

@testable import SegmentLog

@Suite struct TornWriteClassifierTests {
  @Test(arguments: [(0..<512, nil), (0..<513, DamageProof.unreadable), (512..<1024, .unreadable)])
  func `a read error proves damage only where it reaches the faulty frame`(
    unreadable: Range<Int>, expected: DamageProof?
  ) {
    let classifier = TornWriteClassifier(
      segment: SegmentID(LogIndex(1)), successor: nil, knownDurable: .zero, isSealed: false,
      unreadable: [unreadable])
    let fault = SegmentFault(offset: 512, index: LogIndex(2), reason: .truncated)
    let bytes = [UInt8](repeating: 0, count: 1024)
    let proof = classifier.proof(of: fault, after: nil, in: bytes.span.bytes)
    #expect(proof == expected)
  }
}
