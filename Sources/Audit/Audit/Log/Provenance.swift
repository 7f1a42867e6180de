package import Bytes
import HybridTime
package import PlainText
package import Reports
package import SegmentLog

/// The program version and the inputs of a report, so that it can be archived and reproduced.
package struct Provenance: Hashable, Sendable {
  /// Name of the program that creates these reports.
  package static let toolName = "syncpay-audit"
  /// Version of the program.
  package static let toolVersion = Release.version
  /// Version of the report format, which is defined by `data/schemas`.
  package static let reportFormat = 1
  /// Name and versions in one line, as every report ends.
  package static var versionLine: String {
    "\(toolName) \(toolVersion), report format \(reportFormat)"
  }

  /// One directory or file that was read.
  package struct Input: Hashable, Sendable {
    /// Path of the directory or file, as given.
    package let directory: String
    /// The cluster according to the header of the log's first segment; nil if no header is intact.
    package let clusterID: ClusterID?
    /// First and last batch of the log's intact part; nil if it is empty or was not determined.
    package let indexes: ClosedRange<LogIndex>?
    /// Hash of the last of these batches. It certifies all batches before it. Nil as above.
    package let chainHash: Digest256?
    /// The first damaged batch, if the log is damaged. It is intact up to the batch before it.
    package var damagedFrom: LogIndex?
    /// SHA-256 of a file; nil for a directory.
    package var fileHash: Digest256?

  }

  /// All inputs, in the order given.
  package var inputs: [Input]
  /// The last batch that the report includes; nil if the report has no such end.
  package var lastIndex: LogIndex?
  /// Hash of that batch.
  package var chainHash: Digest256?
  /// Digest of the ledger after that batch; nil if the report rebuilt no ledger.
  package var ledgerDigest: Digest256?
  /// What the report has not read or not replayed; nil if it has taken no shortcut.
  package var shortcuts: Shortcuts?
  /// When the report was created, nanoseconds since 1970; nil unless the caller sets it. Reports
  /// never read a clock.
  package var madeAtNanoseconds: Int64?

  /// Whether an input comes from a sandbox.
  package var isSandbox: Bool

  /// The sentence with which reports point out a sandbox.
  package static let sandboxNote: String =
    "This ledger is a sandbox for tests, and its clock can be moved."

  /// Creates a provenance that contains only the inputs.
  package init(inputs: [Input]) {
    self.inputs = inputs
    isSandbox = inputs.contains { $0.clusterID?.isSandbox == true }
  }

  /// Describes the files that a proof was checked with.
  package init(files paths: [String], in files: some LogFileSystem) throws(AuditError) {
    var inputs: [Input] = []
    for path in paths {
      var input = Input(directory: path, clusterID: nil, indexes: nil, chainHash: nil)
      // An evidence directory may be given instead of a file.
      if (try? files.list(path)) == nil {
        input.fileHash = try filing { () throws(FileError) in try files.digest(path) }
      }
      inputs.append(input)
    }
    self.init(inputs: inputs)
  }

  /// Reads the headers of the logs in `directories`, for a report that has not read them itself.
  package init(
    reading directories: [String], in files: some LogFileSystem
  ) throws(AuditError) {
    var inputs: [Input] = []
    for directory in directories {
      inputs.append(try LogSurvey(try LogSource(directory, in: files), in: files).input)
    }
    self.init(inputs: inputs)
  }
}

extension LogSurvey {
  /// The log as an input of a report.
  var input: Provenance.Input {
    var input = Provenance.Input(
      directory: source.label, clusterID: segments.first?.header.clusterID,
      indexes: isEmpty ? nil : firstIndex...lastIndex, chainHash: places.last?.hash)
    input.damagedFrom = isTornTail ? nil : fault?.index
    return input
  }
}

extension AgreedLog {
  /// Whether this is the log of a sandbox.
  package var isSandbox: Bool { surveys.contains { $0.cluster?.isSandbox == true } }

  /// The provenance of a report about this log up to `last`.
  package func provenance(
    through last: LogIndex, ledgerDigest: Digest256? = nil
  ) -> Provenance {
    let damaged = damagedLogs
    var provenance = Provenance(
      inputs: surveys.map { survey in
        var input = survey.input
        input.damagedFrom = damaged.first { $0.label == survey.source.label }?.index
        return input
      })
    provenance.lastIndex = last
    provenance.chainHash = base.place(last)?.hash
    provenance.ledgerDigest = ledgerDigest
    provenance.shortcuts = shortcuts
    return provenance
  }
}

// MARK: - Text

extension Provenance {
  /// The text at the end of a table and in the footer of an HTML page.
  package var lines: [String] {
    var lines = [Self.versionLine]
    if let madeAtNanoseconds {
      lines[0] += ", made at \(TimeText.text(nanoseconds: madeAtNanoseconds, decimals: 0))"
    }
    if isSandbox { lines.append(Self.sandboxNote) }
    lines += inputs.map { input in
      let details = [
        input.clusterID.map { "cluster \($0)" },
        input.indexes.map { "index \($0.lowerBound.rawValue) to \($0.upperBound.rawValue)" },
        input.chainHash.map { "chain hash \($0.hexadecimal)" },
        input.damagedFrom.map {
          "corrupted at index \($0.rawValue)"
            + ($0 > LogIndex(1) ? ", intact up to index \($0.previous.rawValue)" : "")
        },
        input.fileHash.map { "SHA-256 \($0.hexadecimal)" },
      ].compactMap(\.self).joined(separator: ", ")
      return "Input \(input.directory)" + (details.isEmpty ? "" : ": \(details)")
    }
    let end = [
      lastIndex.map { "Read up to index \($0.rawValue)" },
      chainHash.map { "chain hash \($0.hexadecimal)" },
      ledgerDigest.map { "ledger digest \($0.hexadecimal)" },
    ].compactMap(\.self).joined(separator: ", ")
    return (end.isEmpty ? lines : lines + [end]) + (shortcuts?.lines ?? [])
  }

  /// ``lines`` as the last section of a report.
  package var section: ReportSection { ReportSection(role: .footer, sentences: lines) }

  /// Writes the last block of a table, or the last JSON line: an object with the given members and
  /// the member `provenance`.
  package func write(
    _ format: ReportFormat, after members: JSONMembers = [:], to writer: BufferedOutput
  ) throws(OutputError) {
    switch format {
    case .json: try writer.line(members + ["provenance": self])
    case .table, .csv, .html:
      try writer.line()
      try TextRenderer(writer).write(section)
    }
  }
}

extension Provenance: JSONObject {
  package var json: JSONMembers {
    let tool: JSONMembers = [
      "tool": Self.toolName, "version": Self.toolVersion, "report_format": Self.reportFormat,
    ]
    let time: JSONMembers = madeAtNanoseconds.map { ["made_at": TimeText.exact($0)] } ?? [:]
    let kind: JSONMembers = isSandbox ? ["sandbox": true] : [:]
    return tool + time + kind
      + [
        "inputs": inputs, "last_index": lastIndex, "chain_hash": chainHash,
        "ledger_digest": ledgerDigest,
      ] + (shortcuts?.json ?? [:])
  }
}

extension Provenance.Input: JSONObject {
  package var json: JSONMembers {
    [
      "directory": directory, "cluster_id": clusterID?.description,
      "first_index": indexes?.lowerBound, "last_index": indexes?.upperBound,
      "chain_hash": chainHash, "damaged_from": damagedFrom, "sha256": fileHash,
    ]
  }
}
