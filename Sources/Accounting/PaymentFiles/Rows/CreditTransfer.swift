import Bytes
import LedgerRecords
import PlainText

/// What a pain.001 says of a payment besides its fields.
package final class CreditTransfer: Sendable {
  /// The keys of the metadata with the file's `MsgId`, and with a digest of all its payments.
  package static let messageKey: String = "message_id"
  package static let digestKey: String = "file_digest"

  /// The file's `MsgId`, or a hash of one that is longer than the standard allows.
  package let messageID: String
  /// The first part of the payment's id. The rest counts how often this stem has occurred in the
  /// file.
  package let stem: String, place: Int
  /// Whether the payment has no meaningful `EndToEndId`, so that other payments probably have the
  /// same stem.
  package let isUnnamed: Bool
  /// The day on which the payment is due or its file was made, whichever is later, or empty if
  /// neither is given.
  package let day: String
  /// The ids that the payment has if its debtor's IBAN is spelled otherwise; only for the first
  /// payments.
  package let otherIDs: [[UInt8]]
  /// The metadata to store with the payment. The same id with other metadata counts as another
  /// payment.
  let metadata: [(key: StaticString, value: [UInt8])]
  /// The values that release 1.2.0 read differently.
  let earlier: [(FileField, [UInt8])]

  init(
    messageID: String, stem: String, place: Int, isUnnamed: Bool, day: String, otherIDs: [[UInt8]],
    metadata: [(key: StaticString, value: [UInt8])],
    earlier: [(FileField, [UInt8])]
  ) {
    self.messageID = messageID
    self.stem = stem
    self.place = place
    self.isUnnamed = isUnnamed
    self.day = day
    self.otherIDs = otherIDs
    self.metadata = metadata
    self.earlier = earlier
  }
}

/// Builds a row from the XML texts of one payment, which are keyed by their element paths.
struct CreditTransferFields {
  typealias Texts = [String: [UInt8]]

  /// The paths of an account number in all versions of pain.001. The first one that is present is
  /// used.
  private static let accountNumberPaths = [
    "Id/IBAN", "Id/Othr/Id", "Id/BBAN", "Id/UPIC", "Id/PrtryAcct/Id", "Prxy/Id",
  ]
  /// The forms of a bank's code; the first two are BICs.
  private static let bankCodePaths = [
    "BICFI", "BIC", "ClrSysMmbId/MmbId", "ClrSysMmbId/Id", "ClrSysMmbId/Prtry",
  ].map { "FinInstnId/" + $0 }
  /// The ways to say what kind of number an account has.
  private static let schemes: [String] = [
    "Id/Othr/SchmeNm/Cd", "Id/Othr/SchmeNm/Prtry", "Prxy/Tp/Cd", "Prxy/Tp/Prtry",
  ]
  private static let issuer: String = "Id/Othr/Issr"
  /// The elements that are joined to form a payment's reference, in that order.
  static let remittance = [
    "Strd/CdtrRefInf/Ref", "Strd/CdtrRefInf/CdtrRef", "Strd/RfrdDocInf/Nb",
    "Strd/RfrdDocInf/RfrdDocNb", "Ustrd", "Strd/AddtlRmtInf",
  ].map { "RmtInf/" + $0 }
  /// The element paths that are read, apart from those in ``remittance``.
  static let paths =
    ["Dbtr", "Cdtr"].flatMap { party in
      paths(of: party)
    }
    + ["GrpHdr/MsgId", "GrpHdr/CreDtTm", "PmtInfId", "PmtId/EndToEndId"]

  private static func paths(of party: String) -> [String] {
    (accountNumberPaths + schemes + [issuer]).map { "\(party)Acct/\($0)" }
      + bankCodePaths.map { "\(party)Agt/\($0)" }
  }

  private let ignored: [String]
  private let allowsSimilarNames: Bool
  private var repeats: [Digest256: Int] = [:]
  /// For each kind of bank code and each account number other than an IBAN: the bank with which it
  /// first appeared, and that line.
  private var firstBanks: [[UInt8]: (code: [UInt8], line: Int)] = [:]

