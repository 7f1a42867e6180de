import Bytes
import SQLiteIndex
import TermIndex

/// What a read needs of the index.
enum IndexPart {
  /// The sums by day, or the annotations of an operation. New events need a commit.
  case books
  /// What searches read. New events need a commit only if they have labels or annotations.
  case search
}

/// What the index's writer and its readers know of each other.
struct IndexProgress {
  struct Position {
    /// The last event that readers find, or nil while there is none.
    var ready: EventSequence?
    /// The event that a read waits for.
    var wanted = EventSequence.zero

    /// Returns whether a commit of the events up to `reached` would end a read's wait.
    func awaitsCommit(through reached: EventSequence) -> Bool {
      ready ?? .zero < wanted && wanted <= reached
    }
  }

  struct OpenSnapshot { weak var store: StoreSnapshot? }

  var books = Position()
  var search = Position()
  /// The runs of the search. They stay open if only the store must be opened again.
  var runs: TermIndex?
  /// The last event of the last transaction. Those from there to `books.ready` change nothing.
  var written = EventSequence.zero
  /// The last event that both the store and the runs have taken.
  var reached = EventSequence.zero
  /// Why the index does not continue, for the node's log.
  var failure: String?
  /// Whether the runs take no events because the open one could not be written.
  var isSealOverdue: Bool = false
  /// Whether a read has found damage in the store.
  var isDamaged: Bool = false
  var byteCount: Int = 0
  /// Whether the node stops, so that no read may begin.
  var isStopping: Bool = false
  /// The reads in progress.
  var snapshots: [OpenSnapshot] = []

  var hasStalled: Bool { failure != nil || isSealOverdue }

  subscript(part: IndexPart) -> Position {
    get { part == .books ? books : search }
    set { if part == .books { books = newValue } else { search = newValue } }
  }
}
