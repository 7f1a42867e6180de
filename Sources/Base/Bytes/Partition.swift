/// Returns how many of the numbers `0..<count` satisfy a predicate that is true for a prefix of
/// them. Binary search.
@inlinable
public func partition<E: Error>(
  _ count: Int, _ isBefore: (Int) throws(E) -> Bool
) throws(E) -> Int {
  var (low, high) = (0, count)
  while low < high {
    let middle = low + (high - low) / 2
    if try isBefore(middle) { low = middle + 1 } else { high = middle }
  }
  return low
}
