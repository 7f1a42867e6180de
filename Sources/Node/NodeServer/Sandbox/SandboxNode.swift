import HybridTime
import Ledger
import LedgerRecords
import NIOCore
import NodeAPI
import NodeRuntime
import Replica

/// Prepares the ledger of a sandbox, and carries out the requests that only a sandbox accepts.
struct SandboxNode: SandboxResource {
  private let settings: SandboxSettings
  private let clock: SandboxClock
  private let gateway: NodeGateway

  /// Waits until the new ledger has all features and its initial rules. Nil on a production node.
  init?(_ settings: SandboxSettings?, _ gateway: NodeGateway) async throws(StartProblem) {
    guard let settings, let clock = gateway.environment.clock.sandbox else { return nil }
    (self.settings, self.clock, self.gateway) = (settings, clock, gateway)
    let isReady: Bool = await Self.wait {
      let status: NodeStatus = await gateway.freshStatus()
      guard status.unavailability == nil, status.policy[.featureLevel] == FeatureLevel.current,
        status.members.allSatisfy({ $0.clientAddress != nil })
      else { return false }
      for key in PolicyKey.strict where settings.isStrict {
        guard case .done = await gateway.administer(.setPolicy(key, to: 0)) else { return false }
      }
      return true
    }
    guard isReady else { throw .sandboxNotReady(reasons: gateway.status().reasons) }
    await gateway.core.publishState()
  }

  var offsetNanoseconds: Int64 { clock.offsetNanoseconds }

  func advance(_ move: ClockMove) async throws(HTTPProblem) -> Int64 {
    let (core, corrected) = (gateway.core, gateway.environment.corrected)
    let target: Int64
    do { target = try await core.loop.submit { try core.move(clock, move) }.get() } catch {
      throw error as? HTTPProblem ?? HTTPProblem.sandboxBehind
    }
    // A hold's deadline includes the error bound of its timestamp, and so does the end of a day.
    let certain: Int64 = target + 2 * SandboxSettings.boundMilliseconds * 1_000_000
    let isCaughtUp: Bool = await Self.wait {
      guard corrected.nanoseconds > certain,
        await gateway.freshStatus().ledgerTime.wallNanoseconds >= target
      else { return false }
      return (try? await core.withLedger { ($0.nextDeadline ?? .max) > certain }) ?? false
    }
    guard isCaughtUp else { throw HTTPProblem.sandboxBehind }
    await core.publishState()
    return corrected.nanoseconds
  }

  func reset(time: Int64?, isStrict: Bool?) async {
    await settings.supervisor.reset(time: time, isStrict: isStrict)
  }

  /// Polls a condition for up to 30 seconds, and returns whether it came true.
  private static func wait(until condition: () async -> Bool) async -> Bool {
    let deadline: ContinuousClock.Instant = .now + .seconds(30)
    while await !condition() {
      guard .now < deadline, (try? await Task.sleep(for: .milliseconds(1))) != nil else {
        return false
      }
    }
    return true
  }
}
