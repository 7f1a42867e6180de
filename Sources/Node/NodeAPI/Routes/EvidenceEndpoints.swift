import LedgerRecords
import Bytes
import Evidence
import Ledger
import SegmentLog
import Trust

extension Endpoint {
  /// Endpoints for signed evidence, as text in the formats of C2SP.
  static let evidence = [
    Endpoint(
      "GET", "/v1/payments/{id}/receipt", for: [.readEvents, .audit],
      "proves that an operation was applied", parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      try await receipt(request, node, ofRejection: false)
    },
    Endpoint(
      "GET", "/v1/receipts/{id}", for: [.readEvents, .audit],
      "proves that an operation was applied, or that it was rejected",
      parameters: [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      try await receipt(request, node, ofRejection: true)
    },
    Endpoint(
      "GET", "/v1/checkpoint", for: [.readEvents, .audit, .backup],
      "returns the newest signed checkpoint"
    ) {
      _, node async throws(HTTPProblem) in
      guard let note = node.evidence.checkpoint() else { throw .unsigned }
      return HTTPAnswer(text: note.description)
    },
    Endpoint(
      "GET", "/v1/consistency", for: [.readEvents, .audit, .backup],
      "proves that an earlier checkpoint's log is the beginning of the newest checkpoint's log",
      parameters: ["from"], consistency),
    Endpoint(
      "GET", "/v1/trust-policy", for: [.readEvents, .audit, .backup],
      "returns the trust policy with the nodes' public keys"
    ) {
      _, node async throws(HTTPProblem) in
      guard let policy = node.evidence.trustPolicy() else { throw .keysUnknown }
      return HTTPAnswer(text: policy.description)
    },
    Endpoint(
      "GET", "/v1/succession", for: [.readEvents, .audit, .backup],
      "returns the signed changes to the cluster's nodes and their keys"
    ) {
      _, node async throws(HTTPProblem) in
      let file = node.evidence.succession()
      guard !file.steps.isEmpty else { throw .unsigned }
      return HTTPAnswer(text: file.description)
    },
  ]

  /// Endpoints for the log's segment files.
  static let log = [
    Endpoint("GET", "/v1/log", for: [.audit, .backup], "lists the segments of the log") {
      _, node async throws(HTTPProblem) in
      do throws(ReadProblem) {
        return HTTPAnswer(200, node.text.segments(try await node.log.segments()))
      } catch {
        throw HTTPProblem(error)
      }
    },
    Endpoint(
      "POST", "/v1/log/{name}/check", for: [.operate, .backup],
      "lets the node check a sealed segment now, and repair it"
    ) { request, node async throws(HTTPProblem) in
      try request.read { body throws(HTTPProblem) in try OperatorBody.requireEmpty(body) }
      let segments: [SegmentExtent]
      do throws(ReadProblem) { segments = try await node.log.segments() } catch {
        throw HTTPProblem(error)
      }
      guard let id = SegmentID(fileName: request.name), segments.contains(where: { $0.id == id })
      else { throw .segmentUnknown(request.name) }
      node.log.check(id)
      return HTTPAnswer(200, node.text.alive())
    },
    Endpoint(
      "GET", "/v1/log/{name}", for: [.audit, .backup], "returns part of a segment's file",
      parameters: ["offset"]
    ) { request, node async throws(HTTPProblem) in
      try await node.filePart(for: request, orElse: .segmentUnknown(request.name)) {
        offset async throws(ReadProblem) in
        guard let id = SegmentID(fileName: request.name) else { return nil }
        return try await node.log.bytes(of: id, from: offset)
      }
    },
    Endpoint(
      "POST", "/v1/backups", for: [.backup], "records a completed backup in this node's metrics"
    ) {
      request, node async throws(HTTPProblem) in
      try request.read { body throws(HTTPProblem) in try OperatorBody.requireEmpty(body) }
      await node.administration.noteBackup()
      return HTTPAnswer(200, node.text.alive())
    },
  ]

  private static func receipt(
    _ request: EndpointRequest, _ node: NodeResources, ofRejection: Bool
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let id = try TransactionID(given: request.name)
    // Signed evidence stays available in an outage, unless this log is known to be the wrong one.
    // A limited party gets the same steps, and so the same errors, whether or not the id exists.
    let isDoubted: Bool =
      ["outdated", "contradicted"].contains(node.status.status().unavailability?.code)
    let consistency: ReadConsistency = try request.query.consistency(default: .linearizable)
    let waits: Bool =
      try request.query.consistency(default: isDoubted ? .linearizable : .local) == .linearizable
    var found =
      request.party.isLimited || waits ? nil : try await node.lookup(id, for: request.party)
    if found.map({ $0.known == .unknown && !$0.isPending }) ?? true {
      // Another node may have received this payment a moment ago.
      try await node.confirm(consistency)
      found = try await node.lookup(id, for: request.party)
    }
    guard let found else { throw HTTPProblem(ReadProblem.stopping) }
    // A receipt has the whole record, and all steps.
    func requireWhole(_ sequence: EventSequence) async throws(HTTPProblem) {
      let hidden = try await node.require(request.party, mayRead: sequence, id, consistency)
      guard hidden.isEmpty else {
        throw HTTPProblem(
          403, "members_hidden",
          "A receipt shows the whole operation, and this one has legs that the client may "
            + "not read")
      }
    }
    switch found.known {
    case .applied(let sequence):
      try await requireWhole(sequence)
      return HTTPAnswer(text: try await node.receipt(sequence).description)
    case .rejected(let sequence, let code):
      try await requireWhole(sequence)
      let proof = ofRejection ? try await node.receipt(sequence) : nil
      guard let proof, proof.outcome != nil else { throw .notApplied(code) }
      return HTTPAnswer(text: proof.description)
    case .unknown:
      throw found.isPending ? .unsigned : .transactionUnknown(id.text, consistency)
    }
  }

  @Sendable private static func consistency(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let given = try request.query.value("from", mustBe: "a checkpoint's size, a whole number") {
      DecimalLine.number($0)
    }
    guard let oldSize = given else {
      throw HTTPProblem(
        400, "parameter_missing", "from must be the size of an earlier checkpoint", field: "from")
    }
    guard let newest = node.evidence.checkpoint(), let checkpoint = try? LogCheckpoint(newest)
    else { throw .unsigned }
    let size = checkpoint.lastSequence.rawValue
    guard oldSize <= size else { throw .beyondCheckpoint(size) }
    do throws(EvidenceRefusal) {
      let path = try await node.evidence.consistency(from: oldSize, to: size)
      return HTTPAnswer(
        text: ConsistencyFile(oldSize: oldSize, path: path, checkpoint: newest).description)
    } catch {
      throw HTTPProblem(error)
    }
  }
}

extension NodeResources {
  /// The receipt of the first operation with an id, with its outcome if the checkpoint covers that.
  fileprivate func receipt(_ sequence: EventSequence) async throws(HTTPProblem) -> ProofFile {
    var proof: ProofFile
    do throws(EvidenceRefusal) { proof = try await evidence.receipt(sequence) } catch {
      throw HTTPProblem(error)
    }
    let lines = (try? Checkpoint(parsing: proof.checkpoint.text))?.extensions ?? []
    guard let head = try? OutcomeTreeHead(among: lines) else { return proof }
    let (tree, rejections) = try await withLedger {
      ($0.outcomeHistory, $0.rejections(at: [sequence]))
    }
    // After a start, the stored checkpoint may be ahead of the ledger.
    guard let tree, tree.size >= head.size else { throw .unsigned }
    let (branches, rejection, entries) = try await readFiles(for: .shortRequest) { _ in
      var history = rejections
      return (
        try tree.branches(for: sequence, size: head.size), try history?.rejection(at: sequence),
        try history?.steps(at: sequence) ?? []
      )
    }
    var statement: [UInt8] = []
    if branches.contains(where: { $0.leaf.sequence == sequence.rawValue }) {
      let named = try await withLedger { ledger in entries.compactMap { ledger.named($0) } }
      statement =
        OutcomeStatement(rejection ?? Rejection(.applied), steps: named.map { .init($0) }).bytes
    }
    proof.outcome = OutcomeProof(branches: branches, statement: statement)
    return proof
  }
}
