import Bytes

extension Damage {
  /// What is wrong, as a clause.
  package var sentence: String {
    switch self {
    case .truncated: "the file ends inside the frame that begins here"
    case .unknownFrame: "no frame of a segment begins here"
    case .batch(let error):
      error.isOfNewerVersion ? error.sentence : "the batch is corrupted: \(error.sentence)"
    case .fileHeader: "this is not a segment: its file header is invalid"
    case .misnamed(let found): "the file header says that it begins at index \(found.rawValue)"
    case .unsupportedVersion(let version): "format version \(version) is not supported"
    case .unknownFlags: "it has flags that this version does not know"
    case .outOfOrder(let expected, let found):
      "index \(expected.rawValue) is expected here, but \(found.rawValue) was found"
    case .sequenceGap(let expected, let found):
      "event \(expected.rawValue) is expected here, but \(found.rawValue) was found"
    case .brokenChain: "the batch continues another history (its previous hash differs)"
    case .termBelow(let term): "its term \(term.rawValue) is below the one before it"
    case .misplacedBoundary: "the segment does not end where its batches require it"
    case .footer: "the footer is corrupted"
    case .footerMismatch: "the footer does not match the batches before it"
    case .afterFooter: "bytes follow the footer"
    case .missingFile: "the file is missing"
    }
  }
}

extension BatchError {
  /// What is wrong, as a clause after the batch it is about.
  package var sentence: String {
    switch self {
    case .recordsTooLarge(let byteCount): "its records are too large (\(byteCount) bytes)"
    case .truncated: "the file ends inside it"
    case .trailingBytes(let byteCount): "\(byteCount) bytes follow it"
    case .notABatch: "no batch begins here"
    case .unsupportedVersion(let version): "format version \(version) is not known"
    case .invalidField(.flags), .invalidField(.reserved):
      "it has flags that this version does not know"
    case .invalidField(let field): "its \(field) has an invalid value"
    case .checkMismatch: "its header was changed after it was written (checksum differs)"
    case .invalidFrame: "its LZ4 frame does not decode to the announced length"
    case .invalidRecords: "its content is not the announced number of records"
    case .hashMismatch: "its content does not match its hash"
    }
  }
}
