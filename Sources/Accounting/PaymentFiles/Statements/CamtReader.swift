import LedgerRecords

/// Reads ISO 20022 camt.052, camt.053 and camt.054. The versions differ in the elements around
/// the ones that it reads, so it goes by names, not by whole paths.
struct CamtReader {
  private static let depthMax = 48
  private static let messages: [(name: String, child: String, format: ReadStatement.Format)] = [
    ("BkToCstmrAcctRpt", "Rpt", .report), ("BkToCstmrStmt", "Stmt", .statement),
    ("BkToCstmrDbtCdtNtfctn", "Ntfctn", .notification),
  ]

  /// What a balance, an entry and a payment have in common.
  private struct Sum {
    var amount: (value: BankAmount, currency: String)?
    var isDebit: Bool?
    /// The same money in other currencies.
    var others: [(value: BankAmount, currency: String)] = []
    var date: Day?
    var code = ""

    func value(in currency: String?) -> BankAmount? {
      ([amount].compactMap(\.self) + others).first { $0.currency == currency }?.value
    }
  }

  private struct Payment {
    var sum = Sum()
    var details = BankDetails()
    var remittance: [UInt8] = []
    var notes: [[UInt8]] = []
    /// The parts of its transaction codes, each with whether it continues the one before.
    var codes: [(part: [UInt8], continues: Bool)] = []
    var debtor: [[UInt8]] = []
    var creditor: [[UInt8]] = []
  }

  private var path: [String] = []
  private var pending: [UInt8] = []
  private var currency = ""
  private var line = 0
  private var root = ""
  private var message: (depth: Int, child: String, format: ReadStatement.Format)?
  private var statement: ReadStatement?
  private var balances: [Sum] = []
  /// The page of the message or of the statement, and whether it is the last.
  private var page = (number: 1, isLast: true)
  private var statedCount: Int?
  /// The day on which the statement was made.
  private var creationDay: Day?
  /// The balance or entry that is being parsed, and its individual payments.
  private var sum = Sum()
  private var entry: BankEntry?
  private var payments: [Payment] = []
  private var paymentDepth: Int?

  static func read(_ source: TextSource, into files: inout StatementFiles) throws(FileFault) {
    var text = source
    var reader = Self()
    var hasMessage = false
    let xml = XMLReader()
    while try text.peek()?.isBlank == true { _ = try text.next() }
    var piece: [UInt8]
    repeat {
      piece = try text.nextPiece()
      for (line, event) in try xml.read(piece) {
        reader.line = line + text.line - 1
        try reader.take(event, &files)
        hasMessage = hasMessage || reader.message != nil
      }
    } while !piece.isEmpty
    guard !hasMessage else { return }
    throw FileFault("the file is XML, but not a camt.052, .053 or .054: it has \(reader.root).")
  }

  private mutating func take(_ event: XMLReader.Event, _ files: inout StatementFiles)
    throws(FileFault)
  {
    switch event {
    case .text(let bytes):
      guard message != nil, pending.count <= TextSource.rowByteCountMax else { return }
      if !pending.isEmpty || !bytes.allSatisfy(\.isBlank) { pending += bytes }
    case .start(let space, let name, let attributes):
      if root.isEmpty { root = Array((space.isEmpty ? name : space).utf8).shown }
      path.append(name)
      guard path.count <= Self.depthMax else {
        throw FileFault(line: line, "the XML is nested too deeply.")
      }
      let place = attributes.firstIndex(of: "Ccy").flatMap { $0.isMultiple(of: 2) ? $0 : nil }
      currency = place.map { attributes[$0 + 1].uppercased() } ?? ""
      pending.removeAll(keepingCapacity: true)
      try open(name, &files)
    case .end:
      if !pending.isEmpty { try keep(Cell(bytes: pending).trimmed) }
      pending.removeAll(keepingCapacity: true)
      try close(&files)
      path.removeLast()
    }
  }

