package import PlainText

/// Why output could not be written.
package enum OutputError: Error, Hashable, Sendable {
  /// The reader has closed the pipe. This is not a fault.
  case closed
  /// Writing failed with this system error number.
  case failed(errno: Int32)
}

/// Buffers a report's text and writes it in large pieces.
package final class BufferedOutput {
  /// Size at which the buffer is written, bytes.
  private static let pieceByteCount = 256 << 10
  /// The text that is not written yet. Append to it, then call ``spill()``.
  package var text: [UInt8] = []
  /// Columns of the terminal that receives the text; nil for any other output, which has no limit.
  package let width: Int?
  /// Whether CSV has texts as they are, also those that a spreadsheet takes for formulas.
  package var isTextRaw = false
  private let write: ([UInt8]) throws(OutputError) -> Void
  /// Output for the summary of JSON or CSV rows; nil if the summary follows the rows on this
  /// output.
  private let summary: BufferedOutput?
  private var isHeld: Bool = false

  /// Creates a writer. `write` must write all of the text that it receives.
  package init(
    width: Int? = nil, summary: BufferedOutput? = nil,
    _ write: @escaping ([UInt8]) throws(OutputError) -> Void
  ) {
    self.width = width
    self.summary = summary
    self.write = write
    text.reserveCapacity(Self.pieceByteCount + 4096)
  }

  /// Writes the buffer if it has reached its size limit.
  package func spill() throws(OutputError) {
    if text.count >= Self.pieceByteCount { try flush() }
  }

  /// Keeps all further text in memory, until ``release()``.
  package func hold() {
    isHeld = true
    summary?.hold()
  }

  /// Writes the text that was held.
  package func release() throws(OutputError) {
    isHeld = false
    try flush()
    try summary?.release()
  }

  /// Writes the whole buffer, unless it is held.
  package func flush() throws(OutputError) {
    guard !text.isEmpty, !isHeld else { return }
    try write(text)
    text.removeAll(keepingCapacity: true)
  }

  /// Ends a stream of rows: writes what is buffered, and returns the output for what follows.
  ///
  /// For a table that is this output: the rest belongs to the document. For JSON and CSV it is the
  /// output for the summary, so that this one has only rows.
  package func endRows(_ format: ReportFormat) throws(OutputError) -> BufferedOutput {
    try flush()
    return switch format {
    case .table, .html: self
    case .json, .csv: summary ?? self
    }
  }

  /// Appends text.
  package func write(_ text: String) throws(OutputError) {
    self.text.append(contentsOf: text.utf8)
    try spill()
  }

  /// Appends a line. On a terminal, what does not fit continues on further lines.
  package func line(_ line: String = "") throws(OutputError) {
    let line = line.withoutControls
    try write((width.map { line.folded(to: $0) } ?? line) + "\n")
  }

  /// Appends a row and its line break, like ``line(_:)``.
  package func row(_ line: TextLine) {
    guard let width else { return text.append(contentsOf: line.bytes) }
    text.append(
      contentsOf: String(decoding: line.bytes.dropLast(), as: UTF8.self)
        .folded(to: width).utf8)
    text.append(UInt8(ascii: "\n"))
  }

  /// Appends a JSON object as a line.
  package func line(_ members: JSONMembers) throws(OutputError) {
    text.append(contentsOf: members.bytes)
    text.append(UInt8(ascii: "\n"))
    try spill()
  }
}
