import Foundation
import Glibc
import Synchronization
import Testing

extension EndToEnd {
  /// Effects of wrong system clocks.
  @Suite struct Clocks {
    @Test func `a clock two seconds ahead is reported within its bound and corrected`()
      async throws
    {
      try await withCluster(perNode: [3: [Cluster.clockOffset: 2000]]) {
        try requireSkewFound($0, ahead: 3, by: 2_000_000_000)
      }
    }

    /// libfaketime shifts the clock below the process, so this test does not depend on a test hook
    /// in the node.
    @Test(.enabled(if: TimeTools.fakeTime != nil, "libfaketime is not installed"))
    func `a clock set two seconds ahead by libfaketime is reported within its bound`()
      async throws
    {
      let library = try #require(TimeTools.fakeTime)
      try await withCluster(isStarted: false) { cluster in
        cluster.nodes[2].setEnvironment([
          "LD_PRELOAD": library, "FAKETIME": "+2s", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
          "DONT_FAKE_MONOTONIC": "1",
        ])
        try cluster.start()
        try requireSkewFound(cluster, ahead: 3, by: 2_000_000_000)
      }
    }

    private static let centuries = ["+9000000000", "-2100000000", "+3000000000", "+0"]

    private func jump(_ path: String, _ seconds: String) throws {
      try Data("\(seconds)\n".utf8).write(to: URL(fileURLWithPath: path), options: .atomic)
    }

    private func environment(_ path: String) throws -> [String: String] {
      [
        "LD_PRELOAD": try #require(TimeTools.fakeTime), "FAKETIME_TIMESTAMP_FILE": path,
        "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "DONT_FAKE_MONOTONIC": "1",
      ]
    }

    /// The clock jumps to 2312, 1960 and 2122, while nodes run and while nodes start.
    @Test(.enabled(if: TimeTools.fakeTime != nil, "libfaketime is not installed"))
    func `a system clock that jumps by centuries prevents neither payments nor a stop`()
      async throws
    {
      try await withCluster(isStarted: false) { cluster in
        let (node, path) = (cluster.nodes[0], cluster.directory + "/faketime")
        try jump(path, "+0")
        node.setEnvironment(try environment(path))
        try cluster.start()
        for (position, seconds) in Self.centuries.enumerated() {
          try jump(path, seconds)
          // libfaketime reads the file once a second.
          try await Task.sleep(for: .seconds(1.5))
          for (number, other) in cluster.nodes.enumerated() {
            let body =
              #"{"transaction_id":"jump-\#(position)-\#(number)","#
              + #""sender":"a","receiver":"b","amount":1}"#
            let reply = try other.post(body)
            #expect(reply.status == 200, "\(seconds): \(reply)")
          }
          node.signal(SIGTERM)
          #expect(try node.wait() == 0, "\(seconds)")
          try cluster.restart(node)
        }
        try cluster.waitForAgreement()
      }
    }

    /// No other clock can correct a single node.
    @Test(.enabled(if: TimeTools.fakeTime != nil, "libfaketime is not installed"))
    func `a single node waits until its system clock is plausible`() async throws {
      try await withCluster(nodes: 1, isStarted: false) { cluster in
        let (node, path) = (cluster.nodes[0], cluster.directory + "/faketime")
        node.setEnvironment(try environment(path))
        for seconds in Self.centuries.prefix(2) {
          try jump(path, seconds)
          try node.start()
          _ = try eventually("the node logs that it waits for its clock") {
            node.logText.contains("the node waits for that") ? true : nil
          }
          node.signal(SIGTERM)
          #expect(try node.wait() == 0, "\(seconds)")
          try node.start()
          try jump(path, "+0")
          try cluster.waitUntilReady(node)
          #expect(try node.post(#"{"sender":"a","receiver":"b","amount":1}"#).status == 200)
          node.kill()
          try FileManager.default.removeItem(atPath: node.log)
        }
      }
    }

