import TerminalKit
import SyncpayClient
import LedgerRecords
import PaymentFiles
import PlainText

/// What reports call the part of a file that becomes one operation.
struct RowNoun {
  private let isEntry: Bool

  init(_ survey: FileSurvey) { isEntry = survey.isJournal }

  func form(for count: Int) -> String {
    count == 1 ? isEntry ? "entry" : "row" : isEntry ? "entries" : "rows"
  }

  /// Returns a text such as `1,200 rows`.
  func counted(_ count: Int) -> String { "\(ReportText.grouped(count)) \(form(for: count))" }
}

extension FileSurvey {
  private var sortedTotals: [(currency: Currency, count: Int, sum: String)] {
    totals.sorted { $0.key < $1.key }.map {
      ($0.key, $0.value.count, Amount.text(minorUnits: $0.value.minorUnits, currency: $0.key))
    }
  }

  /// The count and the sums, as a dry run and a real one print them.
  var sentence: String {
    var parts = sortedTotals.map {
      "\($0.count) payment\($0.count == 1 ? "" : "s") of \($0.sum) \($0.currency.code)"
    }
    if repeatedCount > 0 { parts.append("\(repeatedCount) repeated") }
    if refusedCount > 0 { parts.append("\(refusedCount) not allowed") }
    return "\(rowCount) \(RowNoun(self).form(for: rowCount))"
      + (parts.isEmpty ? "" : ": " + parts.joined(separator: ", ")) + "."
      + (leftOutCount == 0
        ? ""
        : " --only leaves out \(ReportText.count(leftOutCount, isJournal ? "line" : "more row")).")
  }

  /// Prints the skipped lines and the warnings on standard error.
  func warn() {
    for (line, reason) in skipped { Terminal.complain("line \(line) is not paid: \(reason).") }
    for warning in warnings { Terminal.complain("warning: \(warning)") }
  }

  /// The count and the sum of each currency.
  var totalsJSON: JSONDocument {
    .array(
      sortedTotals.map {
        [
          "currency": .string($0.currency.code), "count": .number("\($0.count)"),
          "sum": .number($0.sum),
        ]
      })
  }

  /// Adds the fields `skipped` and `left_out` to an object, if there are such lines and rows.
  func addingSkipped(to given: JSONDocument) -> JSONDocument {
    let json: JSONDocument =
      leftOutCount == 0 ? given : given.setting(["left_out"], to: .number("\(leftOutCount)"))
    let lines: [JSONDocument] = skipped.map {
      ["line": .number("\($0.line)"), "reason": .string($0.reason)]
    }
    return lines.isEmpty ? json : json.setting(["skipped"], to: .array(lines))
  }

  /// Throws if the file is not what `--expect-count` and `--expect-total` say.
  func require(_ options: PaymentFileOptions, mark: DecimalMark?) throws(FileFault) {
    func differs(_ option: String) -> FileFault {
      FileFault("\(option) does not match the file, which has \(sentence)")
    }
    if let count = options.expectCount, count != rowCount {
      throw differs("--expect-count \(count)")
    }
    guard !options.expectTotal.isEmpty else { return }
    var expected: [String: String] = [:]
    for text in options.expectTotal {
      let isLetter = { (character: Character) in character.isASCII && character.isLetter }
      var named = text.filter(isLetter)
      var digits = text.filter { !isLetter($0) && $0 != "=" && $0 != ":" }
      // A code may have digits.
      if text.first.map(isLetter) == true,
        let mark = text.firstIndex(where: { $0 == "=" || $0 == ":" })
      {
        named = NameText.trimmed(String(text[..<mark]))
        digits = String(text[mark...].dropFirst())
      }
      let only = totals.count > 1 ? nil : (totals.keys.first ?? .usd).code
      guard let code = named.isEmpty ? only : named.uppercased(),
        Currency(code: code.utf8, exponent: 0) != nil,
        let amount = AmountText(Array(digits.utf8)), expected[code] == nil
      else {
        throw FileFault(
          "--expect-total '\(text)': specify one sum for each currency, like EUR=1330.50. "
            + "The file has \(sentence)")
      }
      let number: [UInt8]
      let decimals = totals.keys.first { $0.code == code }?.exponent
      do { number = try amount.number(in: code, decimals: decimals, mark: mark) } catch {
        throw FileFault("--expect-total: \(error.message)")
      }
      expected[code] = String(decoding: number, as: UTF8.self)
    }
    let found = Dictionary(uniqueKeysWithValues: sortedTotals.map { ($0.currency.code, $0.sum) })
    let codes = Set(found.keys).union(expected.keys)
    guard codes.allSatisfy({ Amount.areEqual(found[$0] ?? "0", expected[$0] ?? "0") }) else {
      throw differs("--expect-total " + options.expectTotal.joined(separator: ", "))
    }
  }
}

extension PaymentFile {
  /// Prints what `--dry-run` shows. `ledger` is a further member in JSON.
  mutating func showDryRun(_ format: OutputFormat, ledger: JSONDocument? = nil) throws(FileFault) {
    let (survey, first) = (survey, try next(countMax: 5).flatMap(\.legs))
    guard format == .table else {
      let rows = first.map { payment in
        let fields = Self.fields.map {
          JSONDocument.Member(name: $0.rawValue, value: .string(payment.shown($0)))
        }
        let date = JSONDocument.Member(name: Self.dateField, value: .string(payment.valueDate))
        return JSONDocument.object(
          [.init(name: "line", value: .number("\(payment.line)"))] + fields
            + (hasDates ? [date] : []))
      }
      let refused: [JSONDocument] = survey.firstRefused.map {
        ["line": .number("\($0.line)"), "reason": .string($0.reason)]
      }
      let document: JSONDocument = [
        "dialect": .string(dialect), "first_rows": .array(rows),
        "payments": .number("\(survey.rowCount)"), "totals": survey.totalsJSON,
        "repeated": .number("\(survey.repeatedCount)"),
        "not_allowed": .number("\(survey.refusedCount)"), "first_not_allowed": .array(refused),
      ]
      let whole: JSONDocument = ledger.map { document.setting(["ledger"], to: $0) } ?? document
      return Terminal.data(survey.addingSkipped(to: whole).description)
    }
    Terminal.line("Read as \(dialect).".printable)
    var table = TextTable(
      [.init("line", .right)]
        + (Self.columns + (hasDates ? [Self.dateField] : [])).map {
          .init($0, $0 == "amount" ? .right : .left)
        })
    for payment in first {
      table.add(
        ["\(payment.line)"] + Self.fields.map(payment.shown) + (hasDates ? [payment.valueDate] : [])
      )
    }
    if !first.isEmpty { Terminal.show(table) }
    for (line, reason) in survey.firstRefused {
      Terminal.line("line \(line): not allowed: \(reason)".printable)
    }
    Terminal.line(survey.sentence)
  }
}

extension ReadPayment {
  /// Returns a field as a node would record it.
  fileprivate func shown(_ field: FileField) -> String {
    guard let draft = try? drafts().first else { return self[field].printable }
    return switch field {
    case .amount: Amount.text(minorUnits: draft.amountMinorUnits, currency: draft.currency)
    case .currency: draft.currency.code
    case .sender, .receiver: NameText.trimmed(self[field])
    case .transactionID, .reference, .account, .debit, .credit, .sign: self[field]
    }
  }
}
