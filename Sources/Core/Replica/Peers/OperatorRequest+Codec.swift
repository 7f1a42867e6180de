import LedgerRecords
import Bytes
import HybridTime

extension OperatorRequest {
  private enum Form: UInt8 {
    case addLearner = 1
    case promote, demote, remove, replace, transferLeadership, setPolicy, changeAccess, rotateKey
    case raiseLevel, setZone
  }

  /// Appends the request: its form number, then its fields.
  func encode(into writer: inout ByteWriter) {
    func write(_ form: Form, _ nodes: NodeID?...) {
      writer.integer(form.rawValue)
      for node in nodes { writer.integer(node?.rawValue ?? 0) }
    }
    switch self {
    case .addLearner(let member):
      write(.addLearner)
      member.encode(into: &writer)
    case .promote(let node): write(.promote, node)
    case .demote(let node): write(.demote, node)
    case .remove(let node): write(.remove, node)
    case .replace(let old, let new): write(.replace, old, new)
    case .rotateKey(let node, let publicKey, let isLost):
      write(.rotateKey, node)
      writer.integer(UInt8(isLost ? 1 : 0))
      writer.integer(UInt8(publicKey.count))
      writer.append(contentsOf: publicKey)
    case .transferLeadership(let target): write(.transferLeadership, target)
    case .setPolicy(let key, let value):
      write(.setPolicy)
      writer.integer(key.rawValue)
      writer.integer(value)
    case .setZone(let zone):
      write(.setZone)
      zone.encode(into: &writer)
    case .changeAccess(let action, let requester):
      write(.changeAccess)
      ClusterMember.encode(requester, into: &writer)
      action.encode(into: &writer)
    case .raiseLevel(let level):
      write(.raiseLevel)
      writer.integer(UInt16(clamping: level ?? 0))
    }
  }

  /// Reads what ``encode(into:)`` wrote.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    guard let form = Form(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
      throw .invalidField("request.form", offset: start)
    }
    switch form {
    case .addLearner: self = .addLearner(try ClusterMember(from: &reader, in: bytes))
    case .promote: self = .promote(try Self.node(from: &reader, in: bytes))
    case .demote: self = .demote(try Self.node(from: &reader, in: bytes))
    case .remove: self = .remove(try Self.node(from: &reader, in: bytes))
    case .replace:
      let old = try Self.node(from: &reader, in: bytes)
      self = .replace(old, with: try Self.node(from: &reader, in: bytes))
    case .rotateKey:
      let node = try Self.node(from: &reader, in: bytes)
      let isLost = try reader.integer(UInt8.self, in: bytes)
      let count = Int(try reader.integer(UInt8.self, in: bytes))
      guard isLost < 2, [0, ClusterMember.publicKeyByteCount].contains(count) else {
        throw .invalidField("request.key", offset: start)
      }
      self = .rotateKey(node, publicKey: try reader.array(count, in: bytes), isLost: isLost == 1)
    case .transferLeadership:
      let number = try reader.integer(UInt16.self, in: bytes)
      self = .transferLeadership(to: number == 0 ? nil : NodeID(number))
    case .setPolicy:
      guard let key = PolicyKey(rawValue: try reader.integer(UInt16.self, in: bytes)) else {
        throw .invalidField("request.policy", offset: start)
      }
      self = .setPolicy(key, to: try reader.integer(Int64.self, in: bytes))
    case .setZone: self = .setZone(try BookZone(from: &reader, in: bytes))
    case .changeAccess:
      let requester = try ClusterMember.text(from: &reader, in: bytes)
      guard ClusterMember.isText(requester) else {
        throw .invalidField("request.by", offset: start)
      }
      self = .changeAccess(try AccessAction(from: &reader, in: bytes), requester: requester)
    case .raiseLevel:
      let level = try reader.integer(UInt16.self, in: bytes)
      self = .raiseLevel(to: level == 0 ? nil : Int64(level))
    }
  }

  private static func node(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> NodeID {
    let start = reader.offset
    let number = try reader.integer(UInt16.self, in: bytes)
    guard number > 0 else { throw .invalidField("request.node", offset: start) }
    return NodeID(number)
  }
}

extension OperatorResult {
  private static var shortfallForm: UInt8 { 255 }

  /// Appends the result: 0 and the index, 255 and a shortfall, or the number of the refusal.
  func encode(into writer: inout ByteWriter) {
    switch self {
    case .done(let index):
      writer.integer(UInt8(0))
      writer.integer(index.rawValue)
    case .refused(let refusal): writer.integer(refusal.rawValue)
    case .notUpgraded(let shortfall):
      writer.integer(Self.shortfallForm)
      shortfall.encode(into: &writer)
    }
  }

  /// Reads what ``encode(into:)`` wrote.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    let number = try reader.integer(UInt8.self, in: bytes)
    if number == 0 {
      self = .done(LogIndex(try reader.integer(UInt64.self, in: bytes)))
      return
    }
    if number == Self.shortfallForm {
      self = .notUpgraded(try LevelShortfall(from: &reader, in: bytes))
      return
    }
    guard let refusal = OperatorRefusal(rawValue: number) else {
      throw .invalidField("result.refusal", offset: start)
    }
    self = .refused(refusal)
  }
}
