import Bytes

/// The types of columns that can be written.
package enum ArrowType: Sendable {
  /// A signed 64-bit integer.
  case integer
  /// A UTF-8 string.
  case text
  /// Any bytes.
  case bytes
  /// A decimal of 38 digits, 4 of them after the point.
  case decimal
  /// A decimal of 38 digits, none of them after the point.
  case wholeDecimal
  /// Microseconds since 1970, UTC.
  case time
  /// Days since 1970.
  case day
  case boolean

  /// The number and the table of the type in `Schema.fbs`.
  fileprivate var description: (number: Int, fields: [FlatValue?]) {
    switch self {
    case .integer: (2, [.integer(64), .integer(1)])
    case .bytes: (4, [])
    case .text: (5, [])
    case .decimal: (7, [.integer(38), .integer(4), .integer(128)])
    case .wholeDecimal: (7, [.integer(38), .integer(0), .integer(128)])
    case .time: (10, [.integer(2), .string("UTC")])
    case .day: (8, [.integer(0)])
    case .boolean: (6, [])
    }
  }
}

/// Rows that wait to be written as a record batch. Cells are added from left to right, each with
/// the function for its column's type.
package final class ArrowTable {
  private struct Column {
    let type: ArrowType
    var values = ByteWriter()
    /// For text and binary columns, the end offset of each value.
    var ends = ByteWriter()
    /// The rows without a value.
    var nulls: [Int] = []
  }

  /// The table's name, which the schema's metadata stores under `table`.
  package let name: String
  private let names: [String]
  /// The columns. An array would check for unique ownership at every change.
  private let columns: UnsafeMutableBufferPointer<Column>
  private var next = 0
  /// The number of complete rows.
  package private(set) var rowCount = 0

  /// Creates a table without rows.
  package init(_ name: String, _ fields: [(name: String, type: ArrowType)]) {
    self.name = name
    names = fields.map(\.name)
    columns = .allocate(capacity: fields.count)
    _ = columns.initialize(fromContentsOf: fields.map { Column(type: $0.type) })
  }

  deinit {
    columns.deinitialize()
    columns.deallocate()
  }

  @inline(__always)
  private func add(isNull: Bool, _ body: (inout Column) -> Void) {
    if isNull { columns[next].nulls.append(rowCount) }
    body(&columns[next])
    (next, rowCount) = next + 1 == columns.count ? (0, rowCount + 1) : (next + 1, rowCount)
  }

  /// Adds an integer or a time.
  package func integer(_ value: Int64?) {
    add(isNull: value == nil) { $0.values.integer(value ?? 0) }
  }

  /// Adds a day.
  package func day(_ value: Int?) {
    add(isNull: value == nil) { $0.values.integer(Int32(value ?? 0)) }
  }

  /// Adds a boolean, as one bit.
  package func boolean(_ value: Bool) {
    let bit = UInt8(rowCount % 8)
    add(isNull: false) {
      if bit == 0 { $0.values.integer(UInt8(0)) }
      if value { $0.values.bytes[$0.values.count - 1] |= 1 << bit }
    }
  }

  /// Adds a decimal, in units of its last place.
  package func decimal(_ value: Int128?) {
    add(isNull: value == nil) { $0.values.integer(value ?? 0) }
  }

  /// Adds a text or bytes.
  package func bytes(_ value: UnsafeRawBufferPointer?) {
    add(isNull: value == nil) {
      if let value { $0.values.bytes.append(contentsOf: value) }
      $0.ends.integer(Int32($0.values.count))
    }
  }

  /// Adds a text or bytes.
  package func bytes(_ value: [UInt8]?) {
    guard let value else { return bytes(UnsafeRawBufferPointer?.none) }
    value.withUnsafeBytes { bytes($0) }
  }

  /// Adds a text.
  package func text(_ value: String?) {
    guard var value else { return bytes(UnsafeRawBufferPointer?.none) }
    value.withUTF8 { bytes(UnsafeRawBufferPointer($0)) }
  }

  /// Adds whole rows to a table of integers.
  package func rows(_ words: [UInt64]) {
    let width = columns.count
    let count = words.count / columns.count
    for place in 0..<width {
      let column = (0..<count).map { words[$0 * width + place].littleEndian }
      column.withUnsafeBytes { columns[place].values.bytes.append(contentsOf: $0) }
    }
    rowCount += count
  }

  /// The message with the table's schema.
  var schema: [UInt8] {
    let fields = zip(names, columns).map { name, column -> FlatValue in
      let (number, type) = column.type.description
      return .table([.string(name), .integer(1), .integer(number), .table(type), nil, .tables([])])
    }
    let metadata = FlatValue.tables([.table([.string("table"), .string(name)])])
    return Self.message(kind: 1, .table([nil, .tables(fields), metadata]), bodyByteCount: 0)
  }

  /// Appends the rows as a message, and removes them.
  func moveBatch(to output: inout [UInt8]) {
    precondition(next == 0, "a row is not complete")
    var buffers = [[UInt8]]()
    var places = [(Int, Int)]()
    var end = 0
    for column in columns {
      var valid = [UInt8](repeating: 0xff, count: column.nulls.isEmpty ? 0 : (rowCount + 7) / 8)
      for row in column.nulls { valid[row / 8] &= ~(1 << UInt8(row % 8)) }
      let hasEnds = column.type == .text || column.type == .bytes
      buffers +=
        [valid] + (hasEnds ? [[0, 0, 0, 0] + column.ends.bytes] : []) + [column.values.bytes]
    }
    for buffer in buffers {
      places.append((end, buffer.count))
      end += (buffer.count + 7) / 8 * 8
    }
    let nodes = columns.map { (rowCount, $0.nulls.count) }
    output += Self.message(
      kind: 3, .table([.integer(rowCount), .pairs(nodes), .pairs(places)]), bodyByteCount: end)
    for buffer in buffers {
      output += buffer
      output += repeatElement(0, count: -buffer.count & 7)
    }
    buffers = []
    for place in columns.indices {
      columns[place].values.bytes.removeAll(keepingCapacity: true)
      columns[place].ends.bytes.removeAll(keepingCapacity: true)
      columns[place].nulls.removeAll(keepingCapacity: true)
    }
    rowCount = 0
  }

  /// Returns an Arrow `Message` of version 5, preceded by its continuation marker and its length.
  private static func message(kind: Int, _ header: FlatValue, bodyByteCount: Int) -> [UInt8] {
    let bytes = FlatValue.table([.integer(4), .integer(kind), header, .integer(bodyByteCount)])
      .buffer
    var writer = ByteWriter()
    writer.integer(UInt32.max)
    writer.integer(UInt32(bytes.count))
    return writer.bytes + bytes
  }
}

/// Writes tables in Arrow's streaming format. Where the table changes, a stream ends and the next
/// one begins.
package struct ArrowStreams {
  private var current: String?

  /// Creates a writer that has not started a stream yet.
  package init() {}

  /// Appends the rows of a table, and removes them from it.
  package mutating func move(_ table: ArrowTable, to output: inout [UInt8]) {
    if current != table.name {
      end(&output)
      output += table.schema
      current = table.name
    }
    table.moveBatch(to: &output)
  }

  /// Ends the last stream.
  package mutating func end(_ output: inout [UInt8]) {
    if current.take() != nil { output += [0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0] }
  }
}
