import LedgerRecords
import Books
import Ledger

/// The bodies of responses. Later versions may add members.
extension APISchema {
  package static let money = string("An amount with the currency's number of decimals")
    .with("pattern", #"^-?[0-9]+(\.[0-9]+)?$"#).example("40.00").meaning(.amount)
  private static let nanoseconds = string("Nanoseconds").with("pattern", "^-?[0-9]+$")
  private static let moment = string("RFC 3339").example("2026-12-27T09:18:34.078639Z").meaning(
    .time)
  private static let cursor = string("The cursor of the next page; null at the end").orNull
  static let nodeName = string("The node that responds")
  static let consistency = word("The consistency of the read", ["linearizable", "local"])
  static let pairs = map(string())
  private static let stepType = word("The type of the posting", StepType.allCases.map(\.name))
  private static let outcome = word(
    "Either 'applied', or the code of the first rule that the operation breaks",
    OutcomeCode.allCases.filter { $0 == .applied || $0.isRejection }.map(\.name))

  private static let sums = object(
    "",
    [
      "currency": string(), "balance": money, "available": money, "received": money, "sent": money,
      "held_in": money, "held_out": money,
    ])

  private static func entry(_ text: String, _ layout: EntryLayout) -> APISchema {
    let fields: [Field] = layout.columns.map { column in
      let definition: EntryField.Definition = column.field.definition
      var schema: APISchema =
        switch definition.type {
        case .text: column.field == .type ? stepType : string()
        case .integer: integer()
        case .amount: money
        case .time: moment
        case .day: day
        case .flag: boolean()
        case .object: pairs
        }
      if !definition.text.isEmpty { schema = schema.described(definition.text) }
      let isRequired: Bool = column.isAlways || column.isNullable
      return Field(
        column.field.name + (isRequired ? "" : "?"), column.isNullable ? schema.orNull : schema)
    }
    return APISchema(.object(fields, isClosed: false), text)
  }

  /// What an operation asked for, with the amount that it moved.
  private static let requestedFields = object(
    "",
    [
      "type": word("", FeedFilter.typeNames + [CheckOperation.name]), "sender?": string(),
      "receiver?": string(),
      "amount?": money, "currency?": string(), "reference?": string(), "metadata?": pairs,
      "balancing?": string(), "timeout_seconds?": integer(), "hold?": string(),
      "payment?": string(), "final?": boolean(),
      "account?": string("In a rejection, the account that caused it"),
      "member?": integer(
        "The position of the referenced leg, or in a rejected group of the leg that caused "
          + "the rejection"),
      "floor?": string().orNull, "ceiling?": string().orNull, "state?": string(),
      "expected_version?": integer(), "lift?": boolean(), "decimals?": integer(),
      "entry_count?": integer(),
      "balance_min?": money, "balance_max?": money, "available_min?": money,
      "available_max?": money, "value_date?": day, "force?": boolean(), "through?": day,
      "zone?": string(),
      "unchanged_since?": integer(), "expected_amount?": money,
      "operation?": string("The id of the annotated operation"),
      "spending_limit?": named("SpendingLimit").orNull,
      "total?": money.described("The total of a group; absent unless the client sees every leg"),
      "rest?": boolean("Whether the leg asked for the rest of its group's total"),
      "amount_max?": money, "spending_limits?": array(named("SpendingLimit")),
    ])

  private static let brief: APISchema = object(
    "An operation in a batch request with entries=false",
    [
      "transaction_id": string(), "status": word("", ["applied", "rejected"]), "code": string(),
      "duplicate": boolean(),
      "sequence?": integer("The sequence of the operation's event; absent in a dry run"),
      "unchecked?": array(string(), "In a dry run: the accounts whose limits were not checked"),
    ])

  private static let spendingLimit: APISchema = object(
    "A spending limit. The fields 'spent' and 'resets' appear only when an account is read",
    [
      "amount": money, "per": word("", SpendingPeriod.allCases.map(\.name)),
      "spent?": money.described("What counts against the limit in the current period"),
      "resets?": moment.described("When the next period begins"),
      "restore_released?": boolean("Whether the limit gives back what a hold releases"),
    ])

  private static var ledger: [(String, APISchema)] {
    let refunded = object("", ["member": integer(), "refunded": money])
    let member = anyOf([named("Member"), named("Hidden")])
    let hidden = object(
      "A hidden leg or posting, whose accounts the client may neither read nor pay from",
      ["hidden": boolean()])
    let operation = requestedFields.adding(
      "An operation with its outcome, or an expiry",
      [
        "transaction_id": string(), "status": word("", ["applied", "rejected"]), "code": outcome,
        "duplicate": boolean("Whether the request was a retry"),
        "error?": string("Why the operation was rejected"),
        "field?": string("The field that caused the rejection"),
        "principal?": string("The principal that sent the operation"),
        "operations?": array(member, "The legs of a group"),
        "event?": named("Event"),
        "entries": array(named("Entry"), "Only entries that your API key may read are included"),
        "steps?": array(
          member,
          "The operation's postings, which the feed lists instead of entries with entries=false"),
        "unchecked?": array(string(), "In a dry run: the accounts whose limits were not checked"),
        "refunded?": money, "refunded_members?": array(refunded),
        "annotations?": pairs.described(
          "The metadata pairs that were added later; only in a look-up or a search"),
        "annotations_truncated?": boolean("Whether only the newest annotations are included"),
        "annotations_unavailable?": boolean("Whether the index could not supply the annotations"),
      ])
    let entry = Self.entry(
      "The change of one account by one posting, and its sums after that", .listed)
    let hold = object(
      "A hold",
      [
        "hold": string(), "member?": integer(), "transaction_id": string(),
        "state": word("", HoldState.allCases.map(\.name)), "sender": string(), "receiver": string(),
        "currency": string(), "amount": money, "captured": money, "remaining": money,
        "expires": moment.orNull, "timeout_seconds": integer().orNull, "reference?": string(),
        "sequence": integer(),
      ])
    let watermark = object(
      "A hybrid logical timestamp", ["era": integer(), "wall": nanoseconds, "logical": integer()])
    let events = object(
      "A page of the feed",
      [
        "events": array(named("Operation")),
        "next": integer("The value to pass as 'after' for the next page"),
        "watermark": watermark.orNull,
        "position?": string(
          "Like 'next', but with a hash that detects a restored log; pass it as 'after'"),
        "positions?": array(string("The position after each of the events")),
        "rights?": object(
          "The prefixes of the accounts whose events and entries the client may read. One that "
            + "ends in a line feed is the name of a single account",
          ["events": array(string()), "entries": array(string())]),
        "position_ids_after?": integer(
          "The sequence after which an event's webhook-id contains its position"
        ).orNull,
      ])
    return [
      ("BriefOperation", brief), ("Operation", operation),
      ("Member", requestedFields.described("A leg of a group, or a posting")),
      ("Hidden", hidden), ("Entry", entry), ("Hold", hold), ("EventPage", events),
      ("EntryPage", object("", ["entries": array(named("Entry")), "next_cursor": cursor])),
      (
        "OperationPage",
        object("", ["operations": array(named("Operation")), "next_cursor": cursor])
      ),
      ("HoldPage", object("", ["holds": array(named("Hold")), "next_cursor": cursor])),
    ]
  }

  private static var accounts: [(String, APISchema)] {
    let account = sums.adding(
      "An account",
      [
        "account": string(), "floor": string("An amount, unlimited, or null").orNull,
        "ceiling": money.orNull, "state": word("", AccountStatus.allCases.map(\.name)),
        "opened?": boolean("False if the account was created by use and never opened, else absent"),
        "version": integer(), "entry_count": integer(), "metadata": pairs,
        "spending_limit?": named("SpendingLimit").orNull,
        "spending_limits?": array(named("SpendingLimit"), "All limits, the shortest period first"),
      ])
    let after = sums.adding(
      "An account after an event",
      ["account": string(), "at_sequence": integer(), "entry_count": integer()])
    let range = object(
      "The balance at a time",
      [
        "account": string(), "currency": string(), "at": moment, "balance_least": money,
        "balance_greatest": money, "astride_count": integer(), "entries": array(named("Entry")),
        "undatable_count": integer(), "balance_least_with_undatable": money,
        "balance_greatest_with_undatable": money,
        "by_own_clock?": boolean(
          "Whether a single node without a time source has used its own clock"),
      ])
    let currency = object(
      "",
      ["currency": string(), "decimals": integer(), "iso_4217": boolean(), "in_ledger": boolean()])
    let totals = array(sums.adding("", ["accounts": integer()]))
    let branch = object(
      "A branch of the account tree: the accounts under a prefix that ends in /, or those "
        + "with exactly this name",
      ["name": string(), "is_account": boolean(), "totals": totals])
    let finding = object(
      "",
      [
        "check": string(), "level": word("", ["problem", "warning"]), "node": string().orNull,
        "finding": string(), "cure": string(), "section": string(),
      ])
    let identity = object(
      "The principal and its rules are null if the client needs no credentials",
      ["principal": string().orNull, "rules": array(string()).orNull, "sandbox?": boolean()])
    return [
      ("BranchPage", object("", ["branches": array(branch), "next_cursor": cursor])),
      (
        "Findings",
        object(
          "",
          [
            "findings": array(finding),
            "access?": object(
              "What the doctor needs to know of the permissions",
              [
                "has_principals": boolean(),
                "idle_permissions": array(string("One that covers no account")),
              ]),
          ])
      ), ("Identity", identity),
      ("Statement", statement), ("SpendingLimit", spendingLimit),
      ("Account", account), ("AccountAfterEvent", after), ("AccountAtTime", range),
      ("AccountPage", object("", ["accounts": array(named("Account")), "next_cursor": cursor])),
      ("Totals", object("", ["totals": totals])),
      ("Currencies", object("", ["currencies": array(currency)])),
    ]
  }

  private static var dates: [(String, APISchema)] {
    let isFinal = boolean("Whether the day is closed, so that the figures never change")
    let onDay = object(
      "An account's sums over the operations that are dated up to a day",
      [
        "account": string(), "currency": string(), "on": day, "received": money, "sent": money,
        "balance": money, "final": isFinal,
      ])
    let event = object("", ["transaction_id": string(), "sequence": integer()])
    let closing = event.adding("A closing", ["through": day, "zone": string(), "time": moment])
    let periods = object(
      "",
      ["zone": string(), "today": day, "closed_through": day.orNull, "closings": array(closing)])
    let total = object(
      "",
      [
        "currency": string(), "opening": money, "received": money, "sent": money, "closing": money,
        "closing_debit?": money, "closing_credit?": money,
      ])
    let filter: APISchema = object(
      "The accounts that the trial balance covers. The prefixes follow from the request "
        + "and the client's permissions",
      [
        "prefixes": array(string()), "accounts?": array(string("A single name")),
        "pattern?": string().orNull, "depth": integer().orNull,
        "currency": string().orNull,
      ])
    let balance = object(
      "A page of the trial balance",
      [
        "from": day, "through": day, "rows": array(total.adding("", ["name": string()])),
        "totals": array(total, "The totals of all pages"), "final": isFinal,
        "closed_by": event.orNull,
        "sequence": integer("The last event that all pages include"), "next_cursor": cursor,
        "ledger?": string().orNull,
        "zone?": string("The time zone of the books on the last day of the period"),
        "filter?": filter,
      ])
    let movement = entry(
      "An entry that moved money. Without a reference, it has that of the referenced operation",
      .movement)
    let movements = object(
      "A page of entries in the order of the log. The balances of the last page include all pages",
      [
        "account": string(), "currency": string(), "opening": money, "closing": money,
        "movements": array(movement), "next_cursor": cursor,
      ])
    return [
      ("AccountOnDay", onDay), ("Periods", periods), ("TrialBalance", balance),
      ("MovementPage", movements),
    ]
  }

  private static var statement: APISchema {
    let sums = object("", ["balance": money, "held_in": money, "held_out": money])
    let entry = Self.entry("An entry, and the interval of its true time", .statementJSON)
    return object(
      "The entries of an account in a period",
      [
        "account": string(), "currency": string(), "decimals": integer(), "from": moment,
        "to": moment, "opening": sums, "entries": array(entry), "closing": sums,
        "uncertain": array(
          entry,
          "Entries whose error bound overlaps 'from' or 'to', so that they may belong to "
            + "the adjacent period"),
        "undatable_count": integer(
          "The number of entries that moved money and have no synchronized timestamp"),
        "open_holds": array(
          object("", ["entry": entry, "remaining": money]),
          "The holds that are open at the end of the period; an amount is negative if this "
            + "account is the sender"),
        "sandbox_time?": string("Present only in a sandbox, with its current time"),
        "backdated?": boolean("Present if value dates make the statement by date differ"),
        "held_unlisted": money, "dates?": word("", ["value"]),
        "final?": boolean("With dates=value: whether all days of the statement are closed"),
        "complete?": boolean("Whether the statement's entries and balances can no longer change"),
      ])
  }

  private static var payments: [(String, APISchema)] {
    let stamp = object(
      "When a node received the operation: true time is within corrected ± bound",
      [
        "raw": nanoseconds, "correction": nanoseconds, "bound": nanoseconds,
        "corrected": nanoseconds,
        "hlc": object(
          "Hybrid time", ["wall": nanoseconds, "logical": integer(), "era?": integer()]),
        "node": string(), "epoch": integer(),
        "status": word("", ["synchronized", "unsynchronized"]),
        "reference": word(
          "The time reference that the error bound refers to", ["external", "cluster", "local"]),
      ])
    let event = object(
      "A position in the log",
      [
        "sequence": integer(), "index?": integer("Its batch"), "term?": integer(),
        "duplicate?": boolean(), "stamp?": named("Stamp"),
      ])
    let state = object(
      "",
      [
        "status": word("", ["success", "confirmed", "applied", "rejected", "pending"]),
        "transaction_id": string(),
      ])
    let payment = state.adding(
      "A payment. Its amount is a JSON number: read it as a decimal",
      [
        "timestamp": number("Corrected time, in seconds since 1970"), "amount": number(),
        "sender": string(),
        "receiver": string(), "currency": string(), "processed_by": string(), "value_date?": day,
        "force?": boolean(),
        "event": named("Event"),
        "reference?": string(), "principal?": string(), "time_certain?": boolean(),
        "duplicate?": boolean(
          "Whether the request was treated as a retry under payment.duplicate_window_seconds"),
        "ignored_fields?": array(string()), "id?": string(), "node_id?": string(),
        "operation_type?": stepType, "member?": integer(), "step?": integer(),
        "consistency?": consistency,
      ])
    let page = object(
      "",
      [
        "transactions": array(named("Payment")), "total_count?": integer(), "next_cursor": cursor,
        "node_id": nodeName, "consistency": consistency,
      ])
    let balances = object(
      "Balances by account, as JSON numbers",
      [
        "node_id": nodeName, "balances": map(number(), "In USD"),
        "balances_by_currency": map(map(number())), "next_cursor": cursor,
        "total_accounts?": integer(), "consistency": consistency,
      ])
    let short = state.adding(
      "The short form of an outcome", ["code?": outcome, "event?": named("Event")])
    return [
      ("Stamp", stamp), ("Event", event), ("Payment", payment), ("PaymentPage", page),
      ("Outcome", short), ("Balances", balances),
    ]
  }

  /// The named schemas of responses.
  package static var answers: [(String, APISchema)] {
    let problem = object(
      "Why a request failed",
      [
        "error": string("What is wrong, and how to correct it"),
        "code": word(
          "The error code. Later releases can add values",
          ["sender_missing", "role_missing", "outcome_unknown"]),
        "field?": string("The field, parameter or header at fault"), "member?": integer(),
        "account?": string("The account at fault in a rejection"),
        "ignored_fields?": array(string()),
        "duplicate?": boolean("True if an earlier request with this id was rejected"),
        "source?": word(
          "Shows that a syncpay node wrote this error, and not a gateway", [HTTPProblem.source]),
        "nearest?": string(
          "With nearest=true: the existing account name that is most similar to the unknown one"),
        "indexed_sequence?": integer("With index_building: the number of events that are indexed"),
        "last_sequence?": integer(
          "With index_building: the number of events that must be indexed for this request"),
        "currencies?": array(
          string(), "For an unknown account, the currencies in which its name does exist"),
        "consistency?": consistency,
      ])
    let item = problem.adding(
      "An element of a batch request that was refused, or is in doubt",
      [
        "status": word("", ["error"]),
        "http_status": integer("The status that a single request would have"),
        "transaction_id?": string(),
      ])
    return ledger + accounts + dates + payments + nodes + cluster + [
      ("Problem", problem), ("ItemProblem", item),
    ]
  }
}
