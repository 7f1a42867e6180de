import Bytes
import Ledger
import Synchronization

/// An in-memory store of derived files, which writes them immediately and never removes them.
final class DerivedFilesInMemory: DerivedFileStorage {
  final class File: DerivedFile {
    let bytes = Mutex<[UInt8]>([])

    func replace(at offset: Int, with new: [UInt8]) {
      bytes.withLock { $0.replaceSubrange(offset..<offset + new.count, with: new) }
    }

    func size() -> UInt64 { UInt64(bytes.withLock { $0.count }) }
    func write(_ new: UnsafeRawBufferPointer, at offset: UInt64) { bytes.withLock { $0 += new } }
    func sync() {}

    func read(
      at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
    ) throws(DerivedFileProblem) {
      let piece = bytes.withLock { $0.dropFirst(Int(offset)).prefix(buffer.count) }
      guard piece.count == buffer.count else { throw .damaged }
      buffer.copyBytes(from: piece)
    }
  }

  private let files = Mutex<[(events: ClosedRange<EventSequence>, file: File)]>([])

  var all: [File] { files.withLock { $0.map(\.file) } }
  var freeByteCount: UInt64? { nil }
  var savedThrough: EventSequence { .zero }

  func ranges() -> [ClosedRange<EventSequence>] { files.withLock { $0.map(\.events) } }

  func open(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile {
    guard let place = ranges().firstIndex(of: range) else { throw .file("missing") }
    return all[place]
  }

  func create(_ range: ClosedRange<EventSequence>) -> any DerivedFile {
    let file = File()
    files.withLock { $0.append((range, file)) }
    return file
  }

  func complete(_ range: ClosedRange<EventSequence>) {}
  func remove(_ range: ClosedRange<EventSequence>) {}
  func beside(_ work: @escaping @Sendable () -> Void) { work() }
  func failed(_ problem: DerivedFileProblem) { preconditionFailure("memory can be written") }
  func saved(through sequence: EventSequence) {}
}
