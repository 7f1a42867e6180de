import LedgerRecords
import Bytes
import Ledger
import Replica
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct KnownResultsTests {
  @Test(arguments: [[], [0], [4], [0, 1, 2, 3, 4], [1, 3], [0, 2, 4]])
  func `each result of a list comes to its payment`(known: [Int]) {
    let results = KnownResults(
      known.map { KnownPayment(place: $0, known: .known(EventSequence(UInt64($0)), .applied)) })
    let others = (0..<5).filter { !known.contains($0) }
    let joined = results.joined(
      with: others.map {
        .rejected(.sameAccount, sequence: EventSequence(UInt64($0)), isRepeated: false)
      })
    let found = joined.map { result -> (isKnown: Bool, place: UInt64)? in
      switch result {
      case .duplicate(let sequence): (true, sequence.rawValue)
      case .rejected(_, let sequence, _): (false, sequence.rawValue)
      case .applied, .refused: nil
      }
    }
    #expect(found.map(\.?.place) == [0, 1, 2, 3, 4])
    #expect(found.map(\.?.isKnown) == (0..<5).map { known.contains($0) })
  }
}
