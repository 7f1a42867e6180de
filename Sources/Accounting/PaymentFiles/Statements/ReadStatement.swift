package import LedgerRecords

/// What a bank says of one account in one period. Credits are positive.
package struct ReadStatement: Sendable {
  package enum Format: String, Sendable {
    case report = "camt.052"
    case statement = "camt.053"
    case notification = "camt.054"
    case mt940 = "MT940"
    case bai2 = "BAI2"
    case ofx = "OFX"
    case csv = "CSV"
  }

  package let format: Format
  /// The name of the statement's file, and the line on which it begins.
  package var file = ""
  package let line: Int
  package var account: String?
  package var currency: String?
  /// The bank's running number of the statement.
  package var number: Int?
  /// For camt, the statement's id, and its page if it has several. A page may lack the balances.
  package var id = ""
  package var page: Int?
  /// Whether the bank says that a further page follows.
  package var isContinued = false
  package var opening: BankAmount?
  package var closing: BankAmount?
  /// Whether ``closing`` is the balance of another day than the statement's last, so that it cannot
  /// be compared.
  package var isClosingOfOtherDay = false
  /// The statement's first and its last day. Invariant: they include the days of the booked
  /// entries.
  package var from: Day?
  package var through: Day?
  /// The entries, in the order in which the bank has booked them.
  package var entries: [BankEntry] = []
  /// The statement's inconsistencies, apart from those of its balances.
  package var faults: [String] = []
  /// Further remarks about the statement, for the user.
  package var notes: [String] = []
  /// The lines of the rows that are no entries.
  package private(set) var omitted: [Omission: [Int]] = [:]
  /// Whether syncpay has written the statement, so that it has the signs of the ledger's account.
  package var isOwn = false
  /// Whether the format, an option or a layout says which amounts are debits.
  package var areSignsStated: Bool = true

  package init(_ format: Format, line: Int) {
    self.format = format
    self.line = line
  }

  package var bookedSum: BankAmount {
    entries.reduce(.zero) { $1.isBooked ? $0 + $1.amount : $0 }
  }

  /// Whether the entries lead from the opening to the closing balance, or nil if a balance is
  /// missing.
  package var addsUp: Bool? {
    guard let opening, let closing else { return nil }
    return opening + bookedSum == closing
  }

  /// Takes the balances that the user has stated.
  package mutating func state(opening: BankAmount?, closing: BankAmount?) {
    let own: [BankAmount?] = [self.opening, isClosingOfOtherDay ? nil : self.closing]
    for (name, (own, stated)) in zip(["opening", "closing"], zip(own, [opening, closing])) {
      guard let own, let stated, own != stated else { continue }
      faults.append(
        "its \(name) balance is \(own.text(in: currency)), and --\(name)-balance says "
          + "\(stated.text(in: currency)).")
    }
    self.opening = opening ?? self.opening
    self.closing = closing ?? self.closing
    if closing != nil { isClosingOfOtherDay = false }
    for place in entries.indices {
      if opening != nil { entries[place].isBeforeBalances = false }
      if closing != nil { entries[place].isAfterBalances = false }
    }
  }

  /// Notes a fault unless the statement has as many entries as it states.
  mutating func check(count stated: Int?, of kind: String, where isCounted: (BankEntry) -> Bool) {
    let count = entries.count(where: isCounted)
    if let stated, stated != count {
      faults.append("the statement declares \(stated) \(kind), but contains \(count).")
    }
  }

  mutating func leaveOut(_ reason: Omission, line: Int) {
    omitted[reason, default: []].append(line)
  }

  /// The statement's file and line, for messages.
  package var place: String { "\(file), line \(line)" }
}

/// Why a row of a file is not compared with the ledger.
package enum Omission: String, CaseIterable, Sendable {
  case balance, total, pending, investment
  case noAmount = "no_amount"
  /// The user chose to skip the row.
  case stated = "skipped"
  case otherAccount = "other_account"
  case otherPeriod = "other_period"
  /// Another statement has the same entry.
  case repeated
  /// A notification has the entry, but the statement of its day does not.
  case announced
}

