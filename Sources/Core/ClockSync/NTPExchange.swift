package import Bytes

/// Reason of a kiss-o'-death packet (RFC 5905 §7.4).
package enum KissCode: Hashable, Sendable {
  /// RATE: the client must poll less often.
  case rate
  /// DENY: the server refuses access; the client must stop polling.
  case deny
  /// RSTR: the server refuses access by policy; the client must stop polling.
  case restrict
  /// Any other code, as its four ASCII bytes.
  case other(UInt32)

  /// Reads the code from the reference id of a stratum-0 packet.
  package init(referenceID: UInt32) {
    self =
      switch referenceID {
      case 0x5241_5445: .rate
      case 0x4445_4e59: .deny
      case 0x5253_5452: .restrict
      default: .other(referenceID)
      }
  }

  /// Whether the client must never poll the source again (RFC 5905 §7.4).
  package var isFinal: Bool { self == .deny || self == .restrict }
}

extension KissCode: CustomStringConvertible {
  /// The code's four letters: `RATE`.
  package var description: String {
    switch self {
    case .rate: "RATE"
    case .deny: "DENY"
    case .restrict: "RSTR"
    case .other(let code):
      String(
        decoding: [24, 16, 8, 0].map { shift -> UInt8 in
          let byte = UInt8(truncatingIfNeeded: code >> shift)
          return (0x21...0x7e).contains(byte) ? byte : UInt8(ascii: "?")
        }, as: UTF8.self)
    }
  }
}

/// Why a response was rejected.
package enum NTPRefusal: Error, Hashable, Sendable {
  /// The datagram is not a valid 48-byte NTP header.
  case malformed(DecodeError)
  /// The packet is not a server response.
  case wrongMode(NTPPacket.Mode)
  /// The version is neither 3 nor 4.
  case wrongVersion(UInt8)
  /// The response does not match the pending request: it is late, duplicated or forged (RFC 5905
  /// §8).
  case originMismatch
  /// The server reports that it is not synchronized (leap 3, or a stratum above 15).
  case unsynchronized
  /// The receive or transmit time is 0 or outside the representable range.
  case missingTimestamp
  /// Root delay / 2 + root dispersion is over 16 s (RFC 5905 §A.5.1.1).
  case rootDistanceTooLong
  /// The timestamps do not form a valid sample.
  case sample(ClockSampleRefusal)
}

/// Content of an accepted response.
package enum NTPAnswer: Hashable, Sendable {
  /// A sample of the server's clock.
  case sample(ClockSample)
  /// The server asks the client to poll less often or to stop.
  case kissOfDeath(KissCode)
}

/// A pending request: the state kept until its response arrives.
///
/// The request carries a random nonce in its transmit field instead of the time. The response must
/// return it. The request therefore does not reveal this host's clock (the concern of RFC 9109, and
/// the practice of RFC 8915 §5.7). The nonce must be unpredictable to anyone who could forge a
/// response.
package struct ClockExchange: Hashable, Sendable {
  /// The source that the request was sent to.
  package let source: ClockSource
  /// Random number, not 0.
  package let nonce: UInt64
  /// Monotonic time of sending (t1), nanoseconds. Read it as late as possible before the send.
  package let sentMonotonicNanoseconds: Int64

  /// Creates a request that is sent now.
  package init(source: ClockSource, nonce: UInt64, sentMonotonicNanoseconds: Int64) {
    precondition(nonce != 0, "a nonce of 0 would match an answer that names no request")
    self.source = source
    self.nonce = nonce
    self.sentMonotonicNanoseconds = sentMonotonicNanoseconds
  }

  /// The packet to send to a time server.
  package var request: NTPPacket {
    NTPPacket.makeClientRequest(transmit: NTPTimestamp(rawValue: nonce))
  }

  /// Validates a time server's datagram and computes the sample (RFC 5905 §8, §9.2).
  ///
  /// The origin is checked before a kiss-o'-death is accepted, so only a party that saw the request
  /// can stop the polling of a source. `rawNanoseconds` is the local system clock at receipt. It
  /// only selects the NTP era and is stored in the sample.
  package func accept(
    datagram: [UInt8], monotonicNanoseconds: Int64, rawNanoseconds: Int64
  ) throws(NTPRefusal) -> NTPAnswer {
    let packet: NTPPacket
    do { packet = try NTPPacket(datagram: datagram) } catch { throw .malformed(error) }
    guard packet.mode == .server else { throw .wrongMode(packet.mode) }
    guard packet.version == 3 || packet.version == 4 else { throw .wrongVersion(packet.version) }
    guard packet.origin.rawValue == nonce else { throw .originMismatch }
    if packet.stratum == 0 {
      guard let code = packet.kissCode else { throw .unsynchronized }
      return .kissOfDeath(code)
    }
    guard packet.leap != .unsynchronized, packet.stratum < 16 else { throw .unsynchronized }
    guard packet.receive != .zero, packet.transmit != .zero,
      let receive = packet.receive.unixNanoseconds(near: rawNanoseconds),
      let transmit = packet.transmit.unixNanoseconds(near: rawNanoseconds)
    else { throw .missingTimestamp }
    let distance = packet.rootDistanceNanoseconds
    guard distance <= ClockSample.errorNanosecondsMax else { throw .rootDistanceTooLong }
    do {
      var sample = try ClockSample(
        sentMonotonicNanoseconds: sentMonotonicNanoseconds, receiveNanoseconds: receive,
        transmitNanoseconds: transmit, monotonicNanoseconds: monotonicNanoseconds,
        rawNanoseconds: rawNanoseconds, remoteErrorNanoseconds: distance,
        stratum: packet.stratum)
      (sample.leap, sample.referenceID) = (packet.leap, packet.referenceID)
      return .sample(sample)
    } catch { throw .sample(error) }
  }

  /// Validates a peer's response and computes the sample.
  package func accept(
    _ answer: PeerClockAnswer, monotonicNanoseconds: Int64, rawNanoseconds: Int64
  ) throws(NTPRefusal) -> ClockSample {
    guard answer.nonce == nonce else { throw .originMismatch }
    do {
      var sample = try ClockSample(
        sentMonotonicNanoseconds: sentMonotonicNanoseconds,
        receiveNanoseconds: answer.receiveNanoseconds,
        transmitNanoseconds: answer.transmitNanoseconds,
        monotonicNanoseconds: monotonicNanoseconds, rawNanoseconds: rawNanoseconds,
        claim: answer.claim)
      sample.leap = answer.leap
      return sample
    } catch { throw .sample(error) }
  }
}

