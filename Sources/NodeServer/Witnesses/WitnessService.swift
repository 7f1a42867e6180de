import AsyncHTTPClient
import Evidence
import Logging
import NIOCore
import NIOPosix
import SegmentLog
import ServiceLifecycle
import Synchronization

/// Submits the node's checkpoints to outside witnesses. Payments never wait for it.
///
/// It works in rounds, so that all witnesses cosign the same checkpoint. A round waits only for
/// those that cosigned the one before.
final class WitnessService: Sendable {
  private static let step = Duration.milliseconds(50)
  /// A checkpoint is submitted again after this time, so that a quiet log notices a failure too.
  private static let repeatAfter = Duration.seconds(60)
  /// Longest time for which a round waits.
  private static let roundLimit = Duration.seconds(3)

  private struct Round {
    let note: SignedNote
    let checkpoint: LogCheckpoint
    let start = ContinuousClock.now
    /// The places of the witnesses that are done with it.
    var done: Set<Int> = []
  }

  private let evidence: ReceiptService
  private let logger: Logger
  private let round = Mutex<Round?>(nil)

  init(_ evidence: ReceiptService, logger: Logger) {
    (self.evidence, self.logger) = (evidence, logger)
  }

  /// Runs until graceful shutdown.
  func run(on group: any EventLoopGroup) async {
    var configuration = HTTPClient.Configuration(redirectConfiguration: .disallow)
    configuration.connectionPool.retryConnectionEstablishment = false
    let http = HTTPClient(eventLoopGroup: group, configuration: configuration)
    await cancelWhenGracefulShutdown {
      await withTaskGroup { tasks in
        tasks.addTask { await self.beginRounds() }
        for (place, standing) in self.evidence.witnesses.standings.enumerated() {
          tasks.addTask { await self.serve(WitnessExchange(standing.address), place, http) }
        }
      }
    }
    try? await http.shutdown()
  }

  private func beginRounds() async {
    var next = ContinuousClock.now
    while (try? await Task.sleep(for: Self.step)) != nil {
      guard next <= .now, let (checkpoint, note) = evidence.newest else { continue }
      let start = ContinuousClock.now
      if let last = round.withLock({ $0 }), last.start + Self.repeatAfter > start,
        last.checkpoint.lastSequence == checkpoint.lastSequence
      {
        continue
      }
      round.withLock { $0 = Round(note: note, checkpoint: checkpoint) }
      while isWaiting, start + Self.roundLimit > .now, !Task.isCancelled {
        try? await Task.sleep(for: Self.step / 5)
      }
      // All nodes submit, and each request changes what the others must send. So a slow witness is
      // left to the others for most of the time.
      next = .now + start.duration(to: .now) * Double.random(in: 1...5)
    }
  }

  private var isWaiting: Bool {
    let done = round.withLock { $0?.done ?? [] }
    return evidence.witnesses.standings.enumerated().contains {
      $1.isExpected && !done.contains($0)
    }
  }

  /// Submits the checkpoint of each round to one witness, with longer pauses while that fails.
  private func serve(_ given: WitnessExchange, _ place: Int, _ http: HTTPClient) async {
    var (exchange, pause, failureCount) = (given, Self.step / 5, 0)
    while (try? await Task.sleep(for: pause)) != nil {
      pause = Self.step
      guard let current = round.withLock({ $0 }), !current.done.contains(place) || failureCount > 0
      else { continue }
      do throws(WitnessExchange.Failure) {
        let note = try await exchange.submit(
          current.note, current.checkpoint, of: evidence, over: http)
        evidence.keep(note, cosignedBy: exchange.address.key)
        failureCount = 0
        report(.cosigned, "", exchange.address, place)
      } catch {
        if Task.isCancelled { return }
        failureCount += 1
        pause = max(min(Self.step * (1 << min(failureCount, 10)), .seconds(10)), error.retryAfter)
        // Mostly another node has just sent a newer checkpoint, which this one will have soon.
        if error.result != .ahead || failureCount > 3 {
          report(error.result, error.reason, exchange.address, place)
        }
      }
      round.withLock { if $0?.start == current.start { $0?.done.insert(place) } }
    }
  }

  /// Counts a result, and logs it if it differs from the one before.
  private func report(
    _ result: WitnessResult, _ reason: String, _ witness: WitnessAddress, _ place: Int
  ) {
    guard evidence.witnesses.note(result, of: place) != result else { return }
    guard result != .cosigned else {
      return logger.notice("a witness cosigns", metadata: ["witness": "\(witness.key.name)"])
    }
    logger.log(
      level: result == .inconsistent ? .critical : .warning, "a witness does not cosign",
      metadata: ["witness": "\(witness.key.name)", "result": "\(result)", "reason": "\(reason)"])
  }
}
