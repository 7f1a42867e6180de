import Bytes

extension LogError {
  /// One sentence for the operator: what happened, where, and what to do.
  package var sentence: String {
    switch self {
    case .file(let error): "\(error)"
    case .damaged(let segment, _, _, let reason, _) where reason.isOfNewerVersion:
      OtherVersion.newer(place: "segment \(segment)", reason: reason.sentence).sentence
    case .damaged(let segment, let offset, let index, let reason, _):
      """
      segment \(segment) is corrupted at byte \(offset), batch \(index.rawValue) \
      (\(reason.sentence)); these bytes may have been acknowledged, so nothing was truncated. When \
      the node starts, it fetches them from the other nodes. Run syncpay-audit verify for details
      """
    case .wrongCluster(let segment):
      "segment \(segment) belongs to another cluster; check cluster.name and node.data_directory"
    case .missingSegment(let expected, let found):
      "the batches from \(expected.rawValue) up to segment \(found) are missing; restore the"
        + " missing segment file from a copy or from another node"
    case .brokenSegmentChain(let segment):
      "segment \(segment) does not continue the segment before it; the directory contains files of"
        + " two different logs"
    case .lost(let last, let durable):
      "the log ends at batch \(last.rawValue), but the batches up to \(durable.rawValue) were"
        + " durable on this node and committed: the disk lost them. Restore the directory from a"
        + " copy, or bring the node back under a new number (syncpay members add, then replace),"
        + " with an empty directory"
    case .otherHistory(let index):
      "batch \(index.rawValue) is not the batch that the ledger snapshot was taken after; the"
        + " snapshot belongs to another log"
    case .contradicted(let index):
      "batch \(index.rawValue) on this node is intact, but belongs to another history than the"
        + " batches of the other nodes"
    case .notSegmentStart(let index):
      "the segment file from batch \(index.rawValue) on belongs to another history than the batches"
        + " of the other nodes"
    case .notCuttable(let index):
      "the batches from \(index.rawValue) on may be committed, so they are not removed"
    case .stopped(let index, let error):
      "this version of syncpay cannot apply batch \(index.rawValue): \(error)"
    case .outOfOrder(let expected, let found):
      "expected batch \(expected.rawValue) to be appended next, got batch \(found.rawValue)"
    case .brokenChain(let index):
      "batch \(index.rawValue) does not continue the hash chain of the batch before it"
    case .beforeStart(let index, let first):
      "batch \(index.rawValue) is before the first batch of this log, \(first.rawValue)"
    case .ended(let sequence): "the log ends before event \(sequence.rawValue)"
    case .sealed(let segment): "segment \(segment) is sealed"
    case .notSealable(let segment):
      "segment \(segment) does not exist or is the last one, so it cannot be sealed"
    case .sealMismatch(let segment):
      "segment \(segment) is already sealed with another ledger digest or Merkle tree"
    case .failed:
      "an earlier error has left the log files in an unknown state; restart the node"
    case .hardStateDamaged(let path):
      "\(path) cannot be read, and the log is not empty: the node's votes are lost. Move the data"
        + " directory away, and bring the node back under a new number (syncpay members add, then"
        + " replace), with an empty directory"
    case .hardStateMissing(let path):
      "\(path) is missing, and the log is not empty: the node's votes are lost. Restore the file,"
        + " or bring the node back under a new number (syncpay members add, then replace), with an"
        + " empty directory"
    case .hardStateOfOtherCluster(let path, true):
      "\(path) belongs to a sandbox, which can never become a production ledger; use another"
        + " node.data_directory"
    case .hardStateOfOtherCluster(let path, false):
      "\(path) belongs to another cluster; check cluster.name and node.data_directory"
    case .directoryOfOtherNode(let path, let owner):
      "\(path) is the data directory of node \(owner.rawValue); neither it nor a copy of it can be"
        + " used for another node number. Check node.id and node.data_directory; a new node starts"
        + " with an empty directory"
    }
  }
}