    /// One clock is two seconds ahead, one is half a second behind and drifts by 200 ppm, and one
    /// is correct. All nodes follow a real chronyd. Payments are made one after the other, so their
    /// true order is known.
    @Test(
      .enabled(
        if: TimeTools.fakeTime != nil && TimeTools.chronyd != nil,
        "libfaketime or chronyd is not installed"))
    func `corrected time restores the true order of payments with three different clocks`()
      async throws
    {
      let library = try #require(TimeTools.fakeTime)
      let server = try TimeDaemon(chronyd: try #require(TimeTools.chronyd))
      defer { server.end() }
      try await withCluster(["time.server_poll_seconds_min": 1], isStarted: false) { cluster in
        let common = ["SYNCPAY_TIME_SERVERS": server.address, "SYNCPAY_TIME_KERNEL": "false"]
        let wrong = [
          "LD_PRELOAD": library, "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1",
        ]
        let drift = try DriftingOffset(cluster.directory + "/faketime", start: -0.5, rate: 200e-6)
        defer { drift.stop() }
        cluster.nodes[0].setEnvironment(
          common.merging(wrong) { $1 }.merging(["FAKETIME": "+2s"]) { $1 })
        cluster.nodes[1].setEnvironment(
          common.merging(wrong) { $1 }.merging(drift.environment) { $1 })
        cluster.nodes[2].setEnvironment(common)
        try cluster.start()
        try eventually("all nodes follow the server", seconds: 60) {
          cluster.nodes.allSatisfy {
            let clock = $0.status()?["clock"]
            return clock?["reference"].string == "external"
              && clock?["status"].string == "synchronized" && clock?["bound"].double ?? 1 < 0.002
          }
        }
        let payer = PaymentClient(cluster.nodes)
        var ids: [String] = []
        for round in 0..<600 {
          let order = Order.random("true-order", round)
          try #require(payer.pay(order, first: round) == .acknowledged)
          ids.append(order.id)
        }
        try cluster.waitForAgreement()
        let directories = try cluster.copies()
        let byRaw = try inversions(directories, order: "raw", truth: ids)
        let byCorrected = try inversions(directories, order: "corrected", truth: ids)
        print(
          "inversions against true order: \(byRaw) by raw clocks, \(byCorrected) by corrected time")
        // At any speed, the 200 payments at the first node seem later than the next two each.
        try #require(byRaw >= 400, "the clocks were not wrong enough: \(byRaw) inversions")
        try #require(
          byCorrected * 100 <= byRaw, "\(byCorrected) by corrected time, \(byRaw) by raw")
        let verified = try run("syncpay-audit", ["verify"] + directories)
        try #require(verified.status == 0, "\(verified)")
      }
    }

