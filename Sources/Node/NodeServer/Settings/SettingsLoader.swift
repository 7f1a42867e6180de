import Replica
import LedgerRecords
import Bytes
import Logging
import NodeAPI

/// Reads a node's settings. Precedence: flags, environment variables, file, defaults.
package struct SettingsLoader: Sendable {
  /// The three sources, each by the settings' names.
  private let flags: [String: SettingValue]
  private let variables: SettingsEnvironment
  private let file: [String: SettingValue]

  /// Creates a loader. `flags` have the form `key=value`.
  package init(
    file: String?, environment: [String: String], flags: [String]
  ) throws(SettingsProblem) {
    self.flags = try Self.values(ofFlags: flags)
    variables = SettingsEnvironment(environment)
    self.file = try file.map(SettingsFile.read) ?? [:]
  }

  private func archive() throws(SettingsProblem) -> String {
    let path = try text(.archiveDirectory, emptyMeans: "")
    guard path.isEmpty || path.hasPrefix("/") else {
      throw .wrongKind(
        key: SettingKey.archiveDirectory.name, reason: "\"\(path)\" is not an absolute path")
    }
    return path
  }

  /// Loads all settings. Validates each one, then the relations between them.
  package func load(isSandbox: Bool = false) throws(SettingsProblem) -> NodeSettings {
    if let (given, meant) = variables.nearMiss {
      throw .contradiction(
        "the variable \(given.debugDescription) names no setting: did you mean \(meant)? Correct "
          + "it, or remove it from the node's environment")
    }
    let integers: [String: Int] = try integers()
    let isJoining = try boolean(.clusterJoin)
    guard let number = integers[SettingKey.nodeID.name] else {
      throw .missing(key: SettingKey.nodeID.name)
    }
    let id = NodeID(UInt16(number))
    let texts = try list(.clusterMembers)
    let members = try Self.members(texts)
    guard let own = members.first(where: { $0.id == id }) else { throw .notAMember(number) }
    let name = try text(.nodeName, emptyMeans: "node\(number)")
    guard ClusterMember.isText(name), name.utf8.count <= ClusterMember.shortTextByteCountMax,
      !name.hasPrefix("."), !name.contains("/")
    else {
      throw .wrongKind(
        key: SettingKey.nodeName.name,
        reason:
          "must be 1 to \(ClusterMember.shortTextByteCountMax) visible ASCII characters, without /"
          + " and without a leading ."
      )
    }
    let logLevel = try logLevel()
    var bind = own.address
    bind.host = try text(.peerBind, emptyMeans: bind.host)
    let httpHost = try text(.httpHost, emptyMeans: "127.0.0.1")
    var settings = NodeSettings(
      id: id, name: name,
      dataDirectory: try text(.dataDirectory, emptyMeans: ""),
      archiveDirectory: try archive(),
      clusterName: try text(.clusterName, emptyMeans: "syncpay"), members: members,
      isJoining: isJoining, peerBind: bind,
      timeServers: try Self.servers(try list(.timeServers)),
      timeBind: try timeBind(bind, port: integers[SettingKey.timeServePort.name] ?? 0),
      usesKernelClock: try boolean(.timeKernel),
      keepsJournal: try boolean(.timeJournal), logLevel: logLevel,
      httpHost: httpHost,
      clientAddress: try clientAddress(
        httpHost, port: integers[SettingKey.httpPort.name] ?? 0, own.address.host),
      integers: integers)
    settings.isLogJSON = try isLogJSON()
    settings.firstRules = try firstRules()
    settings.firstKey = try firstKey()
    settings.founding = try boolean(.clusterMayFound) ? .withAll : .never
    settings.hasConsole = try boolean(.httpConsole)
    settings.hostNames = try list(.httpHostNames)
    settings.hasSearch = try boolean(.searchEnabled)
    settings.searchedKeys = try list(.searchMetadataKeys)
    settings.witnesses = try WitnessAddress.all(try list(.evidenceWitnesses))
    settings.paymentLimits = try paymentLimits()
    settings.pins = try Self.pins(texts)
    settings.peerTLS = try peerTLS()
    settings.isPeerInsecure = try boolean(.peerInsecure)
    settings.httpTLS = try httpTLS()
    settings.isHTTPInsecure = try boolean(.httpInsecure)
    settings.authentication = try authentication()
    settings.tokens = try tokens()
    let socket = try text(.adminSocket, emptyMeans: "")
    settings.adminSocket = socket.isEmpty ? nil : socket
    try check(settings)
    try checkAccess(settings, isSandbox: isSandbox)
    return settings
  }

  private func integers() throws(SettingsProblem) -> [String: Int] {
    var integers: [String: Int] = [:]
    for key in SettingKey.all {
      guard case .integer(let standard, let range) = key.kind else { continue }
      guard let value = try integer(key) ?? standard else { throw .missing(key: key.name) }
      guard range.contains(value) else {
        throw .outOfRange(key: key.name, value: value, range: range)
      }
      integers[key.name] = value
    }
    return integers
  }

  private func paymentLimits() throws(SettingsProblem) -> [String] {
    var (texts, rules) = (try list(.paymentLimits), PaymentRules())
    texts = texts.map { $0.filter { $0 != " " } }
    guard let wrong = texts.first(where: { !rules.addLimit($0) }) else { return texts }
    throw .wrongKind(
      key: SettingKey.paymentLimits.name,
      reason: "\"\(wrong)\" is not CODE=AMOUNT with an amount above 0 and at most 10^30, or repeats"
        + " a code")
  }

  private func firstRules() throws(SettingsProblem) -> AccountRules {
    let name: String = try text(.clusterFirstRules, emptyMeans: AccountRules.safe.rawValue)
    guard let rules = AccountRules(rawValue: name) else {
      throw .wrongKind(
        key: SettingKey.clusterFirstRules.name, reason: "it must be safe, strict or lenient")
    }
    return rules
  }

  private func firstKey() throws(SettingsProblem) -> FirstKey? {
    let given: String = try text(.clusterFirstKey, emptyMeans: "")
    guard !given.isEmpty else { return nil }
    guard let key = FirstKey(text: given) else {
      // The value is not shown, because it may be the key itself.
      throw .wrongKind(
        key: SettingKey.clusterFirstKey.name,
        reason: "it must be a key's id and its SHA-256 in hexadecimal digits, as ID:HASH")
    }
    return key
  }

  private func authentication() throws(SettingsProblem) -> AuthenticationMode? {
    let name = try text(.httpAuthentication, emptyMeans: "")
    guard !name.isEmpty else { return nil }
    guard let mode = AuthenticationMode(rawValue: name) else {
      throw .wrongKind(
        key: SettingKey.httpAuthentication.name, reason: "it must be off, optional or required")
    }
    return mode
  }

  private func logLevel() throws(SettingsProblem) -> Logger.Level {
    let name = try text(.logLevel, emptyMeans: "info")
    guard let level = Logger.Level(rawValue: name) else {
      throw .wrongKind(key: SettingKey.logLevel.name, reason: "\"\(name)\" is not a log level")
    }
    return level
  }

  /// Whether the log has JSON lines. It is known also if other settings are invalid.
  package func isLogJSON() throws(SettingsProblem) -> Bool {
    let format = try text(.logFormat, emptyMeans: "text")
    guard ["text", "json"].contains(format) else {
      throw .wrongKind(key: SettingKey.logFormat.name, reason: "it must be text or json")
    }
    return format == "json"
  }

  private func httpTLS() throws(SettingsProblem) -> TLSFiles? {
    let certificate = try text(.httpCertificate, emptyMeans: "")
    let key = try text(.httpKey, emptyMeans: "")
    guard certificate.isEmpty == key.isEmpty else {
      throw .contradiction("http.certificate and http.key must be set together")
    }
    let authorities = try text(.httpClientAuthorities, emptyMeans: "")
    guard !certificate.isEmpty else {
      guard authorities.isEmpty else {
        throw .contradiction("http.client_ca needs http.certificate and http.key")
      }
      return nil
    }
    return TLSFiles(
      certificate: certificate, key: key, authorities: authorities.isEmpty ? nil : authorities,
      isPeerOptional: true)
  }

  private func peerTLS() throws(SettingsProblem) -> TLSFiles? {
    try together(.peerCertificate, .peerKey, .peerAuthorities).map {
      TLSFiles(certificate: $0[0], key: $0[1], authorities: $0[2])
    }
  }

  private func tokens() throws(SettingsProblem) -> TokenSettings? {
    try together(.httpTokenKeys, .httpTokenIssuer, .httpTokenAudience).map {
      TokenSettings(keys: $0[0], issuer: $0[1], audience: $0[2])
    }
  }

  /// The values of three settings that have a meaning only together; nil if none is set.
  private func together(
    _ first: SettingKey, _ second: SettingKey, _ third: SettingKey
  ) throws(SettingsProblem) -> [String]? {
    var values: [String] = []
    for key in [first, second, third] { values.append(try text(key, emptyMeans: "")) }
    if values.allSatisfy(\.isEmpty) { return nil }
    guard !values.contains("") else {
      throw .contradiction("\(first.name), \(second.name) and \(third.name) must be set together")
    }
    return values
  }

  private func clientAddress(
    _ httpHost: String, port: Int, _ peerHost: String
  ) throws(SettingsProblem) -> HostPort {
    var usual = HostPort(host: httpHost, port: port)
    if ["0.0.0.0", "::"].contains(httpHost) { usual.host = peerHost }
    let text = try text(.httpAdvertise, emptyMeans: "\(usual)")
    guard let address = HostPort(text), ClusterMember.isText(text) else {
      throw .wrongKind(key: SettingKey.httpAdvertise.name, reason: "\"\(text)\" is not host:port")
    }
    return address
  }

  private func timeBind(_ bind: HostPort, port: Int) throws(SettingsProblem) -> HostPort? {
    guard try boolean(.timeServe) else { return nil }
    var address = bind
    if port != 0 { address.port = port }
    return address
  }

  private func check(_ settings: NodeSettings) throws(SettingsProblem) {
    // Compared in ticks, as consensus counts time.
    guard settings.ticks(.electionMin) > 2 * settings.ticks(.heartbeat) else {
      throw .contradiction(
        "raft.election_milliseconds_min must be more than two heartbeats, in whole ticks of"
          + " \(NodeSettings.tickMilliseconds) ms, or every lost message starts an election")
    }
    guard settings.ticks(.electionMax) > settings.ticks(.electionMin) else {
      throw .contradiction(
        "raft.election_milliseconds_max must be more than raft.election_milliseconds_min, in whole"
          + " ticks of \(NodeSettings.tickMilliseconds) ms")
    }
    guard settings[.lease] < settings[.electionMin] else {
      throw .contradiction(
        "raft.lease_milliseconds must be less than raft.election_milliseconds_min: a lease "
          + "that outlives an election lets a deposed leader serve stale reads")
    }
    guard !settings.isJoining || settings.members.count > 1 else {
      throw .contradiction(
        "cluster.join needs a node of the running cluster in cluster.members, in addition to"
          + " this node"
      )
    }
    guard settings.httpTLS?.authorities == nil || !settings.isHTTPInsecure else {
      throw .contradiction(
        "http.insecure must not be set together with http.client_ca: plain HTTP has no certificates"
      )
    }
    // The size of sockaddr_un.sun_path, with its final zero byte: unix(7).
    guard settings.adminSocket?.utf8.count ?? 0 < 108 else {
      throw .contradiction("admin.socket must have fewer than 108 bytes")
    }
    guard ClusterMember.isText(settings.announcedAddress) else {
      throw .contradiction(
        "http.advertise is too long: with https:// it has more than"
          + " \(ClusterMember.addressByteCountMax) characters")
    }
    guard settings[.timeServerPollMin] <= settings[.timeServerPollMax] else {
      throw .contradiction(
        "time.server_poll_seconds_min must not be more than time.server_poll_seconds_max")
    }
    guard settings[.healthDown] > settings[.healthSuspect] else {
      throw .contradiction(
        "health.down_milliseconds must be more than health.suspect_milliseconds")
    }
    guard settings.peerTLS != nil || settings.isPeerInsecure || settings.peerBind.isLoopback else {
      throw .contradiction(
        "other hosts can reach the peer listener \(settings.peerBind), so it needs TLS: set"
          + " peer.certificate, peer.key and peer.ca (syncpay pki makes the files), or allow"
          + " connections without TLS with peer.insecure")
    }
  }

  private func checkAccess(_ settings: NodeSettings, isSandbox: Bool) throws(SettingsProblem) {
    let isChecked: Bool = settings.authentication ?? .off != .off
    // The first rules can be set only by somebody who needs none.
    guard !isChecked || settings.adminSocket != nil || settings.firstKey != nil else {
      throw .contradiction(
        "http.authentication needs admin.socket or cluster.first_key, because nothing else can "
          + "create the first principal")
    }
    guard isChecked || settings.tokens == nil else {
      throw .contradiction("http.jwt_keys needs http.authentication")
    }
    let address = HostPort(host: settings.httpHost, port: settings[.httpPort])
    let isDecided: Bool = settings.authentication != nil || settings.httpTLS?.authorities != nil
    guard isDecided || address.isLoopback || isSandbox else {
      throw .contradiction(
        "other hosts can reach the HTTP listener \(address), so decide who may use it: set "
          + "http.authentication to required (or to off, which lets everybody pay), or demand "
          + "client certificates with http.client_ca. 'syncpay cluster init' writes secure settings"
      )
    }
  }

  private func value(_ key: SettingKey) throws(SettingsProblem) -> SettingValue? {
    if let value = flags[key.name] { return value }
    guard let text = variables.settings[key.name] else { return file[key.name] }
    return try SettingValue(variable: text, of: key)
  }

  private func integer(_ key: SettingKey) throws(SettingsProblem) -> Int? {
    if case .integer(let number)? = try value(key) { number } else { nil }
  }

  private func boolean(_ key: SettingKey) throws(SettingsProblem) -> Bool {
    guard case .boolean(let standard) = key.kind else {
      preconditionFailure("\(key.name) is not a boolean setting")
    }
    return if case .boolean(let flag)? = try value(key) { flag } else { standard }
  }

  private func text(_ key: SettingKey, emptyMeans standard: String) throws(SettingsProblem)
    -> String
  {
    if case .text(let text)? = try value(key), !text.isEmpty { return text }
    if case .text(let value?) = key.kind, !value.isEmpty { return value }
    return standard
  }

  private func list(_ key: SettingKey) throws(SettingsProblem) -> [String] {
    if case .list(let texts)? = try value(key) { texts } else { [] }
  }

  private static func members(
    _ texts: [String]
  ) throws(SettingsProblem) -> [(id: NodeID, address: HostPort)] {
    var members: [(id: NodeID, address: HostPort)] = []
    for text in texts {
      let parts = text.split(separator: "=", maxSplits: 1)
      guard parts.count == 2, let number = UInt16(parts[0]), number > 0,
        number <= NodeID.countMax,
        let address = HostPort(String(parts[1].prefix { $0 != "#" }))
      else { throw .malformedMember(text) }
      guard ClusterMember.isText(address.description) else {
        throw .contradiction(
          "cluster.members: the address of node \(number) must have at most"
            + " \(ClusterMember.addressByteCountMax) visible ASCII characters")
      }
      guard !members.contains(where: { $0.id == NodeID(number) }) else {
        throw .memberRepeated(Int(number))
      }
      members.append((NodeID(number), address))
    }
    return members.sorted { $0.id < $1.id }
  }

  /// The pinned public keys, from `id=host:port#KEY`.
  private static func pins(_ texts: [String]) throws(SettingsProblem) -> [NodeID: [UInt8]] {
    var pins: [NodeID: [UInt8]] = [:]
    for text in texts {
      guard let mark = text.firstIndex(of: "#"),
        let number = UInt16(text.split(separator: "=", maxSplits: 1)[0])
      else { continue }
      guard let key = [UInt8](base64: String(text[text.index(after: mark)...])),
        key.count == ClusterMember.publicKeyByteCount
      else { throw .malformedKey(text) }
      pins[NodeID(number)] = key
    }
    return pins
  }

  private static func servers(_ texts: [String]) throws(SettingsProblem) -> [HostPort] {
    var servers: [HostPort] = []
    for text in texts {
      guard let server = HostPort(text, defaultPort: 123) else { throw .malformedServer(text) }
      servers.append(server)
    }
    return servers
  }

  private static func values(ofFlags flags: [String]) throws(SettingsProblem)
    -> [String: SettingValue]
  {
    var values: [String: SettingValue] = [:]
    for flag in flags {
      let parts = flag.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2 else { throw .malformedFlag(flag) }
      let name = String(parts[0])
      let text = String(parts[1])
      guard let key = SettingKey.all.first(where: { $0.name == name }) else {
        throw .unknownKey(name, nearest: SettingKey.nearest(to: name))
      }
      // An empty flag restores a default, but an unset `$VALUE` must not open the node to all.
      if text.isEmpty, name == SettingKey.httpAuthentication.name { continue }
      values[name] = try SettingValue(text, of: key)
    }
    return values
  }
}