extension NTPPacket {
  /// A client request. It contains only the version and the value that the server must return.
  package static func makeClientRequest(transmit: NTPTimestamp) -> NTPPacket {
    var packet = NTPPacket(mode: .client)
    packet.transmit = transmit
    return packet
  }

  /// State of this node's clock that a server response reports.
  package struct ServerState: Hashable, Sendable {
    /// Leap second warning, or ``Leap/unsynchronized``.
    package var leap: Leap
    /// 1…15. 0 and values from 16 are sent as 0 with ``Leap/unsynchronized`` (RFC 5905 §7.3).
    package var stratum: UInt8
    /// Clock resolution, log2 seconds.
    package var precision: Int8
    /// Round-trip time to the reference clock, nanoseconds.
    package var rootDelayNanoseconds: Int64
    /// Dispersion to the reference clock, nanoseconds.
    package var rootDispersionNanoseconds: Int64
    /// Id of the reference clock.
    package var referenceID: UInt32
    /// When the clock was last set or corrected, nanoseconds since 1970.
    package var referenceTimeNanoseconds: Int64

    /// Creates a state from its fields.
    package init(
      leap: Leap = .none, stratum: UInt8, precision: Int8 = -20, rootDelayNanoseconds: Int64,
      rootDispersionNanoseconds: Int64, referenceID: UInt32, referenceTimeNanoseconds: Int64
    ) {
      self.leap = leap
      self.stratum = stratum
      self.precision = precision
      self.rootDelayNanoseconds = rootDelayNanoseconds
      self.rootDispersionNanoseconds = rootDispersionNanoseconds
      self.referenceID = referenceID
      self.referenceTimeNanoseconds = referenceTimeNanoseconds
    }
  }

  /// The response to a client's request (RFC 5905 §9.2, fast_xmit), or `nil` if the packet is not a
  /// request of version 3 or 4. It is never larger than the request, so it cannot be used for
  /// amplification.
  package static func makeServerResponse(
    to request: NTPPacket, receiveNanoseconds: Int64, transmitNanoseconds: Int64,
    state: ServerState
  ) -> NTPPacket? {
    guard request.mode == .client, request.version == 3 || request.version == 4 else {
      return nil
    }
    let known = (1...15).contains(state.stratum) && state.leap != .unsynchronized
    var packet = NTPPacket(
      leap: known ? state.leap : .unsynchronized, version: request.version, mode: .server)
    packet.stratum = (1...15).contains(state.stratum) ? state.stratum : 0
    packet.poll = request.poll
    packet.precision = state.precision
    packet.rootDelay = NTPShort(nanoseconds: state.rootDelayNanoseconds)
    packet.rootDispersion = NTPShort(nanoseconds: state.rootDispersionNanoseconds)
    packet.referenceID = state.referenceID
    packet.referenceTime = NTPTimestamp(unixNanoseconds: state.referenceTimeNanoseconds)
    packet.origin = request.transmit
    packet.receive = NTPTimestamp(unixNanoseconds: receiveNanoseconds)
    packet.transmit = NTPTimestamp(unixNanoseconds: transmitNanoseconds)
    return packet
  }

  /// The kiss-o'-death code of a stratum-0 packet. A server that is not yet synchronized also
  /// responds with stratum 0: with leap 3 and no code, or with a code that requests nothing (INIT,
  /// STEP). Those give `nil`.
  fileprivate var kissCode: KissCode? {
    let code = KissCode(referenceID: referenceID)
    guard case .other = code else { return code }
    return leap == .unsynchronized || referenceID == 0 ? nil : code
  }

  /// Root delay / 2 + root dispersion + precision, nanoseconds, rounded up: the server's own bound
  /// on its distance from true time.
  package var rootDistanceNanoseconds: Int64 {
    let resolution: Int64 =
      precision >= 0 ? 1_000_000_000 : (1_000_000_000 >> min(-Int64(precision), 30)) + 1
    return (rootDelay.nanoseconds + 1) / 2 + rootDispersion.nanoseconds + resolution
  }
}
