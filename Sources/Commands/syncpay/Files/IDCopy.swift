import SyncpayClient
import TerminalKit
import Glibc
import LedgerRecords
import PaymentFiles

/// `--ids`: writes a copy of a file, in which every payment has an id, beside it.
///
/// Each id stays with its payment, also if lines are corrected, removed or inserted later: so that
/// file must be used from then on.
struct IDCopy {
  let path: String
  let prefix: String

  var target: String { path + ".with-ids" }
  /// The copy with another prefix that is offered if this one is refused.
  private var proposal: String { target + ".proposed" }

  /// Throws if there can be no copy, or if there is one.
  func requirePossible(_ input: FileInput) throws(FileFault) {
    guard path != "-", !input.isPipe else {
      throw FileFault("--ids needs a file: it writes a copy with ids beside it.")
    }
    try requireAbsent()
  }

  /// Throws if there is a copy.
  func requireAbsent() throws(FileFault) {
    guard access(target, F_OK) != 0 else { throw Self.exists(target) }
  }

  private static func exists(_ copy: String) -> FileFault {
    FileFault(
      "\(copy) exists: it has the ids of these payments. Correct and pay that file, without --ids,"
        + " or payments may be made twice.")
  }

  /// Returns why the prefix should not begin to be used, or nil if it may.
  func objection(to file: PaymentFile) -> String? {
    guard file.survey.greatestIDNumber == 0, SpreadsheetIDs.isFragile(prefix: prefix) else {
      return nil
    }
    return "--ids \(prefix) gives ids like \(prefix)-2, which a spreadsheet saves as a date or a"
      + " number. Then every payment would be made again."
  }

  /// Asks the cluster whether the ids are free, and writes the copy.
  func write(
    _ file: inout PaymentFile, _ options: ReadingOptions, asking ledger: LedgerClient
  ) async throws {
    let check = IDCheck(ledger: ledger, prefix: prefix)
    if access(proposal, F_OK) == 0 {
      var proposed = try PaymentFile(onHost: try HostInput(proposal).input, options.ofCopy)
      let first: [ReadPayment] = try proposed.next(countMax: IDCheck.probeCount)
      guard try await !ledger.findings(of: first).contains(where: \.isKnown)
      else {
        throw Self.exists(proposal)
      }
      unlink(proposal)
    }
    if try await !check.isInUse(by: &file), let objection = objection(to: file) {
      var other = options
      other.idPrefix = "run-\(prefix)"
      var offered = try PaymentFile(onHost: try HostInput(path).input, other)
      _ = try await IDCheck(ledger: ledger, prefix: "run-\(prefix)").isInUse(by: &offered)
      try Self.write(&offered, to: proposal)
      throw FileFault(
        "\(objection) Choose another prefix, or pay \(proposal), which has ids like"
          + " run-\(prefix)-2.")
    }
    try Self.write(&file, to: target)
    Terminal.note("The payments with their ids are in \(target): use that file from now on.")
  }

  private static func write(_ file: inout PaymentFile, to target: String) throws(FileFault) {
    let unfinished = target + ".unfinished"
    guard let output = fopen(unfinished, "w") else {
      throw FileFault("\(unfinished) cannot be written: \(String(cString: strerror(errno))).")
    }
    defer {
      fclose(output)
      unlink(unfinished)
    }
    func write(_ line: String) {
      let bytes = Array(line.utf8) + [0x0a]
      fwrite(bytes, 1, bytes.count, output)
    }
    // The columns of an export tell a reader that formulas are guarded.
    let added = file.survey.hasFormulas ? PaymentFile.addedColumns : []
    let dates = file.hasDates ? [PaymentFile.dateField] : []
    if !file.isJSON { write((PaymentFile.columns + dates + added).joined(separator: ",")) }
    try file.rewind()
    while case let payments = try file.next(countMax: 1024), !payments.isEmpty {
      for payment in payments {
        write(
          file.isJSON
            ? String(decoding: payment.body, as: UTF8.self)
            : payment.csv + String(repeating: ",", count: added.count))
      }
    }
    guard fflush(output) == 0, ferror(output) == 0, fsync(fileno(output)) == 0,
      rename(unfinished, target) == 0
    else { throw FileFault("\(target) cannot be written: \(String(cString: strerror(errno))).") }
  }
}

extension ReadingOptions {
  /// The options for the copy of a file: it is plain, and has every field.
  var ofCopy: ReadingOptions {
    var options = ReadingOptions()
    options.allowsSimilarNames = allowsSimilarNames
    options.currencies = currencies
    options.allowsSpreadsheetIDs = true
    return options
  }
}
