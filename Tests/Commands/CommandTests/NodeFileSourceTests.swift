import TerminalKit
import ArgumentParser
import ClusterKit
import CommandKit
import FoundationEssentials
import Testing

@testable import syncpay

@Suite struct `The source of node files` {
  private let shipped = repository + "/configs"

  private func files(
    _ flags: [String], in directory: String, usual: String
  ) throws -> [NodeFile] {
    try NodeFileSource.parse(flags).lasting(in: directory, usual: usual)
  }

  @Test func `the built-in files of three nodes are the shipped ones`() throws {
    #expect(
      try NodeFile.builtIn(3, in: "run").map(\.document)
        == NodeFile.all(in: shipped).map(\.document))
  }

  @Test func `the usual directory is used if it has the wanted number of nodes`() throws {
    try withDirectory { run in
      for flags in [[], ["--nodes", "3"]] {
        #expect(try files(flags, in: run, usual: shipped) == NodeFile.all(in: shipped))
      }
      let five = try files(["--nodes", "5"], in: run, usual: shipped)
      #expect(try five == NodeFile.builtIn(5, in: run))
      for other in [run + "/absent", run, shipped + "/node1.json"] {
        #expect(try files([], in: run, usual: other) == NodeFile.builtIn(3, in: run))
      }
      #expect(try FileManager.default.contentsOfDirectory(atPath: run).isEmpty)
    }
  }

  @Test func `a cluster keeps its number of nodes`() throws {
    try withDirectory { run in
      let five = try NodeFile.builtIn(5, in: run)
      for file in five { try file.save() }
      #expect(try files([], in: run, usual: shipped) == five)
      #expect(throws: CommandFailure.self) { try files(["--nodes", "3"], in: run, usual: shipped) }
    }
  }

  @Test func `built-in files do not take the data of a cluster of another size`() throws {
    try withDirectory { run in
      for file in try NodeFile.builtIn(3, in: run) { try Files.makeDirectory(file.dataDirectory) }
      #expect(throws: CommandFailure.self) { try files(["--nodes", "1"], in: run, usual: shipped) }
      #expect(try files([], in: run, usual: run + "/absent").count == 3)
    }
  }

  @Test func `a directory that was named must have node files`() throws {
    #expect(throws: CommandFailure.self) {
      try files(["--configs", "/nonexistent"], in: "run", usual: shipped)
    }
  }

  @Test(arguments: [
    ["--nodes", "2"], ["--nodes", "0"], ["--nodes", "3", "--configs", "configs"],
  ])
  func `other numbers, and a number beside files, are refused`(flags: [String]) {
    #expect(throws: (any Error).self) { try NodeFileSource.parse(flags) }
  }
}
