import Foundation
import Testing

let repository = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
  .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

/// Runs a tool of the toolchain that finds the modules of this build. It must succeed.
func runCompiler(_ command: [String]) throws {
  let program = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
  let modules = URL(filePath: program).deletingLastPathComponent().appending(path: "Modules")
  let maps = ["CHost", "CLZ4", "CCacheLine", "CSHA256/include", "CSipHash/include"].flatMap {
    ["-Xcc", "-fmodule-map-file=\(repository.path)/Sources/\($0)/module.modulemap"]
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