    /// Commit wait (Spanner, OSDI 2012): a payment stamped after the answer is certainly later.
    @Test func `a payment with time=certain is certainly before payments made after its answer`()
      async throws
    {
      try await SharedCluster.use { cluster in
        try requireSynchronized(cluster)
        for round in 0..<9 {
          let first = try cluster.nodes[round % 3].post(
            Order.random("wait", round).body, to: "/payment?time=certain")
          try #require(first.json["time_certain"].bool == true, "\(first)")
          let second = try cluster.nodes[(round + 1) % 3].post(Order.random("next", round).body)
          func edge(_ reply: HTTPReply, _ sign: Int64) throws -> Int64 {
            let stamp = reply.json["event", "stamp"]
            let corrected = try #require(stamp["corrected"].string.flatMap { Int64($0) })
            return corrected + sign * (try #require(stamp["bound"].string.flatMap { Int64($0) }))
          }
          try #require(try edge(first, 1) < edge(second, 1), "\(first)\n\(second)")
          try #require(
            try edge(first, 1) <= Int64(try #require(second.json["timestamp"].double) * 1e9) + 1000)
        }
        let wrong = try cluster.nodes[0].post(
          Order.random("wait", 99).body, to: "/payment?time=soon")
        try #require(wrong.status == 400 && wrong.json["field"].string == "time")
      }
    }

    // In the original system each node averaged the other clocks, so the clocks converged to
    // different times.
    @Test func `clocks agree on one time instead of converging to different ones`() async throws {
      try await SharedCluster.use { cluster in
        try requireSynchronized(cluster)
        for _ in 0..<5 {
          let views = try cluster.nodes.map { try ClockView($0) }
          for (position, first) in views.enumerated() {
            for second in views[(position + 1)...] {
              // Each clock was read between two readings of this host's own clock.
              let difference = first.corrected - second.corrected
              let earliest = first.asked - second.answered
              let latest = first.answered - second.asked
              let bound = first.bound + second.bound
              try #require(
                difference >= earliest - bound && difference <= latest + bound,
                "\(first) and \(second) do not agree")
            }
          }
          let bounds = views.map(\.bound)
          try #require(bounds.allSatisfy { $0 > 0 && $0 < 200_000_000 }, "\(bounds)")
        }
      }
    }

    /// The clock is further back at each start. Hybrid time continues immediately, because the
    /// difference stays below the limit of half a second.
    @Test func `after a kill hybrid time continues without a wait, though the clock was set back`()
      async throws
    {
      try await withCluster(nodes: 1) { cluster in
        let node = cluster.nodes[0]
        var last = (wall: Int64.min, logical: Int64.min)
        for (round, setBack) in [0, 150, 300].enumerated() {
          if round > 0 {
            node.kill()
            node.setClock(offsetMilliseconds: -setBack)
            try node.start()
            try cluster.waitUntilReady(node)
          }
          for number in 1...20 {
            let reply = try node.post(Order.random("hlc\(round)", number).body)
            try #require(reply.status == 200, "\(reply)")
            let stamp = reply.json["event", "stamp"]
            let wall = try #require(stamp["hlc", "wall"].string.flatMap { Int64($0) })
            let logical = Int64(try #require(stamp["hlc", "logical"].integer))
            try #require((wall, logical) > last, "\(stamp) after \(last)")
            last = (wall, logical)
          }
        }
      }
    }

    /// One payment stamped by a clock that is an hour ahead must not block payments for an hour.
    @Test
    func `a log ahead of a corrected clock reports until when it refuses, and can be stepped`()
      async throws
    {
      try await withCluster(nodes: 1, [Cluster.clockOffset: 3_600_000]) { cluster in
        let node = cluster.nodes[0]
        let address = ["--node", "http://\(node.endpoint.host):\(node.httpPort)"]
        let early = try node.post(Order.random("ahead", 1).body)
        try #require(early.status == 200, "\(early)")
        let needless = try run("syncpay", ["clock", "step"] + address)
        try #require(
          needless.status == 1 && needless.errors.contains("it does not need to be set back"),
          "\(needless)")
        node.kill()
        node.setClock(offsetMilliseconds: 0)
        for round in 1...2 {
          try node.start()
          let unready = try eventually("the node answers, round \(round)") {
            let reply = try? node.get("/readyz")
            return reply?.json["code"].string == "clock_unfit" ? reply : nil
          }
          for reply in [
            unready, try node.get("/health"), try node.post(Order.random("late", round).body),
          ] {
            try #require(reply.status == 503, "\(reply)")
            let wait = try #require(reply.headers["retry-after"].flatMap { Int($0) })
            try #require((3500...3600).contains(wait), "\(reply)")
          }
          try #require(node.status()?["payments_refused", "until"].string != nil)
          #expect(node.logText.contains("payments are refused"))
          if round == 1 { node.kill() }
        }
        let stepped = try run("syncpay", ["clock", "step"] + address)
        try #require(stepped.status == 0, "\(stepped)")
        try cluster.waitUntilReady(node)
        let late = try node.post(Order.random("stepped", 1).body)
        try #require(
          late.status == 200 && late.json["event", "stamp", "hlc", "era"].integer == 1, "\(late)")
        try #require(node.status()?["ledger_time", "era"].integer == 1)
        node.kill()
        try node.start()
        try cluster.waitUntilReady(node)
        let again = try node.post(Order.random("restarted", 1).body)
        try #require(again.status == 200, "\(again)")
        let verified = try run("syncpay-audit", ["verify", node.data])
        #expect(verified.status == 0, "\(verified)")
        let timeline = try run("syncpay-audit", ["timeline", "--order", "hlc", node.data])
        #expect(timeline.status == 0, "\(timeline)")
        let positions = ["ahead-1", "stepped-1", "restarted-1"].map { id in
          timeline.lines.firstIndex { $0.contains(id) }
        }
        #expect(
          positions.allSatisfy { $0 != nil }
            && positions.compactMap(\.self) == positions.compactMap(\.self).sorted(), "\(timeline)")
      }
    }

