import Replica
import LedgerRecords
import Bytes
import Configuration
import Logging
import NodeAPI

/// Reads a node's settings. Precedence: flags, environment variables, file, defaults.
package struct SettingsLoader: Sendable {
  /// Reads from the flags, the environment and the file, in this order of precedence.
  private let reader: ConfigReader
  private let nearMiss: (given: String, meant: String)?

  /// Creates a loader. `flags` have the form `key=value`.
  package init(
    file: String?, environment: [String: String], flags: [String]
  ) async throws(SettingsProblem) {
    var providers: [any ConfigProvider] = [try Self.flagProvider(flags)]
    let variables = SettingsEnvironment(environment)
    nearMiss = variables.nearMiss
    providers.append(
      EnvironmentVariablesProvider(environmentVariables: variables.settings)
        .prefixKeys(with: "syncpay"))
    if let file { providers.append(Self.provider("file", try SettingsFile.read(file))) }
    reader = ConfigReader(providers: providers)
  }

  private func archive() async throws(SettingsProblem) -> String {
    let path = try await text(.archiveDirectory, emptyMeans: "")
    guard path.isEmpty || path.hasPrefix("/") else {
      throw .wrongKind(
        key: SettingKey.archiveDirectory.name, reason: "\"\(path)\" is not an absolute path")
    }
    return path
  }

  /// Loads all settings. Validates each one, then the relations between them.
  package func load(isSandbox: Bool = false) async throws(SettingsProblem) -> NodeSettings {
    if let (given, meant) = nearMiss {
      throw .contradiction(
        "the variable \(given.debugDescription) names no setting: did you mean \(meant)? Correct "
          + "it, or remove it from the node's environment")
    }
    let integers: [String: Int] = try await integers()
    let isJoining = try await boolean(.clusterJoin)
    guard let number = integers[SettingKey.nodeID.name] else {
      throw .missing(key: SettingKey.nodeID.name)
    }
    let id = NodeID(UInt16(number))
    let texts = try await list(.clusterMembers)
    let members = try Self.members(texts)
    guard let own = members.first(where: { $0.id == id }) else { throw .notAMember(number) }
    let name = try await text(.nodeName, emptyMeans: "node\(number)")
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
    let logLevel = try await logLevel()
    var bind = own.address
    bind.host = try await text(.peerBind, emptyMeans: bind.host)
    let httpHost = try await text(.httpHost, emptyMeans: "127.0.0.1")
    var settings = NodeSettings(
      id: id, name: name,
      dataDirectory: try await text(.dataDirectory, emptyMeans: ""),
      archiveDirectory: try await archive(),
      clusterName: try await text(.clusterName, emptyMeans: "syncpay"), members: members,
      isJoining: isJoining, peerBind: bind,
      timeServers: try Self.servers(try await list(.timeServers)),
      timeBind: try await timeBind(bind, port: integers[SettingKey.timeServePort.name] ?? 0),
      usesKernelClock: try await boolean(.timeKernel),
      keepsJournal: try await boolean(.timeJournal), logLevel: logLevel,
      httpHost: httpHost,
      clientAddress: try await clientAddress(
        httpHost, port: integers[SettingKey.httpPort.name] ?? 0, own.address.host),
      integers: integers)
    settings.isLogJSON = try await isLogJSON()
    settings.firstRules = try await firstRules()
    settings.firstKey = try await firstKey()
    settings.founding = try await boolean(.clusterMayFound) ? .withAll : .never
    settings.hasConsole = try await boolean(.httpConsole)
    settings.hostNames = try await list(.httpHostNames)
    settings.hasSearch = try await boolean(.searchEnabled)
    settings.searchedKeys = try await list(.searchMetadataKeys)
    settings.witnesses = try WitnessAddress.all(try await list(.evidenceWitnesses))
    settings.paymentLimits = try await paymentLimits()
    settings.pins = try Self.pins(texts)
    settings.peerTLS = try await peerTLS()
    settings.isPeerInsecure = try await boolean(.peerInsecure)
    settings.httpTLS = try await httpTLS()
    settings.isHTTPInsecure = try await boolean(.httpInsecure)
    settings.authentication = try await authentication()
    settings.tokens = try await tokens()
    let socket = try await text(.adminSocket, emptyMeans: "")
    settings.adminSocket = socket.isEmpty ? nil : socket
    try check(settings)
    try checkAccess(settings, isSandbox: isSandbox)
    return settings
  }

  private func integers() async throws(SettingsProblem) -> [String: Int] {
    var integers: [String: Int] = [:]
    for key in SettingKey.all {
      guard case .integer(let standard, let range) = key.kind else { continue }
      guard let value = try await integer(key) ?? standard else { throw .missing(key: key.name) }
      guard range.contains(value) else {
        throw .outOfRange(key: key.name, value: value, range: range)
      }
      integers[key.name] = value
    }
    return integers
  }

  private func paymentLimits() async throws(SettingsProblem) -> [String] {
    var (texts, rules) = (try await list(.paymentLimits), PaymentRules())
    texts = texts.map { $0.filter { $0 != " " } }
    guard let wrong = texts.first(where: { !rules.addLimit($0) }) else { return texts }
    throw .wrongKind(
      key: SettingKey.paymentLimits.name,
      reason: "\"\(wrong)\" is not CODE=AMOUNT with an amount above 0 and at most 10^30, or repeats"
        + " a code")
  }

  private func firstRules() async throws(SettingsProblem) -> AccountRules {
    let name: String = try await text(.clusterFirstRules, emptyMeans: AccountRules.safe.rawValue)
    guard let rules = AccountRules(rawValue: name) else {
      throw .wrongKind(
        key: SettingKey.clusterFirstRules.name, reason: "it must be safe, strict or lenient")
    }
    return rules
  }

  private func firstKey() async throws(SettingsProblem) -> FirstKey? {
    let given: String = try await text(.clusterFirstKey, emptyMeans: "")
    guard !given.isEmpty else { return nil }
    guard let key = FirstKey(text: given) else {
      // The value is not shown, because it may be the key itself.
      throw .wrongKind(
        key: SettingKey.clusterFirstKey.name,
        reason: "it must be a key's id and its SHA-256 in hexadecimal digits, as ID:HASH")
    }
    return key
  }

  private func authentication() async throws(SettingsProblem) -> AuthenticationMode? {
    let name = try await text(.httpAuthentication, emptyMeans: "")
    guard !name.isEmpty else { return nil }
    guard let mode = AuthenticationMode(rawValue: name) else {
      throw .wrongKind(
        key: SettingKey.httpAuthentication.name, reason: "it must be off, optional or required")
    }
    return mode
  }

  private func logLevel() async throws(SettingsProblem) -> Logger.Level {
    let name = try await text(.logLevel, emptyMeans: "info")
    guard let level = Logger.Level(rawValue: name) else {
      throw .wrongKind(key: SettingKey.logLevel.name, reason: "\"\(name)\" is not a log level")
    }
    return level
  }

  /// Whether the log has JSON lines. It is known also if other settings are invalid.
  package func isLogJSON() async throws(SettingsProblem) -> Bool {
    let format = try await text(.logFormat, emptyMeans: "text")
    guard ["text", "json"].contains(format) else {
      throw .wrongKind(key: SettingKey.logFormat.name, reason: "it must be text or json")
    }
    return format == "json"
  }

  private func httpTLS() async throws(SettingsProblem) -> TLSFiles? {
    let certificate = try await text(.httpCertificate, emptyMeans: "")
    let key = try await text(.httpKey, emptyMeans: "")
    guard certificate.isEmpty == key.isEmpty else {
      throw .contradiction("http.certificate and http.key must be set together")
    }
    let authorities = try await text(.httpClientAuthorities, emptyMeans: "")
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

  private func peerTLS() async throws(SettingsProblem) -> TLSFiles? {
    try await together(.peerCertificate, .peerKey, .peerAuthorities).map {
      TLSFiles(certificate: $0[0], key: $0[1], authorities: $0[2])
    }
  }

  private func tokens() async throws(SettingsProblem) -> TokenSettings? {
    try await together(.httpTokenKeys, .httpTokenIssuer, .httpTokenAudience).map {
      TokenSettings(keys: $0[0], issuer: $0[1], audience: $0[2])
    }
  }

  /// The values of three settings that have a meaning only together; nil if none is set.
  private func together(
    _ first: SettingKey, _ second: SettingKey, _ third: SettingKey
  ) async throws(SettingsProblem) -> [String]? {
    var values: [String] = []
    for key in [first, second, third] { values.append(try await text(key, emptyMeans: "")) }
    if values.allSatisfy(\.isEmpty) { return nil }
    guard !values.contains("") else {
      throw .contradiction("\(first.name), \(second.name) and \(third.name) must be set together")
    }
    return values
  }

  private func clientAddress(
    _ httpHost: String, port: Int, _ peerHost: String
  ) async throws(SettingsProblem) -> HostPort {
    var usual = HostPort(host: httpHost, port: port)
    if ["0.0.0.0", "::"].contains(httpHost) { usual.host = peerHost }
    let text = try await text(.httpAdvertise, emptyMeans: "\(usual)")
    guard let address = HostPort(text), ClusterMember.isText(text) else {
      throw .wrongKind(key: SettingKey.httpAdvertise.name, reason: "\"\(text)\" is not host:port")
    }
    return address
  }

  private func timeBind(_ bind: HostPort, port: Int) async throws(SettingsProblem) -> HostPort? {
    guard try await boolean(.timeServe) else { return nil }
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

  private func integer(_ key: SettingKey) async throws(SettingsProblem) -> Int? {
    do { return try await reader.fetchInt(forKey: ConfigKey(key.name)) } catch {
      throw .wrongKind(key: key.name, reason: "must be a whole number (\(error))")
    }
  }

  private func boolean(_ key: SettingKey) async throws(SettingsProblem) -> Bool {
    guard case .boolean(let standard) = key.kind else {
      preconditionFailure("\(key.name) is not a boolean setting")
    }
    do { return try await reader.fetchBool(forKey: ConfigKey(key.name)) ?? standard } catch {
      throw .wrongKind(key: key.name, reason: "must be true or false (\(error))")
    }
  }

  private func text(
    _ key: SettingKey, emptyMeans standard: String
  ) async throws(SettingsProblem) -> String {
    do {
      let text = try await reader.fetchString(forKey: ConfigKey(key.name)) ?? ""
      if !text.isEmpty { return text }
    } catch {
      throw .wrongKind(key: key.name, reason: "must be text (\(error))")
    }
    if case .text(let value?) = key.kind, !value.isEmpty { return value }
    return standard
  }

  private func list(_ key: SettingKey) async throws(SettingsProblem) -> [String] {
    do { return try await reader.fetchStringArray(forKey: ConfigKey(key.name)) ?? [] } catch {
      throw .wrongKind(key: key.name, reason: "must be a list of strings (\(error))")
    }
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

  private static func flagProvider(
    _ flags: [String]
  ) throws(SettingsProblem) -> InMemoryProvider {
    var values: [String: ConfigContent] = [:]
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
      let content: ConfigContent
      switch key.kind {
      case .integer:
        guard let number = Int(text) else {
          throw .wrongKind(key: name, reason: "must be a whole number, not \"\(text)\"")
        }
        content = .int(number)
      case .boolean:
        guard let value = Bool(text) else {
          throw .wrongKind(key: name, reason: "must be true or false, not \"\(text)\"")
        }
        content = .bool(value)
      case .text: content = .string(text)
      case .list: content = .stringArray(text.split(separator: ",").map(String.init))
      }
      values[name] = content
    }
    return provider("flags", values)
  }

  private static func provider(_ name: String, _ values: [String: ConfigContent])
    -> InMemoryProvider
  {
    let pairs = values.map {
      (AbsoluteConfigKey(ConfigKey($0.key)), ConfigValue($0.value, isSecret: false))
    }
    return InMemoryProvider(name: name, values: Dictionary(uniqueKeysWithValues: pairs))
  }
}
