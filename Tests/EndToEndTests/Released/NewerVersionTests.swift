import Bytes
import Foundation
import Testing

extension EndToEnd {
  /// Data of a later version is called that, with exit status 9, and is not changed.
  @Suite struct NewerVersion {
    /// What a later version has written.
    enum Novelty: CaseIterable {
      case fileHeader, hardState, batchVersion, longerBatchHeader, batchFlag
      case kind, rule, featureLevel
    }

    @Test(arguments: Novelty.allCases)
    func `node and audit say that a newer version wrote the data`(novelty: Novelty) async throws {
      try await withCluster(nodes: 1, ["time.report_seconds": 3600]) { cluster in
        let node = cluster.nodes[0]
        #expect(try node.post(#"{"sender": "a", "receiver": "b", "amount": 1}"#).status == 200)
        node.signal(SIGTERM)
        #expect(try node.wait() == 0)
        let path =
          node.data + (novelty == .hardState ? "/hardstate" : "/log/\(try node.segments()[0])")
        let bytes = Self.changed(Array(try Data(contentsOf: URL(filePath: path))), novelty)
        try Data(bytes).write(to: URL(filePath: path))

        var results = [try run("syncpayd", ["--config", node.configuration])]
        for command in ["verify", "ledger", "replay", "timeline"] {
          results.append(try run("syncpay-audit", [command, node.data]))
        }
        if [.fileHeader, .hardState].contains(novelty) {
          results.append(try run("syncpay", ["upgrade", node.data]))
          results.append(
            try run(
              "syncpay",
              ["restore", node.data, "--data", node.data + "2", "--number=1", "--trust-backup"]))
        }
        if novelty == .kind {
          results.append(try run("syncpay-audit", ["find", node.data, "--account", "a"]))
        }
        for result in results {
          let text = (result.output + result.errors).split(whereSeparator: \.isWhitespace)
            .joined(separator: " ")
          #expect(result.status == 9 && text.contains("newer version"), "\(result)")
          #expect(!text.contains("corrupted"), "\(result)")
        }
        #expect(Array(try Data(contentsOf: URL(filePath: path))) == bytes)
      }
    }

    @Test func `a receipt of a later format is called that`() async throws {
      try await StoredData.use("format-1/single.tar.gz") { data in
        let path = data.path("receipt.txt")
        try String(contentsOfFile: path, encoding: .utf8).replacing("proof@v1", with: "proof@v2")
          .write(toFile: path, atomically: true, encoding: .utf8)
        try data.expect(9, "syncpay-audit", ["verify-receipt", path] + data.policy)
      }
    }

    private static func changed(_ file: [UInt8], _ novelty: Novelty) -> [UInt8] {
      var bytes = file
      // A stamp with all fields 0, in node 1.
      let stamp: [UInt8] = [0, 1] + repeatElement(0, count: 13)
      switch novelty {
      case .fileHeader:
        bytes[12] = 3
        return checked(Array(bytes[..<96])) + bytes[96...]
      case .hardState:
        for block in stride(from: 0, to: bytes.count, by: 4096) {
          bytes[block + 4] = 4
          bytes.replaceSubrange(block + 480..<block + 512, with: hash(bytes[block..<block + 480]))
        }
        return bytes
      case .batchVersion: return file + batch(after: file) { $0[12] = 3 }
      case .longerBatchHeader:
        return file
          + batch(after: file) {
            $0 += repeatElement(0, count: 16)
            $0[4] = 244
            $0[12] = 3
          }
      case .batchFlag: return file + batch(after: file) { $0[14] = 0x80 }
      case .kind: return file + batch(after: file, kind: 200, body: stamp)
      case .rule: return file + batch(after: file, kind: 6, body: stamp + [200, 0, 2])
      case .featureLevel: return file + batch(after: file, kind: 6, body: stamp + [11, 0, 120])
      }
    }

    /// The batch with one record that follows an unsealed segment (`Formats.md`, "SPBH").
    private static func batch(
      after file: [UInt8], kind: UInt8 = 3, body: [UInt8] = [],
      _ edit: (inout [UInt8]) -> Void = { _ in }
    ) -> [UInt8] {
      func number(_ offset: Int, _ count: Int) -> Int {
        file[offset..<offset + count].reversed().reduce(0) { $0 << 8 | Int($1) }
      }
      var last = 96
      while last + 236 + number(last + 224, 4) < file.count { last += 236 + number(last + 224, 4) }
      let record = [UInt8(body.count), 0, 0, kind] + body
      // An LZ4 frame with one block that is not compressed.
      let frame: [UInt8] =
        [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, UInt8(record.count), 0, 0, 0x80] + record
        + [0, 0, 0, 0]
      var header = ByteWriter()
      header.append(contentsOf: file[last..<last + 236])
      header.patch(UInt16(0), at: 14)
      header.patch(UInt64(number(last + 16, 7) + 1), at: 16)
      header.patch(UInt64(number(last + 32, 7) + number(last + 40, 4)), at: 32)
      for (value, offset) in [(1, 40), (record.count, 44), (frame.count, 224)] {
        header.patch(UInt32(value), at: offset)
      }
      var bytes = header.bytes
      bytes.replaceSubrange(160..<192, with: file[last + 192..<last + 224])
      bytes.replaceSubrange(192..<224, with: hash(bytes[8..<192] + hash([0] + record[...])))
      edit(&bytes)
      return checked(bytes) + frame
    }

    /// A header whose last 8 bytes are its check.
    private static func checked(_ header: [UInt8]) -> [UInt8] {
      header.dropLast(8) + hash(header[8..<header.count - 8]).prefix(8)
    }

    private static func hash(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
      let bytes = Array(bytes)
      return Digest256Hasher.digest(bytes.span.bytes).bytes
    }
  }
}
