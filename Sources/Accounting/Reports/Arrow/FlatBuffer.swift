import Bytes

/// A value in a FlatBuffer, as far as Arrow's messages need one.
indirect enum FlatValue {
  /// A field of at most eight bytes. Readers take its lowest ones.
  case integer(Int)
  case string(String)
  /// The table's fields by their numbers, or nil for one that has its default.
  case table([FlatValue?])
  case tables([FlatValue])
  /// A vector of structs of two 64-bit integers.
  case pairs([(Int, Int)])

  /// A buffer with this table as its root, padded to a multiple of eight bytes.
  var buffer: [UInt8] {
    var writer = ByteWriter()
    writer.integer(UInt32(0))
    writer.appendReferenced(from: 0, to: self)
    writer.align(to: 0)
    return writer.bytes
  }
}

extension ByteWriter {
  /// Appends zeros until the length modulo 8 is `remainder`.
  mutating func align(to remainder: Int) { while count % 8 != remainder { integer(UInt8(0)) } }

  /// Appends a value, and writes its distance at `place`. References point forward only.
  fileprivate mutating func appendReferenced(from place: Int, to value: FlatValue) {
    let start = append(value)
    patch(UInt32(start - place), at: place)
  }

  /// Appends a value, and returns the offset at which it starts.
  private mutating func append(_ value: FlatValue) -> Int {
    // The elements of a vector follow its length of four bytes.
    align(to: 4)
    let start = count
    switch value {
    case .integer: preconditionFailure("an integer is part of its table")
    case .table(let fields): return append(table: fields)
    case .string(let text):
      integer(UInt32(text.utf8.count))
      append(contentsOf: Array(text.utf8) + [0])
    case .pairs(let pairs):
      integer(UInt32(pairs.count))
      for number in pairs.flatMap({ [$0.0, $0.1] }) { integer(Int64(number)) }
    case .tables(let tables):
      for _ in 0...tables.count { integer(UInt32(tables.count)) }
      for (place, table) in tables.enumerated() {
        appendReferenced(from: start + 4 + 4 * place, to: table)
      }
    }
    return start
  }

  /// Appends the list of the fields' offsets, and then the table with eight bytes for each field.
  private mutating func append(table fields: [FlatValue?]) -> Int {
    let offsets = count
    integer(UInt16(4 + 2 * fields.count))
    integer(UInt16(8 + 8 * fields.count))
    for (place, field) in fields.enumerated() { integer(UInt16(field == nil ? 0 : 8 + 8 * place)) }
    align(to: 0)
    let start = count
    integer(Int64(start - offsets))
    for field in fields {
      if case .integer(let number)? = field { integer(Int64(number)) } else { integer(Int64(0)) }
    }
    for case (let place, let field?) in fields.enumerated() {
      if case .integer = field { continue }
      appendReferenced(from: start + 8 + 8 * place, to: field)
    }
    return start
  }
}
