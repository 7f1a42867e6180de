import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText

extension AnswerText {
  /// Writes the members of an operation's response. `reader` says whose balances the client may
  /// read.
  func members(
    of decided: DecidedOperation, for reader: RequestParty?,
    hiding hidden: HiddenParts = HiddenParts(), into json: inout JSONWriter
  ) {
    let operation = decided.operation
    json.member("type", decided.typeName)
    json.status(KnownOutcome(decided))
    if let rejection = decided.rejection {
      json.key("error")
      let place = rejection.member.map { " at leg \($0) (counted from 0)" } ?? ""
      let isHidden = rejection.member.map(hidden.members.contains) ?? false
      let original = decided.faultyAccount.flatMap { reader?.covers($0.name) == true ? $0 : nil }
      let account = isHidden ? nil : rejection.account(in: operation) ?? original
      let reason: String = decided.reason ?? decided.usualReason(rejection, naming: account)
      json.string("The operation is rejected\(place): \(reason)")
      // The other types have this member among their fields.
      if let account, operation.isGroup || operation.content.accounts.count != 1 {
        json.member("account", utf8: account.name)
      }
      if let field = rejection.field ?? (rejection.code == .unknownAccount ? "account" : nil) {
        json.member("field", field)
      }
      json.member("member", rejection.member)
    }
    if let hold = decided.expired {
      json.member("transaction_id", utf8: operation.id.bytes)
      StepName(operation.id, member: hold.member).write("hold", to: &json)
      json.members(ofSteps: decided.steps, as: .text)
    } else {
      let steps = hidden.stated(decided.steps)
      operation.write(to: &json, ShownFields(.text, steps: steps, hiddenMembers: hidden.members))
    }
    if let place = decided.place {
      json.key("event")
      json.beginObject()
      json.member("sequence", decided.sequence.rawValue)
      json.member("index", place.index.rawValue)
      json.key("stamp")
      stamp(place.stamp, into: &json)
      json.endObject()
    }
    json.member(unchecked: decided.unchecked)
    json.key("entries")
    json.beginArray()
    let id = reader == nil ? [] : operation.id.bytes
    for named in decided.entries where reader?.covers(named.account.name) == true {
      json.write(
        BookEntry(named, of: operation, id: id, stamp: decided.place?.stamp), as: .response)
    }
    json.endArray()
  }
}

extension JSONWriter {
  /// Writes the members of an operation's response in a list without entries.
  mutating func members(of outcome: KnownOutcome, id: TransactionID, unchecked: [[UInt8]]) {
    member("transaction_id", utf8: id.bytes)
    status(outcome)
    member(unchecked: unchecked)
    if outcome.sequence > .zero { member("sequence", outcome.sequence.rawValue) }
  }

  fileprivate mutating func member(unchecked names: [[UInt8]]) {
    guard !names.isEmpty else { return }
    member("unchecked", list: names) { $0.string(utf8: $1) }
  }

  fileprivate mutating func status(_ outcome: KnownOutcome) {
    member("status", outcome.code == .applied ? "applied" : "rejected")
    member("code", outcome.code.name)
    member("duplicate", outcome.isDuplicate)
  }

  /// Writes an amount as a string.
  mutating func member(_ name: StaticString, _ minorUnits: Int128, _ currency: Currency) {
    quoted(minorUnits, decimals: currency.exponent, key: name)
  }

  /// Writes the six sums.
  mutating func members(of sums: AccountSums, _ currency: Currency) {
    member("balance", sums.balance, currency)
    member("available", sums.available, currency)
    member("received", sums.received, currency)
    member("sent", sums.sent, currency)
    member("held_in", sums.heldIn, currency)
    member("held_out", sums.heldOut, currency)
  }
}
