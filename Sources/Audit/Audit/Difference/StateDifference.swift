import PlainText

/// A property that has different values at the ends of two histories.
struct StateDifference: Sendable {
  enum Kind: String, Sendable {
    case account, hold, day
    /// A rule, the closed days, the members, a permission or a key.
    case setting
  }

  let kind: Kind
  /// What has the property, such as an account on a day.
  let subject: String
  let property: String
  let old: String
  let new: String
}

extension StateDifference: JSONObject {
  var json: JSONMembers {
    ["kind": kind.rawValue, "subject": subject, "property": property, "old": old, "new": new]
  }
}
