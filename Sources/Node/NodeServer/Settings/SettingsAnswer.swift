import Bytes
import PlainText
import LedgerRecords
import Logging
import NodeAPI

extension NodeSettings {
  /// Answer to `GET /config`: all current settings in the form of a settings file. No setting is
  /// secret.
  var text: JSONMembers {
    var sections: [(name: String, keys: [(name: String, value: any Encodable)])] = []
    for key in SettingKey.all {
      let parts = key.name.split(separator: ".", maxSplits: 1).map(String.init)
      let position = sections.firstIndex { $0.name == parts[0] } ?? sections.count
      if position == sections.count { sections.append((parts[0], [])) }
      sections[position].keys.append((parts[1], value(of: key)))
    }
    return JSONMembers(sections.map { ($0.name, JSONMembers($0.keys)) })
  }

  private func value(of key: SettingKey) -> any Encodable {
    switch key.name {
    case SettingKey.nodeID.name: id
    case SettingKey.nodeName.name: name
    case SettingKey.dataDirectory.name: dataDirectory
    case SettingKey.archiveDirectory.name: archiveDirectory
    case SettingKey.clusterName.name: clusterName
    case SettingKey.clusterMembers.name:
      members.map { member in
        let pin = pins[member.id].map { "#" + $0.base64 } ?? ""
        return "\(member.id.rawValue)=\(member.address)\(pin)"
      }
    case SettingKey.clusterJoin.name: isJoining
    case SettingKey.clusterMayFound.name: mayFound
    case SettingKey.clusterFirstRules.name: firstRules.rawValue
    case SettingKey.clusterFirstKey.name: firstKey?.text ?? ""
    case SettingKey.peerBind.name: peerBind.host
    case SettingKey.peerCertificate.name: peerTLS?.certificate ?? ""
    case SettingKey.peerKey.name: peerTLS?.key ?? ""
    case SettingKey.peerAuthorities.name: peerTLS?.authorities ?? ""
    case SettingKey.peerInsecure.name: isPeerInsecure
    case SettingKey.httpHost.name: httpHost
    case SettingKey.httpCertificate.name: httpTLS?.certificate ?? ""
    case SettingKey.httpKey.name: httpTLS?.key ?? ""
    case SettingKey.httpClientAuthorities.name: httpTLS?.authorities ?? ""
    case SettingKey.httpAuthentication.name: authentication?.rawValue ?? ""
    case SettingKey.httpTokenKeys.name: tokens?.keys ?? ""
    case SettingKey.httpTokenIssuer.name: tokens?.issuer ?? ""
    case SettingKey.httpTokenAudience.name: tokens?.audience ?? ""
    case SettingKey.adminSocket.name: adminSocket ?? ""
    case SettingKey.httpInsecure.name: isHTTPInsecure
    case SettingKey.httpAdvertise.name: "\(clientAddress)"
    case SettingKey.paymentLimits.name: paymentLimits
    case SettingKey.timeServers.name: timeServers.map(\.description)
    case SettingKey.evidenceWitnesses.name: witnesses.map(\.description)
    case SettingKey.timeServe.name: timeBind != nil
    case SettingKey.timeKernel.name: usesKernelClock
    case SettingKey.timeJournal.name: keepsJournal
    case SettingKey.httpConsole.name: hasConsole
    case SettingKey.httpHostNames.name: hostNames
    case SettingKey.searchEnabled.name: hasSearch
    case SettingKey.searchMetadataKeys.name: searchedKeys
    case SettingKey.idFilterBytes.name: idFilterByteCount()
    case SettingKey.logLevel.name: logLevel.rawValue
    case SettingKey.logFormat.name: isLogJSON ? "json" : "text"
    default: self[key]
    }
  }
}
