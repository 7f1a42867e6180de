package import SegmentLog

/// A batch that a leader closes: its records must be compressed and hashed.
///
/// Small batches are built on the node's event loop. Others go to the batch stage
/// (``ReplicaEffect/build(_:)``) and return as ``ReplicaInput/built(_:)``.
package struct BatchWork: Sendable {
  /// The number of the work; each later one has a greater number.
  let number: UInt64
  private let fields: BatchFields
  private let records: [UInt8]
  private let builder: BuilderBox
  /// The batch, or why it cannot be built; nil before ``run()``.
  private(set) var result: Result<Batch, BatchError>?

  init(number: UInt64, _ fields: BatchFields, records: [UInt8], _ builder: BuilderBox) {
    self.number = number
    self.fields = fields
    self.records = records
    self.builder = builder
  }

  /// Number of events in the batch.
  package var eventCount: Int { fields.count }

  /// Builds the batch. It is compressed and hashed once; the same bytes go over the network and
  /// into every node's file. `beside` does a part of the work for a large batch.
  package mutating func run(beside: Beside = .never) {
    do throws(BatchError) {
      result = .success(try builder.builder.build(fields, records: records, beside: beside))
    } catch {
      result = .failure(error)
    }
  }
}

/// A builder for the loop or for the batch stage. Only one ``BatchWork`` at a time uses the latter.
///
/// `@unchecked Sendable`: the sequencer hands it over with the work, and gives out no other work
/// before this one is back or its builder is replaced.
final class BuilderBox: @unchecked Sendable {
  var builder: BatchBuilder

  init(compressionLevel: Int) { builder = BatchBuilder(compressionLevel: compressionLevel) }
}