  private mutating func open(_ name: String, _ files: inout StatementFiles) throws(FileFault) {
    guard let message else {
      page = (1, true)
      let kind = Self.messages.first { name.hasPrefix($0.name) }
      return self.message = kind.map { (path.count, $0.child, $0.format) }
    }
    switch path.count - message.depth {
    case 1 where name == message.child:
      statement = ReadStatement(message.format, line: line)
      balances = []
      creationDay = nil
      statedCount = nil
    case 2 where statement != nil && (name == "Bal" || name == "Ntry"):
      try files.count(line: line)
      sum = Sum()
      payments = []
      entry = name == "Ntry" ? BankEntry(line: line) : nil
    case 3...4 where entry != nil && name == "TxDtls" && paymentDepth == nil:
      if !payments.isEmpty { try files.count(line: line) }
      payments.append(Payment())
      paymentDepth = path.count
    default: break
    }
  }

  private mutating func close(_ files: inout StatementFiles) throws(FileFault) {
    guard let depth = message.map({ path.count - $0.depth }) else { return }
    if path.count == paymentDepth { paymentDepth = nil }
    if depth == 0 { message = nil }
    if depth == 2, let entry = exchange(&entry, with: nil) {
      let whole = try finished(entry)
      statement?.entries.append(whole)
    } else if depth == 2, statement != nil, path.last == "Bal" {
      guard let amount = sum.amount, let isDebit = sum.isDebit else {
        throw FileFault(line: line, "this balance lacks Amt or CdtDbtInd.")
      }
      sum.amount?.value = isDebit ? -amount.value : amount.value
      balances.append(sum)
    } else if depth == 1, let open = exchange(&statement, with: nil) {
      try files.add(finished(open))
    }
  }

  // MARK: - Texts

  private mutating func keep(_ value: [UInt8]) throws(FileFault) {
    guard let depth = message?.depth, path.count > depth + 1 else { return }
    if let paymentDepth, path.count > paymentDepth {
      var payment = payments.removeLast()
      try keep(value, at: path[paymentDepth...], in: &payment)
      return payments.append(payment)
    }
    let first = path[depth + 1]
    let name = path[path.count - 1]
    let inner = path[(depth + 2)...]
    switch first {
    case _ where first.hasSuffix("Pgntn") && name == "PgNb": page.number = value.wholeNumber ?? 1
    case _ where first.hasSuffix("Pgntn"): page.isLast = !["false", "0"].contains(value.text)
    case "TxsSummry" where inner.first == "TtlNtries" && name == "NbOfNtries":
      statedCount = value.wholeNumber
    case "Ntry" where !inner.isEmpty: try keep(value, inEntryAt: inner)
    case "Bal" where inner.first == "Tp" && !inner.contains("SubTp"): sum.code = value.text
    case "Bal" where inner.first == "Dt": sum.date = try day(value)
    case "Bal": sum = try adding(value, at: inner, to: sum)
    case "Acct" where inner.first == "Id" && ["IBAN", "Id", "BBAN"].contains(name):
      statement?.account = value.bankText()
    case "Acct" where inner.first == "Ccy": statement?.currency = value.text.uppercased()
    case "FrToDt" where name == "FrDtTm": statement?.from = Day(text: value.prefix(10))
    case "FrToDt" where name == "ToDtTm": statement?.through = Day(text: value.prefix(10))
    case "CreDtTm": creationDay = Day(text: value.prefix(10))
    case "ElctrncSeqNb": statement?.number = value.wholeNumber
    case "Id": statement?.id = value.text
    case "AddtlStmtInf" where statement?.id.first == "~" && statement?.id.utf8.count == 33:
      statement?.account = value.text
      statement?.isOwn = true
    default: break
    }
  }

