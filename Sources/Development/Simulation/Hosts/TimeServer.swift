import Bytes
import ClockSync

/// An NTP server whose error is either within its declared error, or far beyond it (a false
/// server).
struct TimeServer {
  /// Error of its clock: its time − true time, nanoseconds.
  let error: Int64
  /// The maximum error that it declares, nanoseconds.
  let declaredError: Int64
  /// Minimum latency to the server and back, nanoseconds.
  let latency: (there: Int64, back: Int64)

  /// Creates a correct server, or a false one whose error is larger than any exchange can hide.
  init(isFalse: Bool, declaredError: Int64, latencyMax: Int64, _ random: inout SeededGenerator) {
    self.declaredError = declaredError
    let sign: Int64 = random.chance(500) ? 1 : -1
    error =
      isFalse
      ? sign * random.span(10 * Span.second...3600 * Span.second)
      : random.span(-declaredError...declaredError)
    latency = (
      random.span(50 * Span.microsecond...latencyMax),
      random.span(50 * Span.microsecond...latencyMax)
    )
  }

  /// The answer to a request. `received` and `answered` are nanoseconds since the world's start.
  /// Nil if the datagram is not a valid request.
  func answer(_ datagram: [UInt8], received: Int64, answered: Int64) -> [UInt8]? {
    guard let request = try? NTPPacket(datagram: datagram) else { return nil }
    let start = SimulatedClock.worldStartNanoseconds + error
    let state = NTPPacket.ServerState(
      stratum: 2, rootDelayNanoseconds: 0, rootDispersionNanoseconds: declaredError,
      referenceID: 1, referenceTimeNanoseconds: start)
    return NTPPacket.makeServerResponse(
      to: request, receiveNanoseconds: start + received, transmitNanoseconds: start + answered,
      state: state)?.datagram
  }
}
