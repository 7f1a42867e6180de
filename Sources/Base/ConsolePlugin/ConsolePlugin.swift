import Foundation
import PackagePlugin

/// Writes the files of the console into a source file of `Console`, as raw string literals.
///
/// SwiftPM's own embedding makes an array literal of each file, which compiles for minutes.
@main
struct ConsolePlugin: BuildToolPlugin {
  /// Arguments: the file to write, and those to embed.
  private static let script = ###"""
    output=$1
    shift
    {
      echo 'let embeddedFiles: [String: String] = ['
      for file; do
        printf '"%s": ##"""\n' "${file##*/}"
        cat "$file"
        printf '\n"""##,\n'
      done
      echo ']'
    } >"$output"
    """###

  func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
    let folder = target.directoryURL.appending(path: "Web")
    let inputs = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
      .map { folder.appending(path: $0) }
      .filter { ["html", "css", "js", "svg"].contains($0.pathExtension) }
    let output = context.pluginWorkDirectoryURL.appending(path: "EmbeddedFiles.swift")
    return [
      .buildCommand(
        displayName: "Embedding the console", executable: URL(filePath: "/bin/sh"),
        arguments: ["-ec", Self.script, "sh", output.path] + inputs.map(\.path),
        inputFiles: inputs, outputFiles: [output])
    ]
  }
}