  private mutating func keep(_ value: [UInt8], inEntryAt inner: ArraySlice<String>)
    throws(FileFault)
  {
    switch (inner.first, inner.last) {
    case ("Sts", _): entry?.isBooked = value.text.uppercased().hasPrefix("BOOK")
    case ("BookgDt", _): sum.date = try day(value)
    case ("ValDt", _):
      let day = try day(value)
      entry?.valueDate = day
    case ("AcctSvcrRef", _): entry?.bankReference = BankDetails.id(value) ?? ""
    // In a statement this counts the entries, and differs between two statements of one day.
    case ("NtryRef", _) where message?.format == .notification && entry?.bankReference == "":
      entry?.bankReference = BankDetails.id(value) ?? ""
    case ("BkTxCd", "Cd"), ("BkTxCd", "SubFmlyCd"):
      entry?.add(code: value, continues: inner.contains("Fmly"))
    case ("AddtlNtryInf", _): entry?.details.add(text: value)
    case (_, "PmtInfId"), (_, "MsgId"):
      if inner.contains("Btch") { entry?.details.add(reference: value) }
    case (_, "NbOfTxs"):
      let count = (entry?.partCount ?? 0) + min(value.wholeNumber ?? 0, StatementFiles.countMax)
      entry?.partCount = count
    default: sum = try adding(value, at: inner, to: sum)
    }
  }

  private func keep(_ value: [UInt8], at inner: ArraySlice<String>, in payment: inout Payment)
    throws(FileFault)
  {
    switch (inner.first, inner.last) {
    case ("Refs", "EndToEndId"): payment.details.set(endToEndID: value)
    case ("Refs", "TxId"), ("Refs", "InstrId"), ("Refs", "PmtInfId"), ("Refs", "ChqNb"),
      ("Refs", "UETR"), ("RmtInf", "Ref"), ("RmtInf", "CdtrRef"), ("RmtInf", "Nb"):
      payment.details.add(reference: value)
    case ("RmtInf", "Ustrd") where payment.remittance.count < TextSource.rowByteCountMax:
      // A long text is cut into lines of 140 characters, also inside a word.
      let isCut = payment.remittance.count { $0 & 0xc0 != 0x80 }.isMultiple(of: 140)
      payment.remittance += (isCut ? [] : [0x20]) + value
    case ("RmtInf", "AddtlRmtInf"), ("AddtlTxInf", _), ("RtrInf", "AddtlInf"):
      if payment.notes.count < 8 { payment.notes.append(value) }
    case ("BkTxCd", "Cd"), ("BkTxCd", "SubFmlyCd"):
      if payment.codes.count < 8 { payment.codes.append((value, inner.contains("Fmly"))) }
    case ("RltdPties", "Nm"), ("RltdPties", "IBAN"), ("RltdPties", "Id"):
      let role = inner[inner.startIndex + 1]
      guard role.hasSuffix("Acct") != (inner.last == "Nm"),
        payment.debtor.count + payment.creditor.count < 8
      else { return }
      if role == "Dbtr" || role == "DbtrAcct" { payment.debtor.append(value) }
      if role == "Cdtr" || role == "CdtrAcct" { payment.creditor.append(value) }
    default: payment.sum = try adding(value, at: inner, to: payment.sum)
    }
  }

  private func adding(_ value: [UInt8], at inner: ArraySlice<String>, to old: Sum)
    throws(FileFault) -> Sum
  {
    var sum = old
    switch (inner.first, inner.last) {
    case ("Amt", "Amt"):
      let amount = try BankAmount(value, line: line)
      guard sum.amount == nil, !amount.isNegative, !value.contains(UInt8(ascii: ",")) else {
        throw FileFault(line: line, "Amt must be given once, and like 1250.50, not \(value.shown).")
      }
      sum.amount = (amount, currency)
    case ("CdtDbtInd", _):
      guard ["CRDT", "DBIT"].contains(value.text) else {
        throw FileFault(line: line, "CdtDbtInd is \(value.shown), and neither CRDT nor DBIT.")
      }
      sum.isDebit = value.text == "DBIT"
    case ("AmtDtls", "Amt") where sum.others.count < 8:
      guard let amount = try? BankAmount(value, line: line) else { break }
      // The instructed amount is the one before charges.
      sum.others.insert((amount, currency), at: inner.contains("InstdAmt") ? sum.others.count : 0)
    default: break
    }
    return sum
  }