    /// Two of three nodes start, and one clock is an hour ahead, so no majority can decide which
    /// one is right. Later the clock is corrected.
    @Test(arguments: [1, 2])
    func `one of two clocks that is an hour ahead does not block payments, now or later`(wrong: Int)
      async throws
    {
      try await withCluster(
        perNode: [wrong: [Cluster.clockOffset: 3_600_000]], isStarted: false
      ) { cluster in
        let (first, second, third) = (cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
        // A new ledger needs all three.
        try cluster.start()
        for node in cluster.nodes { node.kill() }
        try cluster.restart(first, second)
        for (number, node) in [first, second].enumerated() {
          let reply = try node.post(Order.random("two", number).body)
          try #require(reply.status == 200, "\(reply)")
          let stamp = reply.json["event", "stamp"]
          let bound = try #require(stamp["bound"].string.flatMap { Int64($0) })
          try #require(
            stamp["status"].string == "unsynchronized" && bound >= 3_599_000_000_000, "\(stamp)")
        }
        try third.start()
        try cluster.waitUntilReady(third)
        try eventually("the third clock gives a majority") {
          cluster.nodes.allSatisfy { $0.status()?["clock", "status"].string == "synchronized" }
            ? () : nil
        }
        cluster.nodes[wrong - 1].kill()
        cluster.nodes[wrong - 1].setClock(offsetMilliseconds: 0)
        try cluster.restart(cluster.nodes[wrong - 1])
        for (number, node) in cluster.nodes.enumerated() {
          let reply = try node.post(Order.random("three", number).body)
          try #require(reply.status == 200, "\(reply)")
          try #require(reply.json["event", "stamp", "status"].string == "synchronized", "\(reply)")
        }
      }
    }

    @Test func `a stamp contains the raw clock, the correction and the bound`() async throws {
      try await SharedCluster.use { cluster in
        try requireSynchronized(cluster)
        for node in cluster.nodes {
          let reply = try node.post(Order.random("stamp\(node.number)", 1).body)
          let stamp = reply.json["event", "stamp"]
          let number = { (key: String) in try #require(stamp[key].string.flatMap { Int64($0) }) }
          let raw = try number("raw")
          let correction = try number("correction")
          try #require(try number("corrected") == raw + correction)
          try #require(try number("bound") > 0)
          try #require(stamp["node"].string == node.name)
          try #require(stamp["status"].string == "synchronized")
          try #require(stamp["hlc", "logical"].integer != nil)
          try #require(stamp["epoch"].integer != nil)
        }
      }
    }
  }
}

/// A changing offset for libfaketime, which reads it from a file once a second. The rate factor of
/// libfaketime would also stretch all timers of the process.
private final class DriftingOffset: Sendable {
  private let path: String
  private let isStopped = Atomic<Bool>(false)

  init(_ path: String, start: Double, rate: Double) throws {
    self.path = path
    try Self.write(start, to: path)
    let began = hostNanoseconds()
    Thread.detachNewThread { [self] in
      while !isStopped.load(ordering: .relaxed) {
        let seconds = Double(hostNanoseconds() - began) * 1e-9
        try? Self.write(start + rate * seconds, to: path)
        usleep(100_000)
      }
    }
  }

  var environment: [String: String] {
    ["FAKETIME_TIMESTAMP_FILE": path, "FAKETIME_CACHE_DURATION": "1"]
  }

  func stop() { isStopped.store(true, ordering: .relaxed) }

  private static func write(_ offset: Double, to path: String) throws {
    let text = String(format: "%+.6f\n", offset)
    try Data(text.utf8).write(to: URL(fileURLWithPath: path), options: .atomic)
  }
}

/// A node's corrected time, with the time of this host's own clock before and after the reading.
private struct ClockView: CustomStringConvertible {
  let name: String
  let corrected: Int64
  let bound: Int64
  let asked: Int64
  let answered: Int64

