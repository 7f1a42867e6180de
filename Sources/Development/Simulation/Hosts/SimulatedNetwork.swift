import Bytes

/// One direction of the path between two hosts.
struct Link {
  /// Minimum latency, nanoseconds.
  let latency: Int64
  /// Number of partitions that currently cut this direction.
  var cutCount = 0
  /// Virtual time before which nothing arrives, nanoseconds.
  var cloggedUntil: Int64 = 0
  /// Arrival time of the last frame, nanoseconds. Later frames of a stream arrive after it.
  var lastArrival: Int64 = 0
  /// The bandwidth; nil if it has no limit.
  var bytesPerSecond: Int64?
  /// Virtual time until which earlier frames use up the bandwidth, nanoseconds.
  var busyUntil: Int64 = 0
  /// The time that frames wait in queues, in addition to the latency, in nanoseconds.
  var delay: Int64 = 0
  /// Frames held back by a partition, in order.
  var held: [Frame] = []

  var isCut: Bool { cutCount > 0 }
}

/// A peer message in transit.
struct Frame {
  let from: Int
  let to: Int
  /// The node numbers of both ends when the frame was sent.
  let ids: (from: NodeID, to: NodeID)
  /// The sender's disk when the frame was sent, which determines its keys.
  let disk: Int
  /// Number of the connection on which it was sent.
  let connection: Int
  /// Message kind and payload, without the length prefix.
  let bytes: [UInt8]
}

/// One side's view of the connection to a peer.
struct ConnectionSide {
  /// Number of the connection, or nil if there is none.
  var connection: Int?
  /// When the last frame from the peer arrived, nanoseconds.
  var heard: Int64 = 0
}

/// Links and connections between all hosts. It computes arrival times; the world delivers the
/// frames.
struct SimulatedNetwork {
  let count: Int
  let options: NetworkOptions
  var random: SeededGenerator
  private var links: [Link]
  private var sides: [ConnectionSide]
  private var connectionCount = 0
  private(set) var lostCount = 0
  private(set) var repeatedCount = 0
  private(set) var sentCount = 0
  /// Whether random losses and duplicates are disabled, from the settling phase on.
  var isCalm = false

  init(count: Int, options: NetworkOptions, seed: UInt64) {
    self.count = count
    self.options = options
    var random = SeededGenerator(seed: seed, concern: .network)
    links = (0..<count * count).map { _ in
      Link(latency: random.span(20 * Span.microsecond...options.latencyMax))
    }
    sides = [ConnectionSide](repeating: ConnectionSide(), count: count * count)
    self.random = random
  }

  subscript(link from: Int, _ to: Int) -> Link {
    get { links[from * count + to] }
    set { links[from * count + to] = newValue }
  }

  subscript(side owner: Int, _ peer: Int) -> ConnectionSide {
    get { sides[owner * count + peer] }
    set { sides[owner * count + peer] = newValue }
  }

  /// Latency of one message in one direction, nanoseconds.
  mutating func latency(_ from: Int, _ to: Int, now: Int64) -> Int64 {
    let link = self[link: from, to]
    let usual: Int64 = link.latency + random.span(0...options.jitterMax)
    return max(usual + link.delay, link.cloggedUntil - now)
  }

  /// Assigns a number to a new connection.
  mutating func makeConnection() -> Int {
    connectionCount += 1
    return connectionCount
  }

  /// Whether neither direction is cut.
  func isOpen(_ one: Int, _ other: Int) -> Bool {
    !self[link: one, other].isCut && !self[link: other, one].isCut
  }

  /// Arrival times of a frame's copies. Empty if the frame is lost or held back.
  mutating func arrivals(of frame: Frame, now sent: Int64) -> [Int64] {
    sentCount += 1
    let position = frame.from * count + frame.to
    var now: Int64 = sent
    if let rate = links[position].bytesPerSecond {
      now = max(sent, links[position].busyUntil) + Int64(frame.bytes.count) * Span.second / rate
      links[position].busyUntil = now
    }
    switch options.transport {
    case .stream:
      guard !links[position].isCut else {
        links[position].held.append(frame)
        return []
      }
      return [inOrder(position, frame, now: now)]
    case .messages:
      guard !links[position].isCut, isCalm || !random.chance(options.lossPermille) else {
        lostCount += 1
        return []
      }
      var times = [now + latency(frame.from, frame.to, now: now)]
      if !isCalm, random.chance(options.repeatPermille) {
        repeatedCount += 1
        times.append(
          now + latency(frame.from, frame.to, now: now)
            + random.logarithmicSpan(Span.millisecond...2 * Span.second))
      }
      return times
    }
  }

  private mutating func inOrder(_ position: Int, _ frame: Frame, now: Int64) -> Int64 {
    let arrival = max(
      now + latency(frame.from, frame.to, now: now), links[position].lastArrival + 1)
    links[position].lastArrival = arrival
    return arrival
  }

  /// Adds a partition that cuts one direction.
  mutating func cut(_ from: Int, _ to: Int) { links[from * count + to].cutCount += 1 }

  /// Ends all partitions. Returns the frames they held back, as ``restore(_:_:now:)`` does.
  mutating func mendAll(now: Int64) -> [(Frame, Int64)] {
    var frames: [(Frame, Int64)] = []
    for from in 0..<count {
      for to in 0..<count where self[link: from, to].isCut {
        self[link: from, to].cutCount = 1
        frames.append(contentsOf: restore(from, to, now: now))
      }
    }
    return frames
  }

  /// Ends one partition of a direction. Returns the frames it held back, with their new arrival
  /// times.
  mutating func restore(_ from: Int, _ to: Int, now: Int64) -> [(Frame, Int64)] {
    let position = from * count + to
    links[position].cutCount -= 1
    guard !links[position].isCut else { return [] }
    let held = links[position].held
    links[position].held = []
    return held.map { ($0, inOrder(position, $0, now: now)) }
  }
}