  init(_ options: ReadingOptions) throws(FileFault) {
    ignored = options.ignoredColumns.map(PaymentField.simpleName)
    allowsSimilarNames = options.allowsSimilarNames
    guard options.columns.isEmpty,
      ignored.allSatisfy(["sender", "reference", "reqdexctndt"].contains)
    else {
      throw FileFault(
        "a pain.001 has no columns: omit --column. --ignore-column may name sender, "
          + "reference and ReqdExctnDt.")
    }
  }

  func ignores(_ name: String) -> Bool { ignored.contains(name) }

  /// Returns the payment's row without its amount. `due` is the execution date of its block.
  mutating func row(
    _ own: Texts, block: Texts, message: Texts, due: [UInt8], line: Int, _ remarks: inout Remarks
  ) throws(FileFault) -> FileRow {
    let sender = try account("Dbtr", in: block, line: line, &remarks)
    let receiver = try account("Cdtr", in: own, line: line, &remarks)
    guard let name = message["GrpHdr/MsgId"], !name.isEmpty else {
      throw FileFault(line: line, "this payment has no MsgId before it.")
    }
    let endToEnd = own["PmtId/EndToEndId"] ?? []
    let isUnnamed =
      ["", "NOTPROVIDED", "NA", "NONREF"].contains(endToEnd.text.uppercased().filter(\.isLetter))
      && !endToEnd.contains(where: \.isDigit)
    // HAZARD: these are the ids of 1.2.0. With others, its files would be paid again.
    func digest(_ debtor: [UInt8]) -> Digest256 {
      let named = debtor + [0] + name + [0] + endToEnd
      return Digest256Hasher.digest(named.span.bytes)
    }
    func stem(_ digest: Digest256) -> String { "pain-\(digest.hexadecimal.prefix(32))-" }
    let named = digest(sender.written)
    repeats[named, default: 0] += 1
    let place = repeats[named, default: 0]
    let others =
      repeats.count > 256 ? [] : Self.ibanSpellings(of: sender.name).filter { $0 != sender.written }
    let day = max(due.text, Array(message["GrpHdr/CreDtTm", default: []].prefix(10)).text)
    var metadata: [(key: StaticString, value: [UInt8])] = [
      ("end_to_end_id", isUnnamed ? [] : Self.truncated(endToEnd, byteCount: 140)),
      ("payment_information_id", Self.truncated(block["PmtInfId"] ?? [], byteCount: 140)),
      ("requested_date", Array(day.utf8)),
    ]
    var row = FileRow(line: line)
    row[.transactionID] = Cell(bytes: Array((stem(named) + String(place)).utf8))
    row[.sender] = ignores("sender") ? nil : Cell(bytes: sender.name)
    row[.receiver] = Cell(bytes: receiver.name)
    if !ignores("reference") {
      let text = Self.text(Self.remittance, in: own, or: isUnnamed ? [] : endToEnd)
      let kept = Array(
        String(text.text.unicodeScalars.prefix(NameText.referenceScalarCountMax)).utf8)
      let rest = Self.truncated(Array(text.dropFirst(kept.count)), byteCount: 600)
      row[.reference] = Cell(bytes: kept)
      metadata.append(("reference_rest", rest))
      if kept.count < text.count {
        remarks.warn(
          "line \(line): the reference has its first \(NameText.referenceScalarCountMax)"
            + " characters, and the metadata "
            + (kept.count + rest.count < text.count ? "some more." : "the rest."))
      }
    }
    let earlier = Self.text(["RmtInf/Strd/CdtrRefInf/Ref", "RmtInf/Ustrd"], in: own, or: endToEnd)
    row.transfer = CreditTransfer(
      messageID: name.count <= 35
        ? name.text : String(Digest256Hasher.digest(name.span.bytes).hexadecimal.prefix(35)),
      stem: stem(named), place: place, isUnnamed: isUnnamed, day: day,
      otherIDs: others.map { Array((stem(digest($0)) + String(place)).utf8) },
      metadata: metadata.filter { !$0.value.isEmpty },
      earlier: [(.reference, earlier), (.receiver, receiver.written)]
        + (ignores("sender") ? [] : [(.sender, sender.written)]))
    return row
  }

