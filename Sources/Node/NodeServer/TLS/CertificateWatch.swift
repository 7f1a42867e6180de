import Certificates
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import Synchronization
import X509

/// Reads the certificate files of all listeners again every few seconds, and warns before a
/// certificate expires.
///
/// `@unchecked Sendable`: everything after `init` happens on `loop`.
final class CertificateWatch: @unchecked Sendable {
  /// A watched certificate.
  private struct Watched {
    let listener: TLSListener
    let identity: TLSIdentity
    /// The problem of the last check, and whether it was logged.
    var problem = (text: "", isLogged: false)
    /// The least number of days for which a warning was logged.
    var warnedDays = Int64.max
  }

  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private var all: [Watched]
  private let clock: CorrectedClock
  private let logger: Logger
  private let counters: NodeCounters
  /// Called on the event loop after each check.
  var checked: () -> Void = {}
  private var task: RepeatedTask?

  private static let pause = TimeAmount.seconds(5)
  private static let warningDays: [Int64] = [1, 7, 30]

  /// Creates a watch; nil without certificates. `pool`: threads that read the files.
  init?(
    peer: PeerTLS?, http: HTTPTLS?, loop: any EventLoop, pool: NIOThreadPool,
    clock: CorrectedClock, counters: NodeCounters, logger: Logger
  ) {
    all = [(TLSListener.peer, peer?.identity), (.http, http?.identity)].compactMap {
      listener, identity in identity.map { Watched(listener: listener, identity: $0) }
    }
    self.counters = counters
    self.loop = loop
    self.pool = pool
    self.clock = clock
    self.logger = logger
    if all.isEmpty { return nil }
  }

  /// Starts to check.
  func start() {
    loop.preconditionInEventLoop()
    task = loop.scheduleRepeatedAsyncTask(initialDelay: .zero, delay: Self.pause) { _ in
      self.pool.runIfActive(eventLoop: self.loop) {
        [identities = self.all.map(\.identity), now = self.clock.seconds] in
        identities.map { identity in
          Result { () throws(TLSFileProblem) in try identity.reload(at: now) }
        }
      }.map { results in
        for (position, result) in results.enumerated() { self.note(result, &self.all[position]) }
        self.checked()
      }
    }
  }

  /// Stops checking.
  func stop() {
    loop.preconditionInEventLoop()
    task?.cancel()
  }

  private func note(_ result: Result<Bool, TLSFileProblem>, _ watched: inout Watched) {
    let path = watched.identity.files.certificate
    switch result {
    case .success(true):
      (watched.warnedDays, watched.problem) = (.max, ("", false))
      logger.notice(
        "the node's certificate files were replaced", metadata: ["certificate": "\(path)"])
    case .success(false): watched.problem = ("", false)
    case .failure(let new):
      // Certificate and key cannot be replaced at the same instant: only a lasting problem counts.
      if new.description != watched.problem.text {
        watched.problem = (new.description, false)
      } else if !watched.problem.isLogged {
        watched.problem.isLogged = true
        logger.error(
          "the certificate files have changed and cannot be used; the previous ones stay in use",
          metadata: ["reason": "\(new)"])
      }
    }
    let end = watched.identity.current.end
    counters.certificateEnds.withLock { $0[watched.listener] = end }
    counters.hasUnusableCertificates.withLock { $0[watched.listener] = watched.problem.isLogged }
    let days = (end - clock.seconds) / 86_400
    if end < clock.seconds {
      if watched.warnedDays > 0 {
        logger.error(
          "this node's certificate, or the CA that issued it, has expired: renew it",
          metadata: ["certificate": "\(path)"])
      }
      watched.warnedDays = 0
    } else if let limit = Self.warningDays.first(where: { days < $0 }), limit < watched.warnedDays {
      watched.warnedDays = limit
      logger.warning(
        """
        this node's certificate, or the CA that issued it, expires soon: renew it (syncpay pki \
        renew), or replace the CA
        """,
        metadata: ["certificate": "\(path)", "days left": "\(days)"])
    }
  }
}
