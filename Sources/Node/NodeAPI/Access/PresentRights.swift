import LedgerRecords

/// A node may apply a change of permissions after it has admitted a request, or may not have it
/// yet.
extension NodeResources {
  /// Waits until ``StatusResource/access()`` has every change that was acknowledged earlier.
  package func confirmAccess() async throws(HTTPProblem) {
    do throws(ReadProblem) { try await ledger.confirmReads() } catch { throw .accessUnknown }
  }

  /// Returns a partly forbidden request with its client's newest permissions, or nil if those are
  /// unchanged or unknown.
  func renewed(_ request: EndpointRequest) async -> EndpointRequest? {
    guard request.admitAgain != nil, (try? await confirmAccess()) != nil else { return nil }
    return try? await admittedAgain(request)
  }

  /// Runs an endpoint, and ensures that the client's permissions are at least as recent as the
  /// ledger data in the response.
  func answerWithPresentRights(
    _ request: EndpointRequest, at endpoint: Endpoint
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let answer: HTTPAnswer
    do { answer = try await endpoint.answer(request, self) } catch {
      if error.status == 403, let renewed = await renewed(request) {
        return try await answerWithPresentRights(renewed, at: endpoint)
      }
      answer = HTTPAnswer(error.duringWrite(request, at: endpoint) ?? error)
    }
    guard request.admitAgain != nil else { return answer }
    let isRead = endpoint.hasBody ? (try? request.query.isDryRun) == true : endpoint.readsOnce
    guard isRead else { return answer }
    // By then the node has published permissions that are as recent as everything that was read. A
    // read of the ledger publishes them itself.
    if !endpoint.isShortRead { _ = try? await feed.node.appliedEnd() }
    guard let renewed = try await admittedAgain(request) else { return answer }
    return try await answerWithPresentRights(renewed, at: endpoint)
  }

  /// Returns nil if the permissions are the same. Throws if the client is not admitted any more.
  private func admittedAgain(
    _ request: EndpointRequest
  ) async throws(HTTPProblem) -> EndpointRequest? {
    guard let party = try await request.admitAgain?(), party != request.party else { return nil }
    var renewed = request
    renewed.party = party
    return renewed
  }
}

extension Endpoint {
  /// Whether the endpoint reads accounts or operations. The feed waits, and admits its reader for
  /// each page.
  fileprivate var readsOnce: Bool {
    roles != AccessRole.allCases && !parameters.contains("wait")
      && (roles.contains(.readBalances) || roles.contains(.readEvents))
  }
}
