package import Bytes

/// Writes one segment into a new file, outside of a store: first its batches, later its footer.
package struct SegmentWriter<FS: LogFileSystem> {
  private var output: SegmentOutput<FS>

  /// Creates the file at `path` for the segment that begins with this batch. Does not write the
  /// batch.
  package init(
    _ fileSystem: FS, path: String, clusterID: ClusterID, startingWith first: BatchHeader
  ) throws(LogError) {
    let header = SegmentHeader(clusterID: clusterID, startingWith: first)
    output = SegmentOutput(
      file: try files { () throws(FileError) in try fileSystem.open(path, .create) },
      summary: SegmentSummary(header: header, lastTerm: .zero), buffer: header.encoded)
  }

  /// Adds the segment's next batch.
  package mutating func append(_ batch: Batch) throws(LogError) {
    do { try output.summary.check(batch.header) } catch { throw .brokenChain(at: batch.index) }
    output.summary.append(batch.header)
    try output.append(batch.bytes)
  }

  /// Makes the batches durable.
  package mutating func finish() throws(LogError) {
    try output.flush()
    let file = output.file
    try files { () throws(FileError) in try file.sync() }
  }

  /// Appends the footer to the file at `path`, whose batches have this summary, and makes it
  /// durable.
  package static func seal(
    _ fileSystem: FS, path: String, _ summary: SegmentSummary, _ evidence: SegmentEvidence,
    _ index: SegmentIndex
  ) throws(LogError) {
    try UnwrittenFooter(
      fileSystem: fileSystem, path: path, summary: summary, evidence: evidence, index: index
    ).write()
  }
}
