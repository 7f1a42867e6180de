import Books
import LedgerRecords
package import PaymentFiles
import PlainText
import Reports

/// The output of `reconcile --show`: the parsed statements and their inconsistencies.
package struct StatementListing {
  private let statements: [ReadStatement]
  private var problems: [String] = []
  private var notes: [String] = []

  package init(_ statements: [ReadStatement]) {
    self.statements = statements
    let accounts = Dictionary(grouping: statements.indices) {
      [statements[$0].account.map(MatchText.plain), statements[$0].currency.map { Array($0.utf8) }]
    }
    for places in accounts.values.sorted(by: { $0[0] < $1[0] }) {
      let series = StatementSeries(places.map { statements[$0] })
      problems += series.problems
      notes += series.notes
    }
    notes += OmittedRows(statements).notes
  }

  package func text(_ form: ReportForm) -> [UInt8] {
    switch form {
    case .table: page.text
    case .html: page.html
    case .json: json + [0x0a]
    case .csv: csv
    }
  }

  /// The remarks that do not fit into the CSV output.
  package var remarks: [String] { problems + notes }

  private var json: [UInt8] {
    JSONWriter.object(capacity: 4096) { json in
      json.member("statements", list: statements) { json, statement in
        json.object { json in
          json.member("file", statement.file)
          json.member("line", statement.line)
          json.member("format", statement.format.rawValue)
          json.nullable("account", statement.account)
          json.nullable("currency", statement.currency)
          json.nullable("from", statement.from?.description)
          json.nullable("through", statement.through?.description)
          json.nullable("opening", statement.opening?.text(in: statement.currency))
          json.nullable("closing", statement.closing?.text(in: statement.currency))
          json.key("adds_up")
          if let addsUp = statement.addsUp { json.boolean(addsUp) } else { json.null() }
          json.member("entries", list: statement.entries) { json, entry in
            json.object { Self.write(entry, entry.currency ?? statement.currency, to: &$0) }
          }
        }
      }
      json.member("problems", list: problems) { $0.string($1) }
      json.member("notes", list: notes) { $0.string($1) }
      OmittedRows(statements).write(to: &json)
    }
  }

  private static func write(_ entry: BankEntry, _ currency: String?, to json: inout JSONWriter) {
    func write(_ details: BankDetails, to json: inout JSONWriter) {
      json.nullable("end_to_end_id", details.endToEndID)
      json.member("references", list: details.references) { $0.string($1) }
      json.nullable("party", details.party.joined(separator: " "))
      json.nullable("text", details.texts.joined(separator: " | "))
    }
    json.member("line", entry.line)
    json.member("date", entry.date.description)
    json.nullable("value_date", entry.valueDate?.description)
    json.member("amount", entry.amount.text(in: currency))
    json.nullable("currency", currency)
    json.member("status", entry.status)
    json.nullable("bank_reference", entry.bankReference)
    json.member("codes", list: entry.codes) { $0.string($1) }
    write(entry.details, to: &json)
    json.member("parts", list: entry.parts) { json, part in
      json.object { json in
        json.nullable("amount", part.amount?.text(in: currency))
        write(part, to: &json)
      }
    }
  }

  private var csv: [UInt8] {
    var bytes = Array("account,date,value_date,amount,currency,status,bank_reference,text\r\n".utf8)
    for statement in statements {
      for entry in statement.entries {
        let currency = entry.currency ?? statement.currency
        let cells = [
          statement.account, entry.date.description, entry.valueDate?.description,
          entry.amount.text(in: currency), currency, entry.status, entry.bankReference,
          entry.details.summary,
        ]
        bytes.appendCSV(cells, amounts: [3])
      }
    }
    return bytes
  }

  private var page: ReportPage {
    let sections = statements.map { statement in
      let hasCodes: Bool = statement.entries.contains { !$0.codes.isEmpty }
      func money(_ amount: BankAmount?) -> String {
        amount?.text(in: statement.currency) ?? "not given"
      }
      let days = statement.from.map { ", \($0) through \(statement.through ?? $0)" } ?? ""
      return ReportSection(
        "\(statement.place): \(statement.format.rawValue) of"
          + " \(statement.account ?? "an unnamed account") in"
          + " \(statement.currency ?? "an unnamed currency")"
          + "\(days). Opening \(money(statement.opening)), booked \(money(statement.bookedSum)),"
          + " closing \(money(statement.closing)).",
        titles: [">date", ">amount", "status"] + (hasCodes ? ["code"] : []) + ["text"],
        rows: statement.entries.map { entry in
          let amount = entry.amount.text(in: entry.currency ?? statement.currency)
          let parts = entry.parts.isEmpty ? "" : "(\(entry.parts.count) payments) "
          return [
            entry.date.description, amount + (entry.currency.map { " " + $0 } ?? ""), entry.status,
          ] + (hasCodes ? [entry.codes.joined(separator: " ")] : [])
            + [(parts + entry.details.summary).shortened(to: 100)]
        })
    }
    return ReportPage(
      title: ReportText.count(statements.count, "statement"),
      sections: sections + remarks.map { .init($0) })
  }
}

extension BankEntry {
  fileprivate var status: String { isBooked ? "booked" : "pending" }
}
