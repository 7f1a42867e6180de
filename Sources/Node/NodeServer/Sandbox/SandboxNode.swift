import HybridTime
import Ledger
import LedgerRecords
import NIOCore
import NodeAPI
import NodeRuntime
import Replica

/// Prepares the ledger of a sandbox, and carries out the requests that only a sandbox accepts.
struct SandboxNode: SandboxResource {
  /// A hold's deadline includes the error bound of its timestamp, and so does the end of a day.
  private static let marginNanoseconds: Int64 = 2 * SandboxSettings.boundMilliseconds * 1_000_000

  private let settings: SandboxSettings
  private let clock: SandboxClock
  private let gateway: NodeGateway

  /// Waits until the new ledger has all features and its initial rules. Nil on a production node.
  init?(_ settings: SandboxSettings?, _ gateway: NodeGateway) async throws(StartProblem) {
    guard let settings, let clock = gateway.environment.clock.sandbox else { return nil }
    self.settings = settings
    self.clock = clock
    self.gateway = gateway
    let isReady: Bool = await Self.wait {
      let status: NodeStatus = await gateway.freshStatus()
      return status.unavailability == nil && status.members.allSatisfy { $0.clientAddress != nil }
    }
    guard isReady else { throw .sandboxNotReady(reasons: gateway.status().reasons) }
    for action in settings.identity?.access ?? [] {
      guard case .done = await gateway.administer(.changeAccess(action, requester: ""), by: "")
      else {
        throw .sandboxNotReady(reasons: ["its API keys could not be restored"])
      }
    }
    await gateway.core.publishState()
  }

  var offsetNanoseconds: Int64 { clock.offsetNanoseconds }

  var inheritedLedger: String? { settings.identity?.ledger }

  func advance(_ move: ClockMove) async throws(HTTPProblem) -> Int64 {
    while !clock.beginRequest() {
      guard (try? await Task.sleep(for: .milliseconds(1))) != nil else { throw .sandboxBehind }
    }
    defer { clock.endRequest() }
    let target: Int64 = try move.target(from: gateway.environment.corrected.nanoseconds)
    // A hold expires when it is due, and not at the end of the move, which may be in another month.
    while let deadline = try? await gateway.core.withLedger({ $0.nextDeadline }),
      deadline < target - Self.marginNanoseconds
    {
      try await jump(to: deadline + Self.marginNanoseconds)
    }
    try await jump(to: target)
    await gateway.core.publishState()
    return gateway.environment.corrected.nanoseconds
  }

  /// Moves the clock unless it is past this time, and waits until the due holds have expired.
  private func jump(to time: Int64) async throws(HTTPProblem) {
    let core: DriverLoop = gateway.core
    let certain: Int64 = time + Self.marginNanoseconds
    try? await core.loop.submit { core.move(clock, to: time) }.get()
    let isCaughtUp: Bool = await Self.wait {
      guard gateway.environment.corrected.nanoseconds > certain,
        await gateway.freshStatus().ledgerTime.wallNanoseconds >= time
      else { return false }
      return (try? await core.withLedger { ($0.nextDeadline ?? .max) > certain }) ?? false
    }
    guard isCaughtUp else { throw HTTPProblem.sandboxBehind }
  }

  func reset(time: Int64?, isStrict: Bool?, keeping identity: SandboxIdentity?)
    async throws(HTTPProblem)
  {
    do { try settings.supervisor.bequeath(identity) } catch {
      throw .identityNotSaved(reason: "\(error)")
    }
    await settings.supervisor.reset(time: time, isStrict: isStrict, keepsIdentity: identity != nil)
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
