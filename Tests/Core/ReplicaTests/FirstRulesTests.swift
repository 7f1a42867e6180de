// swift-format-ignore-file: NeverForceUnwrap
import LedgerRecords
import Testing

@testable import Replica

@Suite struct FirstRulesTests {
  private func rules(_ cluster: SimulatedReplicas) -> Set<[Int64]> {
    Set(
      cluster.ids.map { id in
        let policy = cluster.boxes[id]!.replica.state.cluster.policy
        return (AccountRules.keys + [.featureLevel]).map { policy[$0] }
      })
  }

  @Test(arguments: 0..<6)
  func `no node is ready without the rules, whenever the first leader fails`(delay: Int) {
    let cluster = SimulatedReplicas(count: 3, seed: UInt64(delay)) { $0.firstRules = .safe }
    cluster.heal()
    var age = 0
    for _ in 0..<400 {
      cluster.tick()
      for id in cluster.ids where cluster.boxes[id]!.replica.hasCaughtUp {
        #expect(cluster.boxes[id]!.replica.state.cluster.separatesUnopened)
      }
      guard let leader = cluster.leader else { continue }
      if age == delay {
        cluster.crash(leader)
        cluster.start(leader)
        cluster.heal()
      }
      age += 1
    }
    #expect(rules(cluster) == [[2, 0, 10]])
  }

  @Test(arguments: [(AccountRules.safe, [1, 1, 9] as [Int64]), (.strict, [0, 0, 9])])
  func `the first rules raise no level`(first: AccountRules, expected: [Int64]) {
    let cluster = SimulatedReplicas(count: 3, seed: 3) {
      $0.features.level = FeatureLevel.base
      $0.firstRules = first
    }
    cluster.heal()
    cluster.run(ticks: 200)
    #expect(rules(cluster) == [expected])
    #expect(cluster.ids.allSatisfy { cluster.boxes[$0]!.replica.hasCaughtUp })
  }
}
