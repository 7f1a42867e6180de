import Foundation
import Testing

extension EndToEnd {
  /// Files that exist, and that the user may not read or write.
  @Suite(.enabled(if: geteuid() == 0, "only root can act as another user"))
  struct OtherUser {
    private static let tails = "format-1/tails.tar.gz"

    /// Gives the data to another user, runs `prepare` as root and then `script` as that user.
    private func bash(_ data: StoredData, prepare: String, _ script: String) throws -> CommandResult
    {
      let setup = """
        mkdir -p bin; cp -n \(Binaries.directory)/syncpay{,-audit} bin; chown -R 65534:65534 .
        \(prepare)
        PATH=$PWD/bin:$PATH exec setpriv --reuid 65534 --regid 65534 --clear-groups bash -c "$1"
        """
      return try run(
        "/usr/bin/env", ["-C", data.cluster.directory, "bash", "-ec", setup, "bash", script])
    }

    @Test(arguments: [
      "find NODE -type f -exec chown 0:0 {} +",
      "chown 0:0 NODE/log/* NODE/hardstate; rm -r NODE/journal",
      "chown 0:0 NODE/evidence", "chown 0:0 NODE/snapshots; chmod 755 NODE/snapshots",
    ])
    func `an upgrade that may not use a file says so, and changes nothing`(change: String)
      async throws
    {
      try await StoredData.use(Self.tails) { data in
        let node = data.directories[0]
        let prepare =
          "mkdir -p NODE/snapshots; chown 65534 NODE/snapshots; chmod -R o= NODE; " + change
        let result = try bash(
          data, prepare: prepare.replacing("NODE", with: node), "syncpay upgrade \(node)")
        #expect(result.status == 1 && result.errors.contains("permission denied"), "\(result)")
        let names = try FileManager.default.contentsOfDirectory(atPath: node)
        #expect(!names.contains { $0.hasPrefix("upgrade.") || $0 == "format-1" }, "\(names)")
      }
    }

    @Test func `converted files have the group that their directories hand down`() async throws {
      try await StoredData.use(Self.tails) { data in
        let node = data.directories[0]
        let result = try bash(
          data, prepare: "chgrp -R 4242 \(node)/{log,journal}; chmod g+s \(node)/{log,journal}",
          "syncpay upgrade \(node) >&2 && find \(node){,/format-1}/{log,journal} ! -group 4242")
        #expect(result.status == 0 && result.output.isEmpty, "\(result)")
      }
    }

    @Test func `an archive of format 1 is named as such`() async throws {
      try await StoredData.use(Self.tails) { data in
        let node = data.directories[0]
        let result = try bash(
          data, prepare: "cp -a \(node)/log old",
          "syncpay upgrade \(node) && syncpay-audit archive \(node) old")
        #expect(result.errors.contains("old has format 1"), "\(result)")
      }
    }

    @Test func `the cure for a backup that is read-only works`() async throws {
      try await StoredData.use(Self.tails) { data in
        let result = try bash(
          data, prepare: "mv \(data.backup) 'old backup'; chmod -R a-w 'old backup'",
          #"""
          cure() { "$@" 2>&1 | tr -s ' \n' ' ' | cut -d'`' -f2; }
          first=$(cure syncpay restore 'old backup' --data new --number 1 --trust-backup)
          eval "$(cure eval "$first")" && syncpay restore COPY --data new --number 1 --trust-backup
          """#)
        #expect(result.status == 0, "\(result)")
      }
    }

    @Test(arguments: [
      ("evidence", "ledger"), ("evidence", "verify"),
      ("format-1/evidence/newest.checkpoint", "verify"),
      ("evidence/policy", "timeline"), ("hardstate", "ledger"), ("journal", "ledger"),
      ("format-1", "verify"),
    ])
    func `the audit does not take an unreadable file for an absent one`(
      name: String, command: String
    ) async throws {
      try await StoredData.use(Self.tails) { data in
        try data.upgrade()
        let node = data.directories[0]
        let result = try bash(
          data, prepare: "chmod 0 \(node)/\(name)", "syncpay-audit \(command) \(node)")
        let said = (result.output + result.errors).split(whereSeparator: \.isWhitespace)
        #expect(result.status == 2 && said.contains("denied."), "\(result)")
      }
    }
  }
}
