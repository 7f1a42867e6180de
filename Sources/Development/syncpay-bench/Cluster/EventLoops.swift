import NIOCore
import NIOPosix

/// Runs `body` with new event loops and closes them afterwards, also after an error.
func withEventLoops<R>(
  _ count: Int = 1, _ body: (MultiThreadedEventLoopGroup) async throws -> R
) async throws -> R {
  let group = MultiThreadedEventLoopGroup(numberOfThreads: count)
  let result: Result<R, any Error>
  do { result = .success(try await body(group)) } catch { result = .failure(error) }
  try await group.shutdownGracefully()
  return try result.get()
}

/// Runs `body` on the thread of an event loop, so that its requests there wake no other thread.
func onThread<R>(of loop: any EventLoop, _ body: () async -> R) async -> R {
  await withTaskExecutorPreference(LoopExecutor(loop), operation: body)
}

private final class LoopExecutor: TaskExecutor {
  private let loop: any EventLoop

  init(_ loop: any EventLoop) { self.loop = loop }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
  }
}
