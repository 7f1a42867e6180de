import Audit
import Bytes
import CommandKit
import HostFiles
import SegmentLog

/// Changes single bytes of a sealed segment and checks that the audit finds each change.
struct TamperBenchmark: Sendable {
  private let settings: EvidenceSettings

  init(_ settings: EvidenceSettings) { self.settings = settings }

  func run() throws -> BenchSection {
    let scratch = try ScratchDirectory(in: settings.directory)
    defer { scratch.remove() }
    let log = try SealedLog(settings, in: scratch.path + "/log")
    guard let path = log.segments.first, log.segments.count > 1 else {
      throw CommandFailure(
        .refused, "the log has no sealed segment: ask for more events, or shorter segments.")
    }
    let size = try PosixFileSystem().open(path, .read).size()
    var section = BenchSection(
      name: "tamper",
      settings: [
        .count("events", settings.events), .count("segment_bytes", Int(size)),
        .count("batches", log.frames.count - 2), .count("samples", settings.lookups),
      ])
    var random = SeededGenerator(seed: settings.seed)
    var (detected, located) = (0, 0)
    for sample in 1...settings.lookups {
      Terminal.progress("tamper: \(sample) of \(settings.lookups) …")
      let position = UInt64.random(in: 0..<size, using: &random)
      let mask = UInt8.random(in: 1...255, using: &random)
      let fault = try fault(log, path, position, mask)
      let frame = log.frames.last { $0.offset <= position }
      let isFound = fault?.path == path
      let isLocated = isFound && fault?.offset == frame?.offset && fault?.index == frame?.index
      detected += isFound ? 1 : 0
      located += isLocated ? 1 : 0
      if !isLocated {
        section.failures.append(
          "byte \(position) of \(path) was changed by XOR \(mask), and verify reported: "
            + "\(fault?.sentence ?? "no fault").")
      }
    }
    section.results = [
      [
        .count("changed", settings.lookups), .count("detected", detected),
        .count("located_to_their_batch", located),
      ]
    ]
    section.notes.append(
      "Each sample changes one random byte of a sealed segment to another value. 'syncpay-audit "
        + "verify' then reads the log and must name the file and the batch that contains the byte.")
    return section
  }

  /// Changes a byte, verifies the log, and restores the byte. Returns the reported fault, or nil.
  private func fault(
    _ log: SealedLog, _ path: String, _ position: UInt64, _ mask: UInt8
  ) throws -> LogFault? {
    let file = try PosixFileSystem().open(path, .update)
    let byte = try file.read(at: position, count: 1)
    let changed = byte.map { $0 ^ mask }
    try file.write(changed.span.bytes, at: position)
    let report = try VerifyReport(
      [log.directory], VerifyOptions(), in: PosixFileSystem(), meter: ProgressMeter())
    try file.write(byte.span.bytes, at: position)
    return report.nodes.first?.fault
  }
}
