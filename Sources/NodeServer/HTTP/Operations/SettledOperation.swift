import Bytes
import HybridTime
import JSONText
import Ledger

/// An operation with its outcome: what every answer about it says.
struct SettledOperation: Sendable {
  let operation: ClientOperation
  /// Where it is in the log; nil in a dry run.
  var logged: LoggedOperation?
  /// Nil if it was applied.
  var rejection: Rejection?
  /// The sender's, then the receiver's.
  var entries: [Entry] = []
  /// Whether the request repeated it.
  var isDuplicate = false
}

/// An operation that the ledger has decided.
struct DecidedOperation: Sendable {
  let sequence: EventSequence
  let code: OutcomeCode
  var isDuplicate = false
  /// Its record, if that need not be read.
  var logged: LoggedOperation?
}

extension NodeResources {
  /// Adds their records, entries and rejections to decided operations. First answers, repetitions
  /// and look-ups all come from here, so they are equal.
  func settled(_ decided: [DecidedOperation]) async throws(HTTPProblem) -> [SettledOperation] {
    guard !decided.isEmpty else { return [] }
    let order = decided.indices.sorted { decided[$0].sequence < decided[$1].sequence }
    var records = decided.map(\.logged)
    if records.contains(where: { $0 == nil }) {
      records = try await readFiles(isLong: false) { [records] reader in
        var all = records
        for place in order where all[place] == nil {
          all[place] = try reader.operation(at: decided[place].sequence).logged
        }
        return all
      }
    }
    let logged = records.compactMap(\.self)
    var positions: [AccountKey: [EntryPosition]] = [:]
    for place in order where decided[place].code == .applied {
      for account in logged[place].operation.movedAccounts {
        positions[account, default: []].append(.sequence(logged[place].sequence))
      }
    }
    let rejected = order.filter { decided[$0].code != .applied }.map { decided[$0].sequence }
    let results = try await withLedger(isLong: positions.count > 64) { [positions] ledger in
      var histories: [AccountKey: AccountHistory] = [:]
      for (account, places) in positions {
        histories[account] = ledger.history(of: account, at: places)
      }
      return (histories, ledger.rejections(at: rejected))
    }
    return try await readFiles(isLong: false) { _ in
      var (histories, rejections) = results
      var all = zip(logged, decided).map {
        SettledOperation(operation: $0.operation, logged: $0, isDuplicate: $1.isDuplicate)
      }
      for place in order.reversed() {
        let (sequence, code) = (decided[place].sequence, decided[place].code)
        guard code == .applied else {
          all[place].rejection = try rejections?.rejection(at: sequence) ?? Rejection(code)
          continue
        }
        for account in all[place].operation.movedAccounts {
          guard let entry = try histories[account]?.lastEntry(by: .sequence(sequence)),
            entry.sequence == sequence
          else { throw DerivedFileProblem.damaged }
          all[place].entries.append(entry)
        }
      }
      return all
    }
  }

  /// Gives payments with balancing the amounts that they moved. Precondition: they were applied.
  func withMovedAmounts(_ records: [PaymentRecord]) async throws(HTTPProblem) -> [PaymentRecord] {
    var records = records
    let places = records.indices.filter { !records[$0].isAmountStated }
    let found = try await settled(
      places.map { DecidedOperation(sequence: records[$0].sequence, code: .applied) })
    for (place, settled) in zip(places, found) {
      records[place].amountMinorUnits = settled.entries.first?.minorUnits ?? 0
    }
    return records
  }
}

extension ClientOperation {
  /// The accounts in which it makes entries if it is applied, in the order of the entries.
  var movedAccounts: [AccountKey] { content is PaymentOperation ? content.accounts : [] }
}

extension AnswerText {
  /// Writes the members of an operation's answer. `reader`: whose balances the client may read.
  func members(of settled: SettledOperation, for reader: RequestParty?, into json: inout JSONWriter)
  {
    let operation = settled.operation
    json.key("type")
    json.string(operation.typeName)
    json.key("status")
    json.string(settled.rejection == nil ? "applied" : "rejected")
    json.key("code")
    json.string((settled.rejection?.code ?? .applied).name)
    json.key("duplicate")
    json.boolean(settled.isDuplicate)
    if let rejection = settled.rejection {
      json.key("error")
      json.string("The operation is rejected: \(rejection.reason)")
      if let field = rejection.field ?? (rejection.code == .unknownAccount ? "account" : nil) {
        json.key("field")
        json.string(field)
      }
    }
    operation.write(to: &json, amounts: .text, moved: settled.entries.first?.minorUnits)
    if let logged = settled.logged {
      json.key("event")
      json.beginObject()
      json.key("sequence")
      json.integer(logged.sequence.rawValue)
      json.key("index")
      json.integer(logged.index.rawValue)
      json.key("stamp")
      stamp(logged.stamp, into: &json)
      json.endObject()
    }
    json.key("entries")
    json.beginArray()
    for (account, entry) in zip(operation.movedAccounts, settled.entries)
    where reader?.covers(account.name) == true {
      json.entry(entry, of: operation, stamp: settled.logged?.stamp)
    }
    json.endArray()
  }
}

extension JSONWriter {
  /// Writes an entry that an operation made. Without a stamp it is that of a dry run.
  mutating func entry(_ entry: Entry, of operation: ClientOperation, stamp: Stamp?) {
    let accounts =
      entry.side == .debit ? operation.movedAccounts : operation.movedAccounts.reversed()
    guard let account = accounts.first, let other = accounts.last else { return null() }
    beginObject()
    members(of: account)
    key("number")
    integer(entry.number)
    if stamp != nil {
      key("sequence")
      integer(entry.sequence.rawValue)
    }
    key("transaction_id")
    string(utf8: operation.id.bytes)
    key("type")
    string(operation.typeName)
    key("other_account")
    string(utf8: other.name)
    member("amount", entry.change, account.currency)
    members(of: entry.sums, account.currency)
    if let reference = operation.reference {
      key("reference")
      string(utf8: reference)
    }
    if let stamp {
      key("time")
      string { TimeText.append(nanoseconds: stamp.correctedNanoseconds, decimals: 6, to: &$0) }
    }
    endObject()
  }

  /// Writes an amount as a string.
  mutating func member(_ name: StaticString, _ minorUnits: Int128, _ currency: Currency) {
    key(name)
    amount(minorUnits, currency, as: .text)
  }

  /// Writes the six sums. No operation reserves money, so nothing is held.
  mutating func members(of sums: AccountSums, _ currency: Currency) {
    member("balance", sums.balance, currency)
    member("available", sums.available, currency)
    member("received", sums.received, currency)
    member("sent", sums.sent, currency)
    member("held_in", 0, currency)
    member("held_out", 0, currency)
  }
}

extension ClientOperation {
  /// The free text that its entries show.
  var reference: [UInt8]? { (content as? PaymentOperation)?.reference }
}
