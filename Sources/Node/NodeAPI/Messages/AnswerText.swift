import LedgerRecords
import Bytes
import HybridTime
import PlainText
import Ledger

/// Writes the JSON bodies of answers, with the field names and types of the earlier system.
///
/// Times in seconds have six decimals, clock offsets nine. Nanoseconds are strings, because most
/// JSON readers convert numbers to binary floating point.
struct AnswerText {
  /// Identity of the answering node.
  let identity: NodeIdentity

  // MARK: Payments

  /// Answer to `POST /payment` for an applied payment.
  /// `isTimeCertain`: whether the latest time of its stamp has passed; nil if the client did not
  /// ask.
  func settled(
    _ record: PaymentRecord, duplicate: Bool, isIDDerived: Bool = false, isTimeCertain: Bool? = nil,
    ignored: [String] = []
  ) -> [UInt8] {
    var json = JSONWriter(capacity: 768)
    json.beginObject()
    json.key("status")
    json.string("success")
    members(of: record, duplicate: duplicate, into: &json)
    if isIDDerived { json.member("duplicate", duplicate) }
    if let isTimeCertain {
      json.key("time_certain")
      json.boolean(isTimeCertain)
    }
    json.ignoredFields(ignored)
    json.endObject()
    return json.bytes
  }

  /// Answer to `GET /transactions/{id}` for an applied payment.
  func applied(_ record: PaymentRecord, _ consistency: ReadConsistency) -> [UInt8] {
    var json = JSONWriter(capacity: 768)
    json.beginObject()
    json.key("status")
    json.string("applied")
    members(of: record, duplicate: nil, into: &json)
    json.consistency(consistency)
    json.endObject()
    return json.bytes
  }

  /// Answer to `GET /transactions/{id}` for a rejected payment.
  func rejected(
    _ id: TransactionID, code: OutcomeCode, sequence: EventSequence, _ consistency: ReadConsistency
  ) -> [UInt8] {
    var json = JSONWriter(capacity: 256)
    json.beginObject()
    json.key("status")
    json.string("rejected")
    json.key("transaction_id")
    json.string(utf8: id.bytes)
    json.key("code")
    json.string(code.name)
    json.key("event")
    json.beginObject()
    json.key("sequence")
    json.integer(sequence.rawValue)
    json.endObject()
    json.consistency(consistency)
    json.endObject()
    return json.bytes
  }

  /// Answer to `GET /transactions/{id}` for a payment whose outcome is not known yet.
  func pending(_ id: TransactionID, _ consistency: ReadConsistency) -> [UInt8] {
    var json = JSONWriter(capacity: 128)
    json.beginObject()
    json.key("status")
    json.string("pending")
    json.key("transaction_id")
    json.string(utf8: id.bytes)
    json.consistency(consistency)
    json.endObject()
    return json.bytes
  }

  /// Answer to `GET /transactions`.
  func page(_ page: TransactionPage, _ query: TransactionQuery) -> [UInt8] {
    var json = JSONWriter(capacity: 256 + page.records.count * 640)
    json.beginObject()
    json.key("transactions")
    json.beginArray()
    for record in page.records {
      json.beginObject()
      // Field names of the earlier system, in addition to the present ones.
      json.key("id")
      json.string(utf8: record.id.bytes)
      json.key("status")
      json.string("confirmed")
      json.key("node_id")
      json.string(identity.name(of: record.stamp.node))
      members(of: record, duplicate: nil, into: &json)
      json.endObject()
    }
    json.endArray()
    if let count = page.totalCount {
      json.key("total_count")
      json.integer(count)
    }
    json.key("next_cursor")
    json.optional(page.nextCursor) { $0.string(CursorText.text($1, query.filterMark)) }
    json.key("node_id")
    json.string(identity.name)
    json.consistency(query.consistency)
    json.endObject()
    return json.bytes
  }

