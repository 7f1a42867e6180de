import Dispatch
import NIOPosix
import Testing

@testable import NodeAPI
@testable import NodeServer

/// Readers cannot pile up work, or keep the ledger from payments.
@Suite struct ReadLimitTests {
  @Test func `only one long read runs between two works of the ledger stage`() {
    var reads = WaitingReads<String>()
    for name in ["page 1", "page 2"] { reads.add(name, isLong: true) }
    for name in ["id 1", "id 2"] { reads.add(name, isLong: false) }
    #expect(reads.take() == ["id 1", "id 2", "page 1"])
    reads.add("page 3", isLong: true)
    #expect(reads.take() == ["page 2"])
    #expect(reads.take() == ["page 3"])
    #expect(reads.isEmpty)
  }

  @Test func `pages above the limit are refused, and the balances of one account are not`()
    async throws
  {
    let node = ScriptedNode().resources
    func statuses() async throws -> [Int] {
      var statuses: [Int] = []
      for target in ["/transactions", "/get_ledger", "/get_ledger?account=alice"] {
        statuses.append(
          await node.answer(try EndpointTable.find(method: "GET", target: target)).status)
      }
      return statuses
    }
    let limits = ReadBudget.Lane.page.limits
    var unsent: UnsentBytes? = node.budget.hold(limits.byteCount, in: .page)
    let page = try EndpointTable.find(method: "GET", target: "/transactions")
    let waiting = (0..<limits.waitingCount).map { _ in Task { await node.answer(page).status } }
    while node.budget.waitingCount(in: .page) < waiting.count { await Task.yield() }
    #expect(try await statuses() == [503, 503, 200])
    waiting[7].cancel()
    #expect(await waiting[7].value == 503)
    #expect(unsent.take() != nil)
    for task in waiting where !task.isCancelled { #expect(await task.value == 200) }
    #expect(try await statuses() == [200, 200, 200])
  }

  @Test func `look-ups above the limit are refused while the disk is slow`() async throws {
    let pool = NIOThreadPool(numberOfThreads: 1)
    pool.start()
    let stages = NodeStages(
      loop: MultiThreadedEventLoopGroup.singleton.next(), batches: pool, ledger: pool,
      searches: pool, lists: pool, lookups: pool)
    let disk = DispatchSemaphore(value: 0)
    let limit = NodeStages.lookupCountMax
    let problems = await withTaskGroup(of: ReadProblem?.self) { group in
      for _ in 0..<limit + 3 {
        group.addTask {
          do { try await stages.lookup { disk.wait() } } catch { return error as? ReadProblem }
          return nil
        }
      }
      var problems: [ReadProblem?] = []
      for await problem in group {
        problems.append(problem)
        // No search has ended so far.
        if problems.count == 3 { for _ in 0..<limit { disk.signal() } }
      }
      return problems
    }
    let busy = [ReadProblem?](repeating: .busy(retryAfterSeconds: 1), count: 3)
    #expect(problems == busy + repeatElement(nil, count: limit))
    #expect(try await stages.lookup { 7 } == 7)
    try await pool.shutdownGracefully()
  }
}
