import Books
import PlainText
import LedgerRecords
import PaymentFiles
import Reports

extension Reconciliation {
  package func text(_ form: ReportForm) -> [UInt8] {
    switch form {
    case .table: page(textWidth: 60).text
    case .html: page(textWidth: 200).html
    case .json: json + [0x0a]
    case .csv: csv
    }
  }

  /// The remarks that do not fit into the CSV output.
  package var remarks: [String] {
    [verdict] + problems + hints + bank.notes
      + (withheld ?? []).map {
        "Withheld: \($0.id), \(money($0.amount)), because \($0.why). To book it: \($0.remedy)"
      }
  }

  /// Returns what all items of a status add to the bank's balance.
  func difference(_ status: Status) -> Int128 {
    items.reduce(0) { $1.status == status ? $0 + $1.difference : $0 }
  }

  /// Returns the age of an unmatched item at the end of the period in days, or nil for a match.
  func age(of item: Item) -> Int? {
    item.status == .matched ? nil : bank.days.upperBound.number - date(of: item).number
  }

  /// The ids by which manual matches refer to the ledger's entries. An operation may have several
  /// entries.
  var ledgerIDs: [String] {
    let counts = Dictionary(ledger.lazy.map { ($0.id, 1) }, uniquingKeysWith: +)
    return ledger.map { counts[$0.id] == 1 ? $0.id : "\($0.id)#\($0.number)" }
  }

  private func money(_ units: Int128) -> String {
    Amount.text(minorUnits: units, currency: bank.currency)
  }

  private var json: [UInt8] {
    let ids = ledgerIDs
    return JSONWriter.object(capacity: 4096) { json in
      json.member("account", mirror.name)
      json.member("currency", bank.currency.code)
      json.member("sign", mirror.sign.rawValue)
      json.member("from", bank.days.lowerBound.description)
      json.member("through", bank.days.upperBound.description)
      json.member("explained", isExplained)
      json.member("problems", list: problems) { $0.string($1) }
      json.member("notes", list: hints + bank.notes) { $0.string($1) }
      json.key("counts")
      json.object { json in
        for status in Status.allCases {
          json.key(utf8: Array(status.rawValue.utf8))
          json.integer(items.count { $0.status == status })
        }
      }
      json.key("balances")
      json.object { json in
        json.nullable("bank_closing", bank.closing.map(money))
        for status in Status.allCases.dropFirst() {
          json.key(utf8: Array(status.rawValue.utf8))
          json.string(money(difference(status)))
        }
        json.member("booked_later", money(remainder.bookedLater))
        json.member("before_period", money(remainder.earlier))
        json.member("in_statements", money(remainder.inStatements))
        json.member("ledger_closing", money(ledgerClosing))
      }
      json.member("items", list: items) { json, item in json.object { write(item, ids, to: &$0) } }
      bank.omitted.write(to: &json)
      guard let withheld else { return }
      json.member("withheld", list: withheld) { json, one in
        json.object { json in
          json.member("id", one.id)
          json.member("date", one.date.description)
          json.member("amount", money(one.amount))
          json.member("why", one.why)
          json.nullable("option", one.option)
        }
      }
    }
  }

  private func write(_ item: Item, _ ids: [String], to json: inout JSONWriter) {
    json.member("status", item.status.rawValue)
    json.nullable("why", item.why)
    json.nullable("note", item.note)
    json.member("age_days", age(of: item))
    json.member("difference", money(item.difference))
    json.member("bank", list: item.bank) { json, place in
      json.object { json in
        let one = bank.items[place]
        json.member("id", one.id)
        json.member("date", one.date.description)
        json.member("amount", money(one.amount))
        json.nullable("bank_reference", one.entry.bankReference)
        json.nullable("text", one.entry.details.summary)
        json.member("codes", list: one.entry.codes) { $0.string($1) }
      }
    }
    json.member("ledger", list: item.ledger) { json, place in
      json.object { json in
        let one = ledger[place]
        json.member("id", ids[place])
        json.member("date", one.date.description)
        json.member("amount", money(one.amount))
        json.member("other_account", one.other)
        json.nullable("reference", one.reference)
      }
    }
  }

  /// The report as CSV. A row has both ids only if they match, so it can be copied into a file of
  /// manual matches.
  private var csv: [UInt8] {
    let header = """
      item,status,why,age_days,difference,bank_id,bank_date,bank_amount,bank_text,ledger_id,\
      ledger_date,ledger_amount,other_account,reference,note\r\n
      """
    var bytes = Array(header.utf8)
    let ids = ledgerIDs
    for (number, item) in items.enumerated() {
      let offset = item.status == .uncertain ? item.bank.count : 0
      let age = age(of: item).map { String($0) }
      for row in 0..<max(item.bank.count, offset + item.ledger.count) {
        let own = item.bank.dropFirst(row).first.map { bank.items[$0] }
        let other = row < offset ? nil : item.ledger.dropFirst(row - offset).first
        let firsts =
          offset > 0 ? (nil, nil) : (item.bank.first.map { bank.items[$0] }, item.ledger.first)
        let entry = other.map { ledger[$0] }
        let start = [
          "\(number + 1)", item.status.rawValue, item.why, age,
          row == 0 ? money(item.difference) : nil,
        ]
        let left = [
          (own ?? firsts.0)?.id, own?.date.description, own.map { money($0.amount) },
          own?.entry.details.summary,
        ]
        let right = [
          (other ?? firsts.1).map { ids[$0] }, entry?.date.description,
          entry.map { money($0.amount) },
        ]
        bytes.appendCSV(
          start + left + right + [entry?.other, entry?.reference, item.note],
          amounts: [3, 4, 7, 11])
      }
    }
    return bytes
  }
}