  private func members(
    of record: PaymentRecord, duplicate: Bool?, into json: inout JSONWriter
  ) {
    json.key("transaction_id")
    json.string(utf8: record.id.bytes)
    json.key("timestamp")
    json.seconds(nanoseconds: record.stamp.correctedNanoseconds, decimals: 6)
    json.key("amount")
    json.decimal(record.amountMinorUnits, decimals: record.currency.exponent)
    json.key("sender")
    json.string(utf8: record.sender)
    json.key("receiver")
    json.string(utf8: record.receiver)
    json.key("processed_by")
    json.string(identity.name(of: record.stamp.node))
    json.key("currency")
    json.string(record.currency.code)
    if let reference = record.reference {
      json.key("reference")
      json.string(utf8: reference)
    }
    json.member(isForced: record.isForced)
    json.member("value_date", record.valueDate?.description)
    if let step = record.step {
      step.write(to: &json)
      json.key("step")
      json.integer(record.stepPlace)
    }
    if let principal = record.principal {
      json.key("principal")
      json.string(principal)
    }
    json.key("event")
    json.beginObject()
    json.key("sequence")
    json.integer(record.sequence.rawValue)
    json.key("index")
    json.integer(record.index.rawValue)
    if let term = record.term {
      json.key("term")
      json.integer(term.rawValue)
    }
    if let duplicate {
      json.key("duplicate")
      json.boolean(duplicate)
    }
    json.key("stamp")
    stamp(record.stamp, into: &json)
    json.endObject()
  }

  func stamp(_ stamp: Stamp, into json: inout JSONWriter) {
    json.beginObject()
    json.key("raw")
    json.nanoseconds(stamp.reading.rawNanoseconds)
    json.key("correction")
    json.nanoseconds(stamp.reading.correctionNanoseconds)
    json.key("bound")
    json.nanoseconds(stamp.reading.boundNanoseconds)
    json.key("corrected")
    json.nanoseconds(stamp.correctedNanoseconds)
    json.key("hlc")
    json.beginObject()
    json.key("wall")
    json.nanoseconds(stamp.hybrid.wallNanoseconds)
    json.key("logical")
    json.integer(stamp.hybrid.logical)
    if stamp.hybrid.era > 0 {
      json.key("era")
      json.integer(stamp.hybrid.era)
    }
    json.endObject()
    json.key("node")
    json.string(identity.name(of: stamp.node))
    json.key("epoch")
    json.integer(stamp.reading.epoch)
    json.key("status")
    json.string(stamp.reading.status.name)
    json.key("reference")
    json.string(stamp.reading.reference.name)
    json.endObject()
  }

  // MARK: Balances

  /// Answer to `GET /get_ledger`. `balances` holds those in USD, as in the earlier system.
  func balances(_ page: BalancePage, _ consistency: ReadConsistency) -> [UInt8] {
    var json = JSONWriter(capacity: 256 + page.balances.count * 48)
    json.beginObject()
    json.key("node_id")
    json.string(identity.name)
    json.key("balances")
    balances(page.balances, in: .usd, into: &json)
    json.key("balances_by_currency")
    json.beginObject()
    for currency in Set(page.balances.map(\.currency)).sorted() {
      json.key(utf8: Array(currency.code.utf8))
      balances(page.balances, in: currency, into: &json)
    }
    json.endObject()
    json.key("next_cursor")
    if let account = page.nextCursor {
      json.string(CursorText.text(account: account))
    } else {
      json.null()
    }
    if let count = page.totalAccounts {
      json.key("total_accounts")
      json.integer(count)
    }
    json.consistency(consistency)
    json.endObject()
    return json.bytes
  }

  private func balances(
    _ balances: [AccountBalance], in currency: Currency, into json: inout JSONWriter
  ) {
    json.beginObject()
    for balance in balances where balance.currency == currency {
      json.key(utf8: balance.name)
      json.decimal(balance.minorUnits, decimals: currency.exponent)
    }
    json.endObject()
  }
}

extension JSONWriter {
  /// Writes nanoseconds as a string of digits: binary floating point cannot hold 64 bits exactly.
  mutating func nanoseconds(_ value: Int64) { quoted(Int128(value), decimals: 0) }

  /// Writes the consistency of the answer.
  mutating func consistency(_ consistency: ReadConsistency) {
    key("consistency")
    string(consistency.rawValue)
  }

  /// Writes a value or null.
  mutating func optional<Value>(
    _ value: Value?, _ write: (inout JSONWriter, Value) -> Void
  ) {
    if let value { write(&self, value) } else { null() }
  }
}