/// One line of a statement.
package struct BankEntry: Sendable {
  package let line: Int
  /// The day on which the bank has booked the entry.
  package var date = Day.first
  package var valueDate: Day?
  package var amount = BankAmount.zero
  /// The entry's currency, or nil if it is the account's. For another currency, ``accountAmount``
  /// has the converted amount if the bank states it.
  package var currency: String?
  package var accountAmount: BankAmount?
  /// `isBooked` is false if the entry is pending, or only announced.
  package var isBooked = true
  /// The bank's own id. Many banks repeat it.
  package var bankReference = ""
  /// The bank's codes for the kind of transaction, such as `ACMT/MDOP/CHRG` or `NCHG`.
  package private(set) var codes: [String] = []
  package var details = BankDetails()
  /// The texts among the details that describe the account, and not the entry.
  package var accountTexts: [String] = []
  /// The payments of a batch, if the bank lists two or more.
  package var parts: [BankDetails] = []
  /// The number of the payments of a batch, if the bank states it.
  package var partCount: Int?
  /// Whether a CSV file has the entry before the first or after the last of its balances. The
  /// statement's own balance is then only computed, and confirms nothing.
  package var isBeforeBalances: Bool = false
  package var isAfterBalances: Bool = false
  /// Whether the entry's type, such as `DEBIT`, contradicts the sign of its amount.
  package var hasOtherType: Bool = false

  package init(line: Int) { self.line = line }

  /// Adds a code. With `continues`, it is the next part of the last one.
  mutating func add(code bytes: some Collection<UInt8>, continues: Bool = false) {
    let code: String = Array(bytes).bankText(byteCountMax: 64)
    guard !code.isEmpty, codes.count < 8 else { return }
    if continues, let last = codes.last, last.utf8.count < 64 {
      codes[codes.count - 1] = last + "/" + code
    } else if !codes.contains(code) {
      codes.append(code)
    }
  }
}

/// What identifies an entry, or one payment of a batch.
package struct BankDetails: Sendable {
  /// The maximum number of texts, and most references, that are kept.
  private static let countMax = 24

  /// The payer's id of the payment, or empty if there is none.
  package private(set) var endToEndID = ""
  /// Other ids that the payer has given: of the batch, the instruction, the invoice, the cheque.
  package private(set) var references: [String] = []
  /// The other party's name, and the number of its account.
  package private(set) var party: [String] = []
  package private(set) var texts: [String] = []
  /// The signed amount, if this is one payment of a batch.
  package var amount: BankAmount?

  package init() {}

  package mutating func set(endToEndID bytes: [UInt8]) {
    if let id = Self.id(bytes) { endToEndID = id }
  }

  package mutating func add(reference bytes: [UInt8]) { Self.add(Self.id(bytes), to: &references) }
  package mutating func add(party bytes: [UInt8]) { Self.add(Self.text(bytes), to: &party) }
  package mutating func add(text bytes: [UInt8]) { Self.add(Self.text(bytes), to: &texts) }

  /// Merges the details of an entry's only payment, which take precedence.
  mutating func add(_ only: BankDetails) {
    endToEndID = only.endToEndID
    party = only.party
    references = only.references + references.filter { !only.references.contains($0) }
    texts = only.texts + texts.filter { !only.texts.contains($0) }
  }

  private static func add(_ text: String?, to list: inout [String]) {
    if let text, list.count < countMax, !list.contains(text) { list.append(text) }
  }

  private static func text(_ bytes: [UInt8]) -> String? {
    let text = bytes.bankText()
    return text.isEmpty ? nil : text
  }

  /// Returns an id, or nil for the placeholders with which banks say that there is none.
  static func id(_ bytes: [UInt8]) -> String? {
    guard bytes.count <= 16, !bytes.contains(where: \.isDigit) else { return text(bytes) }
    let letters = bytes.map { $0 & 0xdf }.filter { $0 &- 0x41 < 26 }.text
    return ["", "NOTPROVIDED", "NONREF", "NOREF", "NA", "NONE"].contains(letters)
      ? nil : text(bytes)
  }
}

extension [UInt8] {
  /// The text without leading or trailing white space.
  var bankValue: [UInt8] { Cell(bytes: self).trimmed }

  /// Returns the text in one line, with single spaces.
  func bankText(byteCountMax: Int = 1024) -> String {
    var plain: [UInt8] = []
    plain.reserveCapacity(count)
    for byte in self {
      if plain.count >= byteCountMax, byte & 0xc0 != 0x80 { break }
      if byte > 0x20, byte != 0x7f {
        plain.append(byte)
      } else if plain.last ?? 0x20 != 0x20 {
        plain.append(0x20)
      }
    }
    if plain.last == 0x20 { plain.removeLast() }
    return plain.text
  }
}
