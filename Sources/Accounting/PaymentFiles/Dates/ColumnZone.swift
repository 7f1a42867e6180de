/// The time zone in the name of a column of times, as in `created_utc` or `Date (GMT+02:00)`.
enum ColumnZone: Equatable {
  /// The zone is this many seconds ahead of UTC.
  case offset(Int)
  /// An abbreviation or the name of a place, whose offsets are not known here.
  case named(String)

  private static let abbreviations: Set<String> = Vocabulary.set(
    """
    est edt cst cdt mst mdt pst pdt et ct mt pt cet cest mez mesz bst eet eest wet ist jst kst \
    sgt hkt aest aedt msk brt eastern central pacific
    """)
  private static let regions: Set<String> = Vocabulary.set(
    "africa america asia atlantic australia europe indian pacific us")

  init?(ofName name: String) {
    let text: [UInt8] = Array(name.lowercased().utf8.prefix(100))
    let words: [String] = Vocabulary.words(ofName: name)
    let places: [Substring] = name.prefix(100).split { " ()[],".contains($0) }
    if let place = places.first(where: Self.isPlace) {
      self = .named(String(place))
    } else if let start = ["utc", "gmt"].compactMap({ text.firstRange(of: $0.utf8) }).first,
      words.contains(where: { $0.hasSuffix("utc") || $0.hasSuffix("gmt") || $0.hasPrefix("utc") })
    {
      let rest: ArraySlice<UInt8> = text[start.upperBound...].prefix { !")]".utf8.contains($0) }
      let offset: Int? = rest.contains(where: \.isDigit) ? WrittenTime.offset(rest) : 0
      self = offset.map(Self.offset) ?? .named(Array(text[start.lowerBound..<rest.endIndex]).text)
    } else if let word = words.dropFirst().first(where: Self.abbreviations.contains) {
      self = .named(word.uppercased())
    } else {
      return nil
    }
  }

  private static func isPlace(_ word: Substring) -> Bool {
    word.contains("/") && regions.contains(word.prefix { $0 != "/" }.lowercased())
  }
}
