package import LedgerRecords
import PlainText

/// Finding the account that a mistyped name means.
extension LedgerState {
  /// The maximum number of names, or parts of names, that are compared with each part of a name.
  private static var comparedCountMax: Int { 256 }

  /// Returns the name of an account that differs little from `name`, or nil if none was found. It
  /// corrects one part between slashes after the other, and looks only at neighbours in the order
  /// of names.
  ///
  /// Only accounts in `allowed` count. See ``arrangeAccounts(atMost:)``.
  package mutating func nearestName(to name: [UInt8], within allowed: [NameRange]) -> [UInt8]? {
    _ = accounts.arrange(atMost: .max)
    func distance(_ left: some Collection<UInt8>, _ right: some Collection<UInt8>) -> Int {
      Spelling.distance(
        String(decoding: left, as: UTF8.self).lowercased(),
        String(decoding: right, as: UTF8.self).lowercased())
    }
    var found = [UInt8]()
    var rest = name[...]
    while !rest.isEmpty {
      let part = rest[..<(rest.firstIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? rest.endIndex)]
      rest = rest.dropFirst(part.count)
      // Compare first with the names that share the longest prefix with this part.
      var candidates: [[UInt8]] = []
      for count in (0...part.count).reversed() where candidates.count < Self.comparedCountMax {
        for next in parts(after: found, beginning: part.prefix(count), within: allowed)
        where !candidates.contains(next) && rest.isEmpty == (next.last != UInt8(ascii: "/")) {
          candidates.append(next)
        }
      }
      let distances = candidates.map { distance($0, part) }
      guard let best = distances.min().flatMap(distances.firstIndex) else { return nil }
      found += candidates[best]
    }
    return found != name && distance(found, name) <= max(2, name.count / 5) ? found : nil
  }

  /// Returns the parts with a beginning that follow `prefix` in names, each with its slash if it
  /// has one.
  private func parts(
    after prefix: [UInt8], beginning: ArraySlice<UInt8>, within allowed: [NameRange]
  ) -> [[UInt8]] {
    var parts: [[UInt8]] = []
    for range in allowed.compactMap(NameRange(prefix: prefix + beginning).intersection) {
      var passed: AccountBranch?
      while parts.count < Self.comparedCountMax {
        var next: AccountBranch?
        accounts.visitInOrder { number in
          let name = accounts.name(number)
          return name.lexicographicallyPrecedes(range.start)
            || passed.map { name.lexicographicallyPrecedes($0.name) || $0.has(name) } ?? false
        } _: { number in
          let name = accounts.name(number)
          if range.contains(name) { next = AccountBranch(name, prefixCount: prefix.count) }
          return false
        }
        guard let next else { break }
        parts.append(Array(next.name.dropFirst(prefix.count)))
        passed = next
      }
    }
    return parts
  }
}