  /// Returns the day of a date or a time, as it is written.
  private func day(_ value: [UInt8]) throws(FileFault) -> Day {
    let numbers = [0..<4, 5..<7, 8..<10].map { value.count < 10 ? 0 : value[$0].wholeNumber ?? 0 }
    guard let day = Day(year: numbers[0], month: numbers[1], day: numbers[2]) else {
      throw FileFault(line: line, "\(value.shown) is not a valid date in 1970 or later.")
    }
    return day
  }

  // MARK: - Whole elements

  private mutating func finished(_ open: consuming BankEntry) throws(FileFault) -> BankEntry {
    var entry = consume open
    guard let amount = sum.amount, let isDebit = sum.isDebit else {
      throw FileFault(line: entry.line, "this entry lacks Amt or CdtDbtInd.")
    }
    guard let date = sum.date ?? entry.valueDate ?? statement?.through ?? creationDay else {
      throw FileFault(line: entry.line, "this entry has no date.")
    }
    entry.date = date
    entry.amount = isDebit ? -amount.value : amount.value
    let own = statement?.currency ?? balances.first?.amount?.currency ?? amount.currency
    statement?.currency = own.isEmpty ? nil : own
    if amount.currency != own, !amount.currency.isEmpty {
      entry.currency = amount.currency
      let value = sum.value(in: own) ?? (payments.count == 1 ? payments[0].sum.value(in: own) : nil)
      entry.accountAmount = value.map { isDebit ? -$0 : $0 }
    }
    let account = Array((statement?.account ?? "").utf8)
    entry.parts = payments.map { payment in
      var details = payment.details
      let isDebit = payment.sum.isDebit ?? isDebit
      details.amount = payment.sum.value(in: own).map { isDebit ? -$0 : $0 }
      for text in [payment.remittance] + payment.notes { details.add(text: text) }
      // A returned payment names the parties of the payment that it returns.
      let parties =
        isDebit ? [payment.creditor, payment.debtor] : [payment.debtor, payment.creditor]
      for text in parties[parties[0].contains(account) ? 1 : 0] { details.add(party: text) }
      return details
    }
    guard entry.parts.count == 1 else { return entry }
    entry.details.add(entry.parts.removeLast())
    // Many banks repeat the entry's codes in its only payment.
    var single = BankEntry(line: entry.line)
    for (part, continues) in payments[0].codes { single.add(code: part, continues: continues) }
    for code in single.codes { entry.add(code: code.utf8) }
    return entry
  }

  private func finished(_ open: consuming ReadStatement) -> ReadStatement {
    var statement = consume open
    let opening = balances.first { $0.code == "OPBD" } ?? balances.first { $0.code == "PRCD" }
    let closing = balances.last { $0.code == "CLBD" }
    statement.currency = statement.currency ?? balances.first?.amount?.currency
    statement.opening = opening?.amount?.value
    statement.closing = closing?.amount?.value
    // Some banks date the opening balance on the day before the period.
    if let day = opening?.date, statement.from != day + 1 {
      statement.from = day + (opening?.code == "PRCD" ? 1 : 0)
    }
    statement.through = closing?.date ?? statement.through
    if page != (1, true) {
      statement.page = page.number
      statement.isContinued = !page.isLast
    }
    if statement.page == nil, statement.addsUp != true {
      statement.check(count: statedCount, of: "entries") { _ in true }
    }
    for other in [opening, closing].compactMap({ $0?.amount?.currency })
    where other != statement.currency && !other.isEmpty {
      statement.faults.append("a balance is in \(other), not in the account's currency.")
    }
    return statement
  }
}