  init(_ node: TestNode) throws {
    name = node.name
    asked = hostNanoseconds()
    let clock = try node.get("/status").json["clock"]
    answered = hostNanoseconds()
    corrected = try #require(clock["corrected"].string.flatMap { Int64($0) })
    bound = Int64(try #require(clock["bound"].double) * 1e9)
  }

  var description: String { "\(name) \(corrected) ± \(bound), asked \(asked) to \(answered)" }
}

/// This host's monotonic clock, nanoseconds.
private func hostNanoseconds() -> Int64 {
  var time = timespec()
  clock_gettime(CLOCK_MONOTONIC, &time)
  return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
}

private func requireSynchronized(_ cluster: Cluster) throws {
  try eventually("all clocks are synchronized", seconds: 30) {
    cluster.nodes.allSatisfy {
      $0.status()?["clock", "status"].string == "synchronized"
    }
  }
}

/// Makes payments one after the other at all nodes, so that their true order is known. Requires
/// that the audit finds how far the clock is ahead, and that corrected time gives a better order
/// than raw time.
private func requireSkewFound(
  _ cluster: Cluster, ahead number: Int, by nanoseconds: Int
) throws {
  try requireSynchronized(cluster)
  let payer = PaymentClient(cluster.nodes)
  var ids: [String] = []
  for round in 0..<90 {
    let order = Order.random("skew", round)
    try #require(payer.pay(order, first: round) == .acknowledged)
    ids.append(order.id)
  }
  try cluster.waitForAgreement()
  // Nodes write their journals every few seconds.
  let (directories, skew) = try eventually("the journals include the last payment", seconds: 30) {
    () -> ([String], CommandResult)? in
    let directories = try cluster.copies()
    let skew = try run("syncpay-audit", ["skew", "--format", "json"] + directories)
    try #require(skew.status == 0, "\(skew)")
    let pairs = skew.json["causality", "pairs"].array
    let isThere = pairs.allSatisfy { pair in
      (pair["messages"].integer ?? 0) > 20 && (pair["messages_back"].integer ?? 0) > 20
    }
    return pairs.count == 2 && isThere ? (directories, skew) : nil
  }
  let nodes = skew.json["nodes"].array
  func value(_ node: Int, _ key: String) throws -> Int {
    let found = try #require(nodes.first { $0["node"].integer == node })
    return try #require(found[key, "median"].integer)
  }
  for other in 1...3 where other != number {
    let apart = try value(number, "offset_ns") - value(other, "offset_ns")
    let bound = try value(number, "bound_ns") + value(other, "bound_ns")
    try #require(abs(apart - nanoseconds) <= bound, "\(apart) ± \(bound)\n\(skew)")
    try #require(bound < 500_000_000, "a bound of \(bound) ns is too large to test anything")
  }
  // The order of messages alone, without clock measurements, gives the same result.
  let causality = skew.json["causality"]
  try #require(causality["journals"].array.compactMap(\.integer) == [1, 2, 3], "\(skew)")
  for pair in causality["pairs"].array {
    let (first, second) = (pair["first"].integer ?? 0, pair["second"].integer ?? 0)
    let ends = pair["raw_apart_ns"].array.compactMap(\.integer)
    try #require(ends.count == 2 && pair["impossible"].integer == 0, "\(pair)")
    let truth = (second == number ? nanoseconds : 0) - (first == number ? nanoseconds : 0)
    // All nodes use the clock of this host. Allow a tolerance of one millisecond.
    try #require(ends[0] - 1_000_000 <= truth && truth <= ends[1] + 1_000_000, "\(pair)")
    try #require(truth == 0 || ends[0] > 0 || ends[1] < 0, "the difference is not found: \(pair)")
  }
  let raw = try #require(skew.json["raw_against_log", "inverted_pairs"].integer)
  let corrected = try #require(skew.json["corrected_against_log", "inverted_pairs"].integer)
  try #require(raw > 0)
  try #require(corrected < raw)
  let byCorrected = try inversions(directories, order: "corrected", truth: ids)
  let byRaw = try inversions(directories, order: "raw", truth: ids)
  try #require(byCorrected < byRaw, "\(byCorrected) by corrected time, \(byRaw) by raw")
}

/// Number of pairs of payments that a timeline lists in the wrong order.
private func inversions(
  _ directories: [String], order: String, truth ids: [String]
) throws -> Int {
  let result = try run(
    "syncpay-audit", ["timeline", "--format", "json", "--order", order] + directories)
  try #require(result.status == 0, "\(result)")
  let positions = Dictionary(uniqueKeysWithValues: ids.enumerated().map { ($1, $0) })
  let shown = try result.lines.compactMap { line in
    try JSON(String(line))["transaction_id"].string.flatMap { positions[$0] }
  }
  try #require(shown.count == ids.count, "payments are missing in the timeline")
  var count = 0
  for (position, first) in shown.enumerated() {
    for second in shown[(position + 1)...] where second < first { count += 1 }
  }
  return count
}
