import Bytes
import HybridTime
import ClockAudit

typealias MergeEntry = TimelineEntry<UInt32>

/// An entry whose HLC wall time equals its time.
func entry(_ time: Int64, node: UInt16 = 1, sequence: UInt64 = 0, payload: UInt32 = 0) -> MergeEntry
{
  MergeEntry(
    key: TimelineKey(
      timeNanoseconds: time, hybrid: HybridTimestamp(wallNanoseconds: time, logical: 0),
      node: NodeID(node), sequence: EventSequence(sequence)),
    payload: payload)
}

/// Pushes all entries and returns the ordered and the late ones separately.
func reorder(
  _ entries: [MergeEntry], window: Int64, capacity: Int = 1 << 20
) -> (ordered: [MergeEntry], late: [(MergeEntry, Lateness)], heldMax: Int) {
  var reorderer = Reorderer<MergeEntry>(windowNanoseconds: window, capacity: capacity)
  var ordered: [MergeEntry] = []
  var late: [(MergeEntry, Lateness)] = []
  for entry in entries {
    if let lateness = reorderer.push(entry) { late.append((entry, lateness)) }
    while let next = reorderer.pop() { ordered.append(next) }
  }
  reorderer.finish()
  while let next = reorderer.pop() { ordered.append(next) }
  return (ordered, late, reorderer.heldCountMax)
}
