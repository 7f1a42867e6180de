import SyncpayClient
import Books
import LedgerRecords
import PaymentFiles
import PlainText

/// What the ledger would do with the rows of a file. Rows with the same problem are one finding, so
/// that its size does not depend on the number of rows.
struct LedgerFindings {
  private struct Key: Hashable {
    let code: String
    let account: AccountKey?
    let currency: String?
  }

  private struct Finding {
    let reason: String
    var count: Int = 0
    /// The position of the last row, which may have the problem in several legs.
    var lastRow: Int?
    var rows: [(line: Int, id: String)] = []
  }

  /// The code of rows whose ids an earlier rejection has used up.
  static let usedUpCode: String = "id_used_up"
  /// The maximum number of rows that a finding lists: in general, and if each row must be
  /// corrected.
  private static let rowCountMax: (usual: Int, ids: Int) = (10, 10_000)
  /// The maximum number of findings with one code that are printed for display.
  private static let shownCountMax: Int = 100

  /// The rows that the ledger has already.
  var made = RowSet()
  /// The rows that pass only with `force`.
  var forced = RowSet()
  /// The rows that have a finding.
  private(set) var rejected = RowSet()
  /// The accounts that would be opened, in ascending order.
  var opened: [AccountKey] = []
  /// The number of accounts whose limits were not checked, because the client may not read them.
  var uncheckedCount: Int = 0
  /// For a history: the minor units that its new rows send from accounts with a spending limit.
  var spending: [AccountKey: Int128] = [:]
  private var order: [Key] = []
  private var all: [Key: Finding] = [:]

  private let noun: RowNoun

  init(_ survey: FileSurvey) { noun = RowNoun(survey) }

  func has(_ code: OutcomeCode) -> Bool { order.contains { $0.code == code.name } }

  /// Adds a row to a finding. `reason` is that of its first row.
  mutating func add(
    _ payment: ReadPayment, row: Int, code: String, account: AccountKey? = nil,
    currency: String? = nil, reason: @autoclosure () -> String
  ) {
    let key = Key(code: code, account: account, currency: currency ?? account?.currency.code)
    if all[key] == nil {
      order.append(key)
      all[key] = Finding(reason: reason())
    }
    guard all[key]?.lastRow != row else { return }
    all[key]?.lastRow = row
    rejected.insert(row)
    all[key]?.count += 1
    let countMax: Int = Self.concernsIDs(code) ? Self.rowCountMax.ids : Self.rowCountMax.usual
    if all[key]?.rows.count ?? 0 < countMax {
      all[key]?.rows.append((payment.line, payment[.transactionID]))
    }
  }

  private static func concernsIDs(_ code: String) -> Bool {
    code == usedUpCode || code == OutcomeCode.idReused.name
  }

  /// The findings and a summary, for display.
  var lines: [String] {
    var lines: [String] = []
    var counts: [String: Int] = [:]
    for key in order {
      counts[key.code, default: 0] += 1
      guard let finding = all[key], counts[key.code] ?? 0 <= Self.shownCountMax else { continue }
      let rows: [String] =
        finding.rows.map { "line \($0.line)" + ($0.id.isEmpty ? "" : " (\($0.id))") }
        + (finding.count > finding.rows.count ? ["…"] : [])
      lines.append("\(noun.counted(finding.count)): \(finding.reason) (\(key.code))")
      lines +=
        Self.concernsIDs(key.code) ? rows.map { "  " + $0 } : ["  " + rows.joined(separator: ", ")]
    }
    for (code, count) in counts.sorted(by: <) where count > Self.shownCountMax {
      lines.append(
        "\(count - Self.shownCountMax) more accounts have \(code); --format json lists all.")
    }
    if !opened.isEmpty {
      let names: [String] = opened.prefix(10).map { "\($0.text) in \($0.currency.code)" }
      lines.append(
        "New accounts (\(ReportText.grouped(opened.count))): "
          + (names + (opened.count > names.count ? ["…"] : [])).joined(separator: ", "))
    }
    if uncheckedCount > 0 {
      lines.append(
        "The limits of \(ReportText.count(uncheckedCount, "account")) were not checked, because"
          + " that needs read:balance.")
    }
    return lines + [summary]
  }

  private var sortedSpending: [(account: AccountKey, amount: String)] {
    spending.sorted { $0.key < $1.key }.map {
      ($0.key, Amount.text(minorUnits: $0.value, currency: $0.key.currency))
    }
  }

  /// Why a history that counts against spending limits is refused, or nil if it does not.
  var spendingObjection: String? {
    guard !spending.isEmpty else { return nil }
    let listed: [String] = sortedSpending.prefix(10).map {
      "\($0.amount) \($0.account.currency.code) of \($0.account.text)"
    }
    return "the rows count against today's spending limits, whatever their dates. They use up "
      + (listed + (spending.count > listed.count ? ["…"] : [])).joined(separator: ", ")
      + ". Remove those limits now and set them after the import, or pass --use-spending-limits."
  }

  private var summary: String {
    let count: String =
      rejected.count == 0 ? "no " + noun.form(for: 1) : noun.counted(rejected.count)
    return "At present \(count) would be rejected."
      + (made.count == 0 ? "" : " The ledger already has \(noun.counted(made.count)).")
      + (forced.count == 0 ? "" : " Force is used for \(noun.counted(forced.count)).")
  }

  var json: JSONDocument {
    let findings: [JSONDocument] = order.compactMap { key in
      guard let finding = all[key] else { return nil }
      return JSONDocument(present: [
        ("code", .string(key.code)), ("account", key.account.map { .string($0.text) }),
        ("currency", key.currency.map { .string($0) }), ("reason", .string(finding.reason)),
        ("count", .number("\(finding.count)")),
        (
          "rows",
          .array(
            finding.rows.map { ["line": .number("\($0.line)"), "transaction_id": .string($0.id)] })
        ),
      ])
    }
    return [
      "rejected": .number("\(rejected.count)"), "made_before": .number("\(made.count)"),
      "forced": .number("\(forced.count)"), "unchecked_accounts": .number("\(uncheckedCount)"),
      "new_accounts": .array(
        opened.map { ["account": .string($0.text), "currency": .string($0.currency.code)] }),
      "findings": .array(findings),
      "spending": .array(
        sortedSpending.map {
          [
            "account": .string($0.account.text), "currency": .string($0.account.currency.code),
            "amount": .string($0.amount),
          ]
        }),
    ]
  }
}
