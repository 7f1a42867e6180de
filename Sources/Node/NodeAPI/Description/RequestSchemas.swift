import LedgerRecords
import Books
import Bytes

/// The bodies and the parameters of requests.
extension APISchema {
  static let id = string("A transaction id: visible ASCII").with("pattern", "^[!-~]{1,100}$")
  static let name = string("An account's name, without control or invisible characters")
    .with("minLength", 1).with("maxLength", NameText.nameScalarCountMax).example("wallets/ann")
  private static let currency = string("An ISO 4217 code or a custom currency; USD if absent")
    .with("pattern", "^[A-Z][A-Z0-9_]{1,14}$").example("EUR")
  private static let digits = string().with("pattern", #"^[0-9]{1,31}(\.[0-9]{1,18})?$"#)
  private static let amount = anyOf(
    [digits.example("40.00"), number().with("exclusiveMinimum", 0)],
    "A positive amount of at most payment.amount_max, with no more decimals than the currency")
  private static let limit = string().with("pattern", #"^-?[0-9]{1,31}(\.[0-9]{1,18})?$"#)
  private static let reference = string("Free text")
    .with("maxLength", NameText.referenceScalarCountMax).example("books")
  private static let time = string("RFC 3339, a date, or seconds since 1970")
    .example("2026-01-02T03:04:05Z")
  static let day = string("A day").with("pattern", "^[0-9]{4}-[0-9]{2}-[0-9]{2}$").example(
    "2026-11-30"
  ).meaning(.day)
  private static let member = integer(
    "The position of the referenced leg in its group", 0...GroupOperation.memberCountMax - 1)

  private static let unsigned: APISchema = anyOf([
    digits.example("50.00"), number().with("minimum", 0),
  ])
  private static let metadata: APISchema = map(
    string(), "Metadata of at most \(Metadata.byteCountMax) bytes in total. It can never be erased"
  ).with("maxProperties", Metadata.pairCountMax)
  private static let spendingLimit: APISchema = object(
    "The most that the account may spend in each period",
    [
      "amount": unsigned, "per": choice("A period in UTC", SpendingPeriod.allCases.map(\.name)),
      "restore_released?": boolean("Whether the limit gives back what a hold releases").orNull,
    ]
  ).closed

  private static func isRequired(_ name: String, in type: any OperationContent.Type) -> Bool {
    ["account", "sender", "receiver", "hold", "payment", "decimals", "operations", "through"]
      .contains(name) || name == "amount" && type.fieldNames.contains("sender")
      || type.kind == .defineCurrency || type.kind == .annotate
  }

  /// Returns a field of an operation. Null counts as absent, except for an amount, a currency and
  /// where the text says what it means.
  private static func field(_ name: String, of type: any OperationContent.Type, _ place: Place)
    -> Field?
  {
    let schema: APISchema? =
      switch name {
      case "account", "sender": Self.name
      case "receiver": Self.name.example("shop")
      case "currency" where type.kind == .defineCurrency:
        currency.described("A code outside ISO 4217").example("PTS")
      case "hold", "payment": id.described("The id of the referenced hold or payment")
      case "operation": id.described("The id of the operation to annotate")
      case "currency": currency
      case "decimals": integer("Number of decimals", 0...Currency.exponentMax)
      case "amount": amount(of: type, place)
      case RestAmount.capField:
        unsigned.described("The most that a leg with the amount 'rest' takes")
      case "total": amount.described("The amount that the legs with the amount 'rest' share")
      case "force": boolean("Ignore the accounts' limits, and the states frozen and receive_only")
      case "floor":
        anyOf(
          [limit, number(), choice("", ["unlimited"])],
          "The minimum available balance; null follows the rule accounts.overdraft")
      case "ceiling": anyOf([limit, number()], "The maximum balance; null means no limit")
      case "entry_count":
        integer("The number of entries that the account must have").with("minimum", 0)
          .with("maximum", UInt64.max)
      case "balance_min", "balance_max", "available_min", "available_max":
        anyOf([limit, number()], "A limit that this sum of the account must satisfy")
      case "state":
        choice("Whether the account may send and receive", AccountStatus.allCases.map(\.name))
      case "lift": boolean("Let freezing or blocking weaken a stricter state")
      case "expected_version":
        integer("Reject the operation if the account has another version").with("minimum", 0).with(
          "maximum", UInt64.max)
      case "metadata": type.kind == .annotate ? metadata.with("minProperties", 1) : metadata
      case "spending_limit":
        spendingLimit.described(
          "Replaces the limit with the shortest period. Null removes all limits")
      case SpendingChange.listField:
        array(spendingLimit, "Replaces all limits, with at most one for each period")
          .with("maxItems", SpendingPeriod.allCases.count)
      case "expected_amount":
        unsigned.described("Reject the operation if the hold has a different total")
      case "reference": reference
      case "balancing":
        choice(
          "Reduce the amount to what the limits of the sender, the receiver or both allow",
          Balancing.allCases.map(\.name))
      case "timeout_seconds":
        integer(
          "The number of seconds after which the hold expires",
          1...Int(HoldOperation.timeoutSecondsMax))
      case "through": day.described("The last day to close")
      case "unchanged_since":
        integer("Reject the closing if the figures have changed since this sequence", 0...Int.max)
      case "member": member
      case "final": boolean("Whether the capture releases the rest of the hold; true by default")
      case "operations":
        array(named("GroupMember")).with("minItems", 1).with(
          "maxItems", GroupOperation.memberCountMax)
      default: nil
      }
    let isRequired: Bool = isRequired(name, in: type)
    return schema.map {
      isRequired
        ? Field(name, $0)
        : Field(name + "?", ["amount", "currency"].contains(name) ? $0 : $0.orNull)
    }
  }

  /// Returns the schema of an operation's field `amount`.
  private static func amount(of type: any OperationContent.Type, _ place: Place) -> APISchema {
    let isPaying: Bool = type.fieldNames.contains("sender")
    let text: APISchema = digits.example("40.00")
    let positive: APISchema = number().with("exclusiveMinimum", 0)
    if type.kind == .detailedPayment && place == .group {
      return anyOf(
        [text, number().with("minimum", 0), choice("", ["all", RestAmount.word])],
        "An amount as in a single payment, 0, or 'rest' for what is left of the group's total")
    }
    if !type.legFieldNames.isEmpty && place == .group {
      return anyOf(
        [text, positive, choice("", (isPaying ? ["all"] : []) + [RestAmount.word])],
        "An amount as outside a group, or 'rest' for what is left of the group's total")
    }
    if isPaying {
      return anyOf(
        [text, positive, choice("", ["all"])], amount.text + "; the value 'all' needs balancing")
    }
    guard type.kind == .adjustHold else {
      return amount.described("The amount; by default all that remains")
    }
    return amount.described(
      "The hold's new total, including what was captured. Required unless timeout_seconds is set")
  }

  /// Where an operation is sent.
  enum Place: String {
    /// The operation is sent alone, to its own route.
    case route = "Request"
    /// The operation is an element of a batch request.
    case list = "Item"
    /// The operation is a leg of a group.
    case group = "Member"
  }

  /// Returns the name of the schema of an operation: `OpenAccountRequest`.
  static func title(_ type: any OperationContent.Type, _ place: Place) -> String {
    type.name.split(separator: "_").map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
      + place.rawValue
  }

  /// Returns an operation, with the fields that its parser allows.
  static func operation(_ type: any OperationContent.Type, _ place: Place) -> APISchema {
    let inPath = type.kind == .changeAccount ? ["account"] : ["hold", "payment", "operation"]
    let names: [String] = type.fieldNames + (place == .group ? type.legFieldNames : [])
    var fields = names.filter { place != .route || !inPath.contains($0) }
      .compactMap { field($0, of: type, place) }
    if place != .route { fields.insert(Field("type", choice("", [type.name])), at: 0) }
    if place != .group, type.kind.isDatable {
      fields.append(
        Field(
          "value_date?",
          day.described("The date on which the operation is booked, up to 366 days ahead").orNull))
    }
    if place != .group { fields.append(Field("transaction_id?", id.orNull)) }
    return APISchema(.object(fields, isClosed: true))
  }

  private static var operations: [(String, APISchema)] {
    let all = EventKind.operationTypes
    let members = GroupOperation.memberTypes
    let places: [(Place, [any OperationContent.Type])] = [
      (.route, all), (.list, all), (.group, members),
    ]
    return places.flatMap { place, types in types.map { (title($0, place), operation($0, place)) } }
      + [
        (
          "OperationItem",
          anyOf(all.map { named(title($0, .list)) }, "An operation in a batch request")
        ),
        ("GroupMember", anyOf(members.map { named(title($0, .group)) }, "A leg of a group")),
      ]
  }

  private static let node = integer("A node's number", 1...Int(NodeID.countMax))
  private static let principal = string("A client's name").with("pattern", "^[!-~]+$")
    .with("maxLength", ClusterMember.addressByteCountMax)
  private static let keyID = string("The id of an API key").with("pattern", "^[0-9a-fA-F]{16}$")

  private static func action(
    _ words: [String], _ text: String, _ fields: KeyValuePairs<String, Self>
  ) -> Self {
    object("", ["action": choice("", words)]).adding(text, fields).closed
  }

  /// The named schemas of requests.
  static var requests: [(String, APISchema)] {
    let payment = object(
      "A payment without metadata, balancing, force or a value date. Unknown fields are "
        + "ignored, but fields that would change what is moved, such as balancing, are refused",
      [
        "sender": name, "receiver": name.example("shop"), "amount": amount,
        "currency?": currency,
        "transaction_id?": id.orNull, "reference?": reference.orNull,
      ])
    let address = string("host:port").example("node4.example:6001")
    let members = [
      action(["add"], "Adds a learner", ["id": node, "peer": address, "client?": address]),
      action(["promote", "demote", "remove", "rotate_key"], "Changes one member", ["id": node]),
      action(["replace"], "Replaces a voter by a learner", ["id": node, "with": node]),
    ]
    let rules = array(
      string("ROLE or ROLE=PREFIX").example("pay=wallets/"),
      "The principal's rules; an empty list removes the principal")
    let hash = string("SHA-256 of the whole key").with("pattern", "^[0-9a-fA-F]{64}$")
    let access = [
      action(["set"], "Replaces a principal's rules", ["principal": principal, "rules": rules]),
      action(
        ["add_key"], "Adds an API key",
        ["principal": principal, "id": keyID, "secret_sha256": hash, "expires?": time]),
      action(["remove_key"], "Revokes an API key", ["id": keyID]),
    ]
    let rule = object(
      "A rule with its new value",
      [
        "key": choice(
          "", PolicyKey.allCases.filter { $0 != .featureLevel }.map(\.name) + [BookZone.ruleName]),
        "value": anyOf(
          [string(), number()],
          "The new value; GET /v1/policy lists the values that each rule allows"),
      ])
    return operations + [
      ("PlainPayment", payment), ("MemberChange", anyOf(members)), ("AccessChange", anyOf(access)),
      (
        "LeaderChange",
        object("The new leader; by default the voter with the longest log", ["to?": node]).closed
      ),
      ("RuleChange", rule.closed),
      (
        "LevelChange",
        object(
          "The feature level; by default the highest that any member supports",
          ["level?": integer("", 1...65_535)]
        ).closed
      ),
    ]
  }

  private static let count: APISchema = integer().with("minimum", 0).with("maximum", UInt64.max)

  /// Returns a parameter of an endpoint's query.
  static func parameter(_ name: String, of path: String) -> Field? {
    let limitMax =
      switch path {
      case "/v1/events": FeedPage.Request.limitMax
      case "/get_ledger": BalanceQuery.limitMax
      case "/v1/trial-balance": TrialBalanceQuery.limitMax
      case "/v1/movements": MovementsQuery.limitMax
      default: TransactionQuery.limitMax
      }
    let isStatement = path.hasSuffix("/statement")
    let isRequired =
      path == "/v1/consistency" || isStatement && ["from", "to"].contains(name)
      || path == "/v1/movements" && name == "account"
    let isSearch = path == "/v1/operations"
    let types =
      "(" + (isSearch ? SearchTerm.typeNames : FeedFilter.typeNames).joined(separator: "|") + ")"
    let schema: APISchema? =
      switch name {
      case "from" where path == "/v1/consistency": count.described("An earlier checkpoint's size")
      case "consistency":
        choice(
          "The consistency of the read: linearizable, or local for this node's own state",
          ["linearizable", "local"])
      case "nearest": boolean("Whether a 404 suggests a similar name")
      case "dry_run": boolean("Report what would happen now, without recording anything")
      case "time":
        choice("Respond only when the timestamp has certainly passed (commit wait)", ["certain"])
      case "currency" where path.hasPrefix("/v1/accounts/") || path == "/v1/movements": currency
      case "currency": currency.described("Only results in this currency")
      case "account" where path != AccountSearch.path: Self.name
      case "prefix" where !isSearch: string("Only accounts with this prefix")
      case "reference": string("Only \(isSearch ? "operations" : "entries") with this reference")
      case "order": choice("\(isSearch ? "desc" : "asc") by default", ["asc", "desc"])
      case "limit": integer("The maximum size of the page", 1...limitMax)
      case "cursor":
        string("The next_cursor of the previous page, which must have the same filters")
      case "member": member
      case "node": string("Only payments that the node with this name received")
      case "format" where isStatement:
        choice("The output format; json by default", Statement.Format.allCases.map(\.rawValue))
      case "format":
        choice("The output format; prometheus by default", ["prometheus", "json", "summary"])
      case "last_index": count.described("The last batch that the snapshot may include")
      case "offset": count.described("The offset of the first byte to return")
      case "after":
        .anyOf(
          [string().with("pattern", "^([0-9]{1,19}|end)$"), position],
          "Start after this position or sequence; 0 by default, and 'end' for new events only")
      case "id": choice("The ids of server-sent events, which are always positions", ["position"])
      case "type":
        string("A comma-separated list of the types to include")
          .with("pattern", "^\(types)(,\(types))*$").example("payment,refund")
      case "wait": integer("Seconds to wait if there is no event", 0...Endpoint.feedWaitSecondsMax)
      case "entries" where path == "/v1/operations":
        boolean("With false, return only the id, outcome and sequence of each operation")
      case "entries":
        boolean("With false, omit the entries, and list the postings in the field steps")
      default: nil
      }
    return (schema ?? periodParameter(name, of: path) ?? searchParameter(name))
      .map { Field(isRequired ? name : name + "?", $0) }
  }

  private static func periodParameter(_ name: String, of path: String) -> APISchema? {
    switch name {
    case "from" where path == "/v1/trial-balance" || path == "/v1/movements":
      day.described("The first day; by default the earliest")
    case "through" where path == "/v1/movements":
      day.described("The last day; by default the latest")
    case "through": day.described("The last day; by default today")
    case "on": day.described("The sums of the operations dated up to and including this day")
    case "depth":
      integer(
        "Group accounts by this many leading parts of their names",
        1...NameText.nameScalarCountMax)
    case "dates":
      choice(
        "With 'value', entries are selected by booking date, and 'from' and 'to' are "
          + "days. That is the default if both are days", ["time", "value"])
    case "from": time.described("From this corrected time on: " + time.text)
    case "to": time.described("Before this corrected time: " + time.text)
    case "at": time.described("The range of the balance at this time: " + time.text)
    case "at_sequence":
      count.described(
        "The sums after the event with this sequence; cannot be combined with the "
          + "parameter 'at'")
    default: nil
    }
  }

  private static func searchParameter(_ name: String) -> APISchema? {
    switch name {
    case QueryText.pairParameter:
      string("Only results with this metadata pair; replace KEY with its key")
    case "original": id.described("Only operations that refer to this one")
    case "prefix":
      string("Only operations of accounts with this prefix, which must end in /")
        .with("pattern", "/$").example("wallets/")
    case "amount": digits.described("Only operations with a leg of this amount; needs currency")
    case "account":
      array(Self.name).with("maxItems", AccountSearch.nameCountMax)
        .described("Only accounts with these names, which are read at one moment")
    case "pattern":
      string(
        "Only accounts that match this pattern. A part that is * matches any one part of a name, "
          + "and a final / matches everything below"
      ).with("pattern", #"^(\*|[^*/]*)(/(\*|[^*/]*))*$"#).with("minLength", 1).example(
        "customers/*/promo")
    case "balance_min": limit.described("Only accounts with at least this balance; needs currency")
    case "balance_max": limit.described("Only accounts with at most this balance; needs currency")
    case "state": choice("Only accounts in this state", AccountStatus.allCases.map(\.name))
    case "includes":
      string(
        "A comma-separated list of types. Only operations of these types are returned, and "
          + "groups that have such a leg"
      )
      .with(
        "pattern",
        "^T(,T)*$".replacing("T", with: "(\(SearchTerm.includedNames.joined(separator: "|")))"))
    case "value_date_from": day.described("Only operations with this value date or a later one")
    case "value_date_through":
      day.described("Only operations with this value date or an earlier one")
    case "force": choice("Only operations with a forced posting", ["true"])
    case "status": choice("Only operations with this outcome", ["applied", "rejected"])
    case "containing":
      string("Only names that contain this text, ignoring the case of ASCII letters")
    default: nil
    }
  }
}

extension APISchema {
  /// An ``EventPosition`` with its mark.
  static var position: APISchema { string().with("pattern", "^[1-9][0-9]{0,18}-[0-9a-f]{16}$") }
}
