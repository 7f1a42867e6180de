import LedgerRecords

/// Reads the output of `hledger print -O csv` as a journal.
enum HledgerExport {
  private static let fields: [FileField: String] = [
    .transactionID: "txnidx", .account: "account", .amount: "amount", .currency: "commodity",
    .reference: "description",
  ]

  /// Returns whether a title shows that its line may be hledger's header.
  static func isOwnTitle(_ name: String) -> Bool { name == "txnidx" || name == "commodity" }

  /// Returns the options for a file with these titles, or nil if they are not hledger's.
  static func options(titles: [String], _ given: ReadingOptions) -> ReadingOptions? {
    guard given.isHistory, Set(titles).isSuperset(of: fields.values + ["date"]) else { return nil }
    var options: ReadingOptions = given
    options.isJournal = true
    options.isHledger = true
    let ignored: Set<String> = Set(given.ignoredColumns.map(PaymentField.simpleName))
    options.columns.merge(fields.filter { !ignored.contains($0.value) }) { own, _ in own }
    options.ignoredColumns += titles.filter {
      !$0.isEmpty && $0 != "date" && !$0.hasPrefix(ColumnName.metadataPrefix)
    }
    return options
  }

  /// Rewrites a posting's account as other journals have it.
  static func translate(_ row: inout FileRow, _ options: ReadingOptions) throws(FileFault) {
    let name: [UInt8] = row.sender?.trimmed ?? []
    guard !["()", "[]"].contains([name.first ?? 0, name.last ?? 0].text) else {
      throw FileFault(
        line: row.line,
        "\(name.shown) is a virtual posting, which moves no money. Export with"
          + " 'hledger print --real'."
      )
    }
    row.sender?.bytes = name.map { $0 == UInt8(ascii: ":") ? UInt8(ascii: "/") : $0 }
    guard row.currency?.isBlank == true, options.currency == nil, row.movesMoney else { return }
    throw FileFault(line: row.line, "the amount has no commodity. Pass --currency CODE.")
  }
}
