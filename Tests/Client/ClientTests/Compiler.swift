import Foundation
import Testing

let repository = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
  .appending(path: "../../../..").standardized

/// Runs a tool of the toolchain that finds the modules of this build. It must succeed.
func runCompiler(_ command: [String]) throws {
  let program = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
  let modules = URL(filePath: program).deletingLastPathComponent().appending(path: "Modules")
  // The client's dependencies have modules in C, whose maps are theirs or made by the build.
  let build = modules.deletingLastPathComponent().path
  let patterns = [
    "\(repository.path)/Sources/Base/C*", "\(repository.path)/Sources/Base/C*/include",
    "\(build)/C*.build",
    "\(build)/../../checkouts/*/Sources/*/include",
  ]
  let maps = patterns.flatMap { paths(matching: $0 + "/module.modulemap") }.flatMap {
    ["-Xcc", "-fmodule-map-file=\($0)"]
  }
  let compiler = Process()
  compiler.executableURL = URL(fileURLWithPath: "/usr/bin/env")
  compiler.arguments = command + ["-I", modules.path] + maps
  let output = Pipe()
  compiler.standardError = output
  try compiler.run()
  let errors = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
  compiler.waitUntilExit()
  try #require(compiler.terminationStatus == 0, "\(errors)")
}

private func paths(matching pattern: String) -> [String] {
  var found = glob_t()
  defer { globfree(&found) }
  guard glob(pattern, 0, nil, &found) == 0 else { return [] }
  return (0..<Int(found.gl_pathc)).compactMap { found.gl_pathv[$0].map { String(cString: $0) } }
}
