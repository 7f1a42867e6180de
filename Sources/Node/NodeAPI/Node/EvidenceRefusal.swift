package import SegmentLog

/// Why a proof is not available.
package enum EvidenceRefusal: Error {
  /// No checkpoint signed by a majority covers the event yet.
  case unsigned
  /// The log cannot be read.
  case unreadable(LogError)
  /// The node is stopping.
  case stopping
}
