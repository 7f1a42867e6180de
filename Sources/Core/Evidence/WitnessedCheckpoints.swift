/// The checkpoints that outside witnesses have cosigned: for each set of witnesses the newest one,
/// unless a newer one has them all.
package struct WitnessedCheckpoints: Sendable {
  /// The name of the file in a node's directory of evidence.
  package static let fileName: String = "witnessed"
  private static let head = "syncpay-witnessed/v1\n"
  private static let countMax = 16

  /// A checkpoint with the cosignatures that it has got.
  package struct Entry: Sendable {
    package let checkpoint: Checkpoint
    /// The signed note, with all its signatures.
    package fileprivate(set) var note: SignedNote
    /// The keys that have cosigned the checkpoint.
    package fileprivate(set) var witnesses: Set<NoteKey> = []
  }

  /// The cosigned checkpoints, sorted by size.
  package private(set) var entries: [Entry] = []

  /// Creates an empty set.
  package init() {}

  /// Reads ``description``. Keeps the valid cosignatures of `witnesses` under the checkpoints that
  /// `isWanted` accepts.
  package init(parsing text: String, witnesses: [NoteKey], isWanted: (SignedNote) -> Bool) {
    for note in Self.notes(in: text) where isWanted(note) {
      for key in witnesses where Self.hasCosigned(key, note) { add(note, cosignedBy: key) }
    }
  }

  /// Returns the well-formed notes in a ``description``. No signature is checked.
  package static func notes(in text: String) -> [SignedNote] {
    text.split(separator: head).prefix(countMax).compactMap { try? SignedNote(parsing: String($0)) }
  }

  /// Returns whether a note has a valid cosignature of a witness, under all its lines or the first
  /// three.
  package static func hasCosigned(_ key: NoteKey, _ note: SignedNote) -> Bool {
    [note, note.plain].contains { (try? key.time(ofSignatureUnder: $0)) != nil }
  }

  /// Adds a note that a witness has cosigned.
  package mutating func add(_ note: SignedNote, cosignedBy witness: NoteKey) {
    guard let checkpoint = try? Checkpoint(parsing: note.text) else { return }
    var entry = Entry(checkpoint: checkpoint, note: note)
    if let place = entries.firstIndex(where: { $0.checkpoint == checkpoint }) {
      entry = entries.remove(at: place)
      for signature in note.signatures { entry.note.add(signature) }
    }
    entry.witnesses.insert(witness)
    let place = entries.firstIndex { $0.checkpoint.size > checkpoint.size } ?? entries.count
    entries.insert(entry, at: place)
    let all = entries
    entries = all.indices.filter { place in
      !all[(place + 1)...].contains { $0.witnesses.isSuperset(of: all[place].witnesses) }
    }.suffix(Self.countMax).map { all[$0] }
  }

  /// Removes the checkpoints that are no longer of use.
  package mutating func keep(where isWanted: (SignedNote) -> Bool) {
    entries.removeAll { !isWanted($0.note) }
  }

  /// Of those with at least `size` events, the newest with the most witnesses.
  package func best(covering size: UInt64) -> Entry? {
    entries.reversed().filter { $0.checkpoint.size >= size }
      .max { $0.witnesses.count < $1.witnesses.count }
  }

  /// The text of a file.
  package var description: String { entries.map { Self.head + $0.note.description }.joined() }
}
