import Bytes
package import HybridTime
package import JSONText

extension Stamp {
  /// Writes every field, and the interval that contains true time, in nanoseconds since 1970.
  package func write(to json: inout JSONWriter) {
    json.beginObject()
    json.key("raw_ns")
    json.integer(reading.rawNanoseconds)
    json.key("correction_ns")
    json.integer(reading.correctionNanoseconds)
    json.key("corrected_ns")
    json.integer(correctedNanoseconds)
    json.key("bound_ns")
    json.integer(reading.boundNanoseconds)
    json.key("earliest_ns")
    json.integer(earliestNanoseconds)
    json.key("latest_ns")
    json.integer(latestNanoseconds)
    json.key("hlc_wall_ns")
    json.integer(hybrid.wallNanoseconds)
    json.key("hlc_logical")
    json.integer(hybrid.logical)
    json.key("hlc_era")
    json.integer(hybrid.era)
    json.key("node")
    json.integer(node.rawValue)
    json.key("epoch")
    json.integer(reading.epoch)
    json.key("status")
    json.string(reading.status.name)
    json.key("reference")
    json.string(reading.reference.name)
    json.endObject()
  }
}
