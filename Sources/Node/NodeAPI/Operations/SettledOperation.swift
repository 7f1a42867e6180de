import Bytes
import HybridTime
import PlainText
import Ledger

/// An operation with its outcome: what every answer about it says.
struct SettledOperation: Sendable {
  let operation: ClientOperation
  /// Its event; nil in a dry run.
  var sequence: EventSequence?
  /// Nil in a dry run, and if the client wants no entries.
  var place: LogPlace?
  /// Nil if it was applied.
  var rejection: Rejection?
  /// The account at fault, if only the original of a capture or a refund names it.
  var faultyAccount: AccountKey?
  /// Of each step the sender's, then the receiver's.
  var entries: [NamedEntry] = []
  /// Whether the request repeated it.
  var isDuplicate = false
  /// If this is an expiry: the hold that it ended. ``operation`` has made that.
  var expired: StepID?
  /// In a dry run: the names of the accounts whose limits were not checked.
  var unchecked: [[UInt8]] = []

  var brief: BriefOutcome {
    BriefOutcome(
      sequence: sequence, code: rejection?.code ?? .applied, isDuplicate: isDuplicate,
      unchecked: unchecked)
  }

  /// One entry of each step.
  var steps: [NamedEntry] { entries.filter { $0.entry.side == .credit } }
}

extension SettledOperation {
  /// Without entries, and with no more than the code of a rejection.
  init(_ operation: ClientOperation, _ decided: DecidedOperation) {
    self.init(
      operation: operation, sequence: decided.sequence,
      rejection: decided.code == .applied ? nil : Rejection(decided.code),
      isDuplicate: decided.isDuplicate)
  }
}

/// The batch of an event, and its stamp.
struct LogPlace: Sendable {
  let index: LogIndex
  let stamp: Stamp
}

/// An operation that the ledger has decided.
struct DecidedOperation: Sendable {
  let sequence: EventSequence
  let code: OutcomeCode
  var isDuplicate = false

  var brief: BriefOutcome { BriefOutcome(sequence: sequence, code: code, isDuplicate: isDuplicate) }
}

/// What a list without entries says of an operation.
struct BriefOutcome {
  /// Nil in a dry run.
  let sequence: EventSequence?
  let code: OutcomeCode
  let isDuplicate: Bool
  /// See ``SettledOperation/unchecked``.
  var unchecked: [[UInt8]] = []
}

extension NodeResources {
  /// Reads the records, entries and rejections of decided operations, for repetitions and look-ups.
  func settled(_ decided: [DecidedOperation]) async throws(HTTPProblem) -> [SettledOperation] {
    guard !decided.isEmpty else { return [] }
    let order = decided.indices.sorted { decided[$0].sequence < decided[$1].sequence }
    let logged = try await readFiles(isLong: false) { reader in
      var all = [LoggedOperation?](repeating: nil, count: decided.count)
      for place in order { all[place] = try reader.operation(at: decided[place].sequence).logged }
      return all.compactMap(\.self)
    }
    return try await settled(decided, logged, isLong: false)
  }

  /// The same if their records have been read. `isLong`: below the priority of payments.
  func settled(_ decided: [DecidedOperation], _ logged: [LoggedOperation], isLong: Bool)
    async throws(HTTPProblem) -> [SettledOperation]
  {
    let order = decided.indices.sorted { decided[$0].sequence < decided[$1].sequence }
    let moves = try await moves(of: logged, applied: order.filter { decided[$0].code == .applied })
    var positions: [AccountKey: [EntryPosition]] = [:]
    for place in order {
      for account in Set(moves[place].flatMap { [$0.sender, $0.receiver] }) {
        positions[account, default: []].append(.sequence(logged[place].sequence))
      }
    }
    let rejected = order.filter { decided[$0].code != .applied }.map { decided[$0].sequence }
    let areMany = moves.reduce(rejected.count) { $0 + 2 * $1.count } > Self.shortLookupCountMax
    let results = try await withLedger(isLong: areMany) { [positions] ledger in
      var histories: [AccountKey: AccountHistory] = [:]
      for (account, places) in positions {
        histories[account] = ledger.history(of: account, at: places)
      }
      return (histories, ledger.rejections(at: rejected))
    }
    return try await readFiles(isLong: isLong) { _ in
      var (histories, rejections) = results
      var all = zip(logged, decided).map { SettledOperation($0.operation, $1) }
      for place in order.reversed() {
        let (sequence, code) = (decided[place].sequence, decided[place].code)
        all[place].place = logged[place].place
        guard code == .applied else {
          all[place].rejection = try rejections?.rejection(at: sequence) ?? Rejection(code)
          continue
        }
        // By account, the entries that no step has taken yet.
        var made: [AccountKey: ArraySlice<Entry>] = [:]
        for (sender, receiver) in moves[place] {
          for account in [sender, receiver] {
            if made[account] == nil {
              made[account] = try histories[account]?.entries(of: sequence)[...]
            }
            guard let entry = made[account]?.popFirst() else { throw DerivedFileProblem.damaged }
            all[place].entries.append(NamedEntry(entry, sender: sender, receiver: receiver))
          }
        }
      }
      return all
    }
  }