  /// The usual ways to write an IBAN, or none for another name.
  private static func ibanSpellings(of name: [UInt8]) -> [[UInt8]] {
    guard IBAN(name) != nil else { return [] }
    let groups = stride(from: 0, to: name.count, by: 4).map { name[$0...].prefix(4) }
    return [name, Array(groups.joined(separator: [0x20]))].flatMap {
      [$0, Array($0.text.lowercased().utf8)]
    }
  }

  /// Lines and indentation inside an element are no part of the text.
  private static func text(_ paths: [String], in texts: Texts, or other: [UInt8]) -> [UInt8] {
    let found = paths.compactMap { texts[$0] }.filter { !$0.isEmpty }
    return Array(
      (found.isEmpty ? [other] : found).flatMap { $0.split { $0.isBlank } }.joined(separator: [0x20]
      ))
  }

  /// Shortens UTF-8 text without splitting a character.
  private static func truncated(_ text: [UInt8], byteCount: Int) -> [UInt8] {
    guard text.count > byteCount else { return text }
    return Array(text[..<(text[...byteCount].lastIndex { $0 & 0xc0 != 0x80 } ?? 0)])
  }

  private mutating func account(
    _ party: String, in texts: Texts, line: Int, _ remarks: inout Remarks
  ) throws(FileFault) -> (name: [UInt8], written: [UInt8]) {
    guard
      let form = Self.accountNumberPaths.first(where: {
        texts["\(party)Acct/\($0)"]?.isEmpty == false
      }),
      let written = texts["\(party)Acct/\(form)"]
    else { throw FileFault(line: line, "this payment has no \(party)Acct.") }
    if let iban = IBAN(written), form == Self.accountNumberPaths[0] || iban.isValid {
      return (iban.compact, written)
    }
    // These values distinguish two accounts that have the same number.
    var marks: [(kind: UInt8, name: String, code: [UInt8])] = []
    for (kind, path) in Self.bankCodePaths.enumerated() {
      guard let given = texts["\(party)Agt/\(path)"], !given.isEmpty else { continue }
      // The rest of a BIC names a branch.
      let code = kind < 2 ? Array(given.prefix(8)) : given.filter { !$0.isBlank && $0 != 0x2d }
      marks.append((kind < 2 ? 0 : 1, "is at the bank", code))
    }
    let scheme: [UInt8]? = Self.schemes.filter { $0.first == form.first }
      .compactMap { texts["\(party)Acct/\($0)"] }.first
    let usual: String = ["Id/Othr/Id", "Id/BBAN"].contains(form) ? "BBAN" : form
    marks.append((2, "has the scheme", Array((scheme?.text.uppercased() ?? usual).utf8)))
    if let code = texts["\(party)Acct/\(Self.issuer)"] { marks.append((3, "has the issuer", code)) }
    for (kind, name, code) in marks {
      let key: [UInt8] = [kind] + written
      guard let first = firstBanks[key] else {
        firstBanks[key] = (code, line)
        continue
      }
      guard first.code != code else { continue }
      let text =
        "line \(line): the account \(written.shown) \(name) \(code.shown), and in line "
        + "\(first.line) \(kind < 2 ? "at " : "")\(first.code.shown). Both would become the "
        + "same account in the ledger."
      guard allowsSimilarNames else {
        throw FileFault(
          text + " Use IBANs, add the bank's code to the account numbers, or pass "
            + "--allow-similar-names.")
      }
      remarks.warn(text)
    }
    return (written, written)
  }
}
