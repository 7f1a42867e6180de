import TerminalKit
import SyncpayClient
import LedgerRecords
import PaymentFiles
import PlainText

/// Reads the amounts of an operation as the user has typed them.
struct TypedFields {
  let nodes: NodeOptions
  let mark: DecimalMark?

  /// Warns of a name that is an IBAN in another form than files and statements have.
  static func warn(ofName name: String) {
    let written = Array(NameText.trimmed(name).utf8)
    guard let iban = IBAN(written), iban.hasItsLength else { return }
    if !iban.isValid {
      Terminal.complain("warning: the IBAN '\(name)' has wrong check digits.")
    } else if iban.compact != written {
      Terminal.complain(
        "warning: '\(name)' is another account than"
          + " '\(String(decoding: iban.compact, as: UTF8.self))'."
      )
    }
  }

  /// Returns the operation with amounts that are not ambiguous.
  func checked(_ operation: JSONDocument) async throws -> JSONDocument {
    var checked = operation
    for case .string(let name)? in ["sender", "receiver", "account"].map({ operation[$0] }) {
      Self.warn(ofName: name)
    }
    let names: [String] =
      ["amount", "expected_amount", "floor", "ceiling", "total", RestAmount.capField]
      + CheckOperation.fields.dropFirst().map(\.name)
    for path in names.map({ [$0] }) + [[SpendingLimit.fieldName, "amount"]] {
      let value: JSONDocument? = path.reduce(Optional(operation)) { $0?[$1] }
      // The node says what is wrong with any other text.
      guard case .string(let typed)? = value, let amount = AmountText(Array(typed.utf8))
      else { continue }
      // Mostly the currency does not matter.
      var number = try? amount.number(in: "", mark: mark)
      if number == nil {
        // A total has the currency of the legs that share it.
        let leg: JSONDocument? = operation["operations"]?.elements?.first {
          $0["amount"]?.text == RestAmount.word
        }
        let (code, decimals) = try await currency(of: leg ?? operation)
        do { number = try amount.number(in: code, decimals: decimals, mark: mark) } catch {
          throw CommandFailure(.usage, error.message + " Nothing was sent.")
        }
      }
      checked = checked.setting(path, to: .string(String(decoding: number ?? [], as: UTF8.self)))
    }
    if let limits = operation[SpendingChange.listField]?.elements {
      var all: [JSONDocument] = []
      for limit in limits {
        let single = JSONDocument(present: [
          ("currency", operation["currency"]), (SpendingLimit.fieldName, limit),
        ])
        all.append(try await self.checked(single)[SpendingLimit.fieldName] ?? limit)
      }
      checked = checked.setting([SpendingChange.listField], to: .array(all))
    }
    guard let members = operation["operations"]?.elements else { return checked }
    var all: [JSONDocument] = []
    for member in members {
      all.append(member["operations"] == nil ? try await self.checked(member) : member)
    }
    return checked.setting(["operations"], to: .array(all))
  }

  /// Returns the currency of an operation's amounts, and its decimals if ISO 4217 does not have it.
  private func currency(of operation: JSONDocument) async throws -> (String, Int?) {
    var code = operation["currency"]?.text ?? Currency.usd.code
    if let original = operation["hold"]?.text ?? operation["payment"]?.text {
      code =
        try await nodes.withLedger {
          try await Self.currency(of: original, member: operation["member"], $0)
        } ?? "in its currency"
    }
    guard Currency(code: code.utf8, exponent: 0) != nil, (try? Currency(iso4217: code)) == nil
    else { return (code, nil) }
    return (code, await nodes.currencies()[code: code.utf8]?.exponent)
  }

  /// Returns nil if the client can learn it neither by reading nor by a dry run.
  private static func currency(of original: String, member: JSONDocument?, _ ledger: LedgerClient)
    async throws -> String?
  {
    let legs = try await ledger.readableOperation(original)?.legs()
    if let code = legs?.dropFirst(max(member?.integer ?? 0, 0)).first?.value.currency {
      return code
    }
    let lines: [OperationLine] = [("capture", "hold"), ("refund", "payment")].map { type, field in
      OperationLine(
        JSONDocument(present: [
          ("type", .string(type)), (field, .string(original)), ("member", member),
          ("transaction_id", .string(TransactionID.random().text)),
        ]))
    }
    return try await ledger.trials(of: lines, isBrief: false)
      .compactMap { $0?.document["currency"]?.text }.first
  }
}

extension NodeOptions {
  /// The same options with a short timeout, for a request that the command can do without.
  var brief: NodeOptions {
    var options: NodeOptions = self
    options.timeout = min(timeout, 3)
    return options
  }

  /// Returns the currencies that the ledger has, or none if no node says them soon.
  func currencies() async -> CurrencyList {
    (try? await brief.withLedger { try await $0.definedCurrencies() }) ?? CurrencyList()
  }
}
