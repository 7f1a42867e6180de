import Foundation
import PackagePlugin

/// Writes the commit that is checked out into a source file of `BuildInfo`.
///
/// `Package.swift` cannot do it: SwiftPM caches a manifest's result, so the commit would be stale.
@main
struct CommitPlugin: BuildToolPlugin {
  /// Arguments: the package's directory and the file to write. Without `.git`, git would report the
  /// commit of a repository that only contains the package.
  private static let script = """
    commit=$([ -e "$1/.git" ] && git -c safe.directory="$1" -C "$1" rev-parse HEAD 2>/dev/null)
    printf 'let checkedOutCommit = "%.8s"\\n' "${commit:-unknown}" >"$2"
    """

  func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
    let root = context.package.directoryURL
    let output = context.pluginWorkDirectoryURL.appending(path: "CheckedOutCommit.swift")
    // Every commit, pull and checkout changes at least one of these files.
    let inputs = ["HEAD", "logs/HEAD"].map { gitDirectory(of: root).appending(path: $0) }
      .filter { FileManager.default.fileExists(atPath: $0.path) }
    return [
      .buildCommand(
        displayName: "Reading the commit", executable: URL(filePath: "/bin/sh"),
        arguments: ["-c", Self.script, "sh", root.path, output.path], inputFiles: inputs,
        outputFiles: [output])
    ]
  }

  /// In a worktree or a submodule, `.git` is a file that names the directory.
  private func gitDirectory(of root: URL) -> URL {
    let entry = root.appending(path: ".git")
    let prefix = "gitdir: "
    guard let text = try? String(contentsOf: entry, encoding: .utf8), text.hasPrefix(prefix)
    else { return entry }
    let path = String(text.dropFirst(prefix.count).prefix { $0 != "\n" })
    return path.hasPrefix("/") ? URL(filePath: path) : root.appending(path: path)
  }
}