  /// The accounts of the steps of each operation. `applied`: the places of those that have any, in
  /// the order of the log.
  private func moves(
    of logged: [LoggedOperation], applied: [Int]
  ) async throws(HTTPProblem) -> [[(sender: AccountKey, receiver: AccountKey)]] {
    var moves = [[(sender: AccountKey, receiver: AccountKey)]](repeating: [], count: logged.count)
    var unnamed: [Int] = []
    for place in applied {
      let operation = logged[place].operation
      guard operation.content.references.isEmpty else {
        unnamed.append(place)
        continue
      }
      moves[place] = operation.members.map(\.accounts).filter { $0.count == 2 }.map {
        ($0[0], $0[1])
      }
    }
    do throws(ReadProblem) {
      let steps = try await accounts.steps(at: unnamed.map { logged[$0].sequence })
      for (place, steps) in zip(unnamed, steps) {
        moves[place] = steps.map { ($0.sender, $0.receiver) }
      }
    } catch { throw HTTPProblem(error) }
    return moves
  }

  /// Gives payments with balancing the amounts that they moved. Precondition: they were applied.
  func withMovedAmounts(_ records: [PaymentRecord]) async throws(HTTPProblem) -> [PaymentRecord] {
    var records = records
    let places = records.indices.filter { !records[$0].isAmountStated }
    let found = try await settled(
      places.map { DecidedOperation(sequence: records[$0].sequence, code: .applied) })
    for (place, settled) in zip(places, found) {
      records[place].amountMinorUnits = settled.entries.first?.entry.minorUnits ?? 0
    }
    return records
  }
}

extension AnswerText {
  /// Writes the members of an operation's answer. `reader`: whose balances the client may read.
  func members(
    of settled: SettledOperation, for reader: RequestParty?,
    hiding hidden: HiddenParts = HiddenParts(), into json: inout JSONWriter
  ) {
    let operation = settled.operation
    json.member("type", settled.expired == nil ? operation.typeName : StepType.expiry.name)
    json.status(settled.brief)
    if let rejection = settled.rejection {
      json.key("error")
      let place = rejection.member.map { " at member \($0)" } ?? ""
      let isHidden = rejection.member.map(hidden.members.contains) ?? false
      let original = settled.faultyAccount.flatMap { reader?.covers($0.name) == true ? $0 : nil }
      let account = isHidden ? nil : rejection.account(in: operation) ?? original
      json.string("The operation is rejected\(place): \(rejection.reason(naming: account))")
      // The other types have this member among their fields.
      if let account, operation.isGroup || operation.content.accounts.count != 1 {
        json.member("account", utf8: account.name)
      }
      if let field = rejection.field ?? (rejection.code == .unknownAccount ? "account" : nil) {
        json.member("field", field)
      }
      json.member("member", rejection.member)
    }
    if let hold = settled.expired {
      json.member("transaction_id", utf8: operation.id.bytes)
      StepName(operation.id, member: hold.member).write("hold", to: &json)
      json.members(ofSteps: settled.steps, as: .text)
    } else {
      let steps = hidden.stated(settled.steps)
      operation.write(to: &json, ShownFields(.text, steps: steps, hiddenMembers: hidden.members))
    }
    if let sequence = settled.sequence, let place = settled.place {
      json.key("event")
      json.beginObject()
      json.member("sequence", sequence.rawValue)
      json.member("index", place.index.rawValue)
      json.key("stamp")
      stamp(place.stamp, into: &json)
      json.endObject()
    }
    json.member(unchecked: settled.unchecked)
    json.key("entries")
    json.beginArray()
    let id = reader == nil ? [] : operation.id.bytes
    let time = reader == nil ? nil : settled.place?.stamp.entryTime
    for entry in settled.entries where reader?.covers(entry.account.name) == true {
      json.entry(entry, of: operation, id: id, time: time)
    }
    json.endArray()
  }
}

extension JSONWriter {
  /// Writes the members of an operation's answer in a list without entries.
  mutating func members(of outcome: BriefOutcome, id: TransactionID) {
    member("transaction_id", utf8: id.bytes)
    status(outcome)
    member(unchecked: outcome.unchecked)
    guard let sequence = outcome.sequence else { return }
    member("sequence", sequence.rawValue)
  }

  fileprivate mutating func member(unchecked names: [[UInt8]]) {
    guard !names.isEmpty else { return }
    member("unchecked", list: names) { $0.string(utf8: $1) }
  }

  fileprivate mutating func status(_ outcome: BriefOutcome) {
    member("status", outcome.code == .applied ? "applied" : "rejected")
    member("code", outcome.code.name)
    member("duplicate", outcome.isDuplicate)
  }

  /// Writes an entry that an operation made. `id`: the text of the operation's id, if the caller
  /// has it. `time`: nil in a dry run.
  mutating func entry(
    _ named: NamedEntry, of operation: ClientOperation, id: [UInt8]? = nil, time: [UInt8]?,
    originalReference: [UInt8]? = nil, isListed: Bool = false
  ) {
    let (entry, account, other) = (named.entry, named.account, named.otherAccount)
    beginObject()
    members(of: account)
    member("number", entry.number)
    if time != nil {
      member("sequence", entry.sequence.rawValue)
    }
    member("transaction_id", utf8: id ?? operation.id.bytes)
    member("type", entry.type.name)
    member("member", entry.step?.member)
    member("other_account", utf8: other.name)
    member("amount", entry.change, account.currency)
    members(of: entry.sums, account.currency)
    member("reference", utf8: operation.reference(member: entry.step?.member))
    if entry.type != .expiry { member("value_date", operation.valueDate?.description) }
    member(isForced: operation.isForced(entry))
    member("original_reference", utf8: originalReference)
    if isListed, !entry.type.movesMoney {
      member("held_amount", entry.statedUnits, account.currency)
    }
    member("time", utf8: time)
    endObject()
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

extension Stamp {
  /// The `time` of an entry.
  var entryTime: [UInt8] {
    var text: [UInt8] = []
    text.reserveCapacity(32)
    TimeText.append(nanoseconds: correctedNanoseconds, decimals: 6, to: &text)
    return text
  }
}
