import Foundation
import Testing

/// A case of `data/tests/files/expected.json`, whose key `about` describes the members.
private struct FileCase {
  static let directory = SecondReader.repository + "/data/tests/files"
  private static let all =
    (try? JSON(String(contentsOfFile: directory + "/expected.json", encoding: .utf8)))?["cases"]
    ?? .null

  static func names(_ kinds: String...) -> [String] {
    all.members.filter { kinds.contains($0.value["kind"].string ?? "pay") }.map(\.key)
  }

  let name: String
  let json: JSON

  init(_ name: String) {
    self.name = name
    json = Self.all[name]
  }

  var files: [String] { json.keys.contains("files") ? json["files"].texts : [name] }

  /// Arguments, with the files of the case in a directory.
  func arguments(_ words: [String], in directory: String = directory) -> [String] {
    words.map { files.contains($0) || $0 == "saved.csv" ? "\(directory)/\($0)" : $0 }
  }

  /// Expects that the case may be refused, and that the message names the cause.
  func expectRefusal(_ said: String) {
    let groups = json["refusal_names"].array + json["or_refusal_names"].array
    let message = files.reduce(said) { $0.replacing($1, with: "") }.lowercased()
    #expect(!groups.isEmpty, "refused: \(said)")
    for group in groups {
      #expect(group.texts.contains { message.contains($0.lowercased()) }, "\(said)")
    }
  }
}

extension JSON {
  fileprivate var texts: [String] { array.compactMap(\.string) }

  /// The fields of a payment as bytes, because equal strings may be different names.
  fileprivate var payment: [[UInt8]] {
    let amount = Decimal(string: self["amount"].digits ?? self["amount"].string ?? "")
    let texts = ["sender", "receiver", "currency", "reference"].map { self[$0].string ?? "" }
    return (texts + [amount?.description ?? ""]).map { Array($0.utf8) }
  }
}

extension TestNode {
  fileprivate func payments() throws -> [[[UInt8]]] {
    try get("/transactions?consistency=linearizable").json["transactions"].array.map(\.payment)
  }
}

extension EndToEnd {
  /// Files, typed values and evidence as people and their programs save them.
  @Suite struct FileCases {
    @Test func `there are cases of every kind`() {
      #expect(
        ["pay", "export", "query", "config", "audit"].allSatisfy { !FileCase.names($0).isEmpty })
    }

    @Test(arguments: FileCase.names("pay"))
    func `an input gives its payments, or is refused with the cause`(name: String) async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = try cluster.waitForLeader()
        let one = FileCase(name)
        let work = node.data + ".files"
        try FileManager.default.createDirectory(atPath: work, withIntermediateDirectories: true)
        for file in one.files {
          try FileManager.default.copyItem(
            atPath: "\(FileCase.directory)/\(file)", toPath: "\(work)/\(file)")
        }
        let steps = one.json["steps"].array
        var isDone = false
        var said = ""
        for step in steps.isEmpty ? [.array(["pay", "--file", name].map(JSON.string))] : steps {
          if let path = step["post"].string {
            let body = try Data(contentsOf: URL(filePath: "\(work)/\(name)"))
            let reply = try HTTPConnection(node.endpoint, timeoutMilliseconds: 8000)
              .request("POST", path, body: Array(body))
            isDone = reply.status == 200
            said = reply.body
          } else if let saved = step["resave_ids_as"].string {
            let names = try FileManager.default.contentsOfDirectory(atPath: work)
            let copy = try #require(names.first { $0.contains("with-ids") })
            let text = try String(contentsOfFile: "\(work)/\(copy)", encoding: .utf8)
            try Data(text.replacing(/\ndec-(\d)/) { "\n12/0\($0.1)/26" }.utf8)
              .write(to: URL(filePath: "\(work)/\(saved)"))
          } else {
            let result = try run("syncpay", one.arguments(step.texts, in: work) + node.option)
            isDone = result.status == 0
            said = result.output + result.errors
          }
        }
        let made = try node.payments()
        let right = one.json["payments"].array.map(\.payment)
        #expect(!said.contains("\u{1b}"))
        guard !isDone else {
          #expect(one.json["ambiguous"].bool != true && made == right, "\(said)")
          return
        }
        one.expectRefusal(said)
        let allowed = right + one.json["may_pay"].array.map(\.payment)
        #expect(made.allSatisfy(allowed.contains) && Set(made).count == made.count)
      }
    }

    @Test(arguments: FileCase.names("export"))
    func `no cell is a formula, and an export pays back exactly`(name: String) async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = try cluster.waitForLeader()
        let one = FileCase(name)
        let right = one.json["payments"].array.map(\.payment)
        _ = try run("syncpay", one.arguments(["pay", "--file", one.files[0]]) + node.option)
        #expect(try node.payments() == right)
        let words = one.json["output"].texts
        let isExport = words[0] == "export"
        let command = isExport ? "syncpay" : "syncpay-audit"
        let arguments = words + (isExport ? node.option : [node.data])
        let output = try eventually("all payments are listed") {
          let result = try run(command, arguments)
          return result.output.utf8.count { $0 == 0x0a } > right.count ? result.output : nil
        }
        #expect(!output.contains(/,"?[=+@]|,"?-2/), "\(output)")
        let raw = try run(command, arguments + ["--raw-text"]).output
        #expect(raw.contains(",=1+2,") == name.hasPrefix("formulas"), "\(raw)")
        guard isExport else { return }
        let file = node.data + ".csv"
        try Data(output.utf8).write(to: URL(filePath: file))
        let again = try run("syncpay", ["pay", "--file", file] + node.option)
        #expect(again.hasPaid(0, before: right.count), "\(again)")
      }
    }

    @Test func `typed times and names find their payments, or are refused`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = try cluster.waitForLeader()
        try node.syncpay("pay", "--file", FileCase.directory + "/clean.csv")
        for one in FileCase.names("query").map(FileCase.init) {
          let result = try run("syncpay", one.json["command"].texts + node.option)
          if result.status == 0 {
            #expect(result.lines.count - 1 == one.json["rows"].integer, "\(one.name): \(result)")
          } else {
            one.expectRefusal(result.errors)
          }
        }
      }
    }

    @Test(arguments: FileCase.names("config"))
    func `a settings file is read, or its fault is named`(name: String) throws {
      let one = FileCase(name)
      let result = try run("syncpayd", one.arguments(["--config", name, "--check"]))
      guard result.status == 0 else { return one.expectRefusal(result.errors) }
      #expect(one.json["ambiguous"].bool != true)
    }

    @Test(arguments: FileCase.names("audit"))
    func `evidence that went through mail or Windows is proven`(name: String) throws {
      let one = FileCase(name)
      let words = one.arguments(one.json["command"].texts)
      let result = try run("syncpay-audit", words)
      #expect(result.status == 0 && result.output.contains("Proven"), "\(result)")
      let second = words.filter { $0 != "--policy" }.map { $0 == "verify-receipt" ? "receipt" : $0 }
      if let result = try SecondVerifier.run(second) { #expect(result.status == 0, "\(result)") }
    }
  }
}
