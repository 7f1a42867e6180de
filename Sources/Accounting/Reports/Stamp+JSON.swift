import Bytes
package import HybridTime
package import PlainText

extension Stamp {
  /// Writes every field, and the interval that contains true time, in nanoseconds since 1970.
  package func write(to json: inout JSONWriter) {
    json.beginObject()
    json.member("raw_ns", reading.rawNanoseconds)
    json.member("correction_ns", reading.correctionNanoseconds)
    json.member("corrected_ns", correctedNanoseconds)
    json.member("bound_ns", reading.boundNanoseconds)
    json.member("earliest_ns", earliestNanoseconds)
    json.member("latest_ns", latestNanoseconds)
    json.member("hlc_wall_ns", hybrid.wallNanoseconds)
    json.member("hlc_logical", hybrid.logical)
    json.member("hlc_era", hybrid.era)
    json.member("node", node.rawValue)
    json.member("epoch", reading.epoch)
    json.member("status", reading.status.name)
    json.member("reference", reading.reference.name)
    json.endObject()
  }
}
