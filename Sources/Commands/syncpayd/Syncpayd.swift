import ArgumentParser
import TerminalKit
import NodeCommand

/// Runs one node of a syncpay cluster.
@main
struct Syncpayd: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpayd",
    abstract: "Run one node of a syncpay cluster.",
    discussion: Help.text(
      example: "syncpayd --config /etc/syncpay/syncpayd.json",
      """
      Settings come from flags, then from environment variables, then from the file, then from the \
      defaults. `syncpayd --settings` lists them all. SIGTERM and SIGINT end the node gracefully: \
      it completes or refuses the requests in flight, hands leadership over, makes everything \
      durable and exits with status 0.

      Exit status: 0 stopped as requested; 1 cannot start; 9 a newer version wrote the data \
      directory; 70 halted after a failure (the disk failed, or two nodes hold different \
      histories): find the cause, and remove the file 'halted' from the data directory; 71 too \
      little memory; 74 stopped without waiting for a disk that hangs.
      """,
      page: "Configuration"),
    version: CommandLineTool.version(of: "syncpayd"))

  @OptionGroup var node: NodeArguments

  func run() async throws { try await node.run() }
}

extension Syncpayd {
  static func main() async { await CommandLineTool.main(Self.self) }
}
