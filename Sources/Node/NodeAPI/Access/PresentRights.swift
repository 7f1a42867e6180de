import LedgerRecords

/// A node may apply a change of rights after it has admitted a request, or may not have it yet.
extension NodeResources {
  /// Waits until ``StatusResource/access()`` has every change that was acknowledged earlier.
  package func confirmAccess() async throws(HTTPProblem) {
    do throws(ReadProblem) { try await ledger.confirmReads() } catch { throw .accessUnknown }
  }

  /// A request of which something was forbidden, with its client's newest rules; nil if these are
  /// the same or not known.
  func renewed(_ request: EndpointRequest) async -> EndpointRequest? {
    guard request.admitAgain != nil, (try? await confirmAccess()) != nil else { return nil }
    return try? await admittedAgain(request)
  }

  /// An endpoint's answer. What it shows of the ledger is no newer than the client's rights.
  func answerWithPresentRights(
    _ request: EndpointRequest, at endpoint: Endpoint
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let answer: HTTPAnswer
    do { answer = try await endpoint.answer(request, self) } catch {
      if error.status == 403, let renewed = await renewed(request) {
        return try await answerWithPresentRights(renewed, at: endpoint)
      }
      answer = HTTPAnswer(error)
    }
    guard request.admitAgain != nil else { return answer }
    let isRead = endpoint.hasBody ? (try? request.query.isDryRun) == true : endpoint.readsOnce
    guard isRead else { return answer }
    // The node has then published the rights as of all that was read. A read of the ledger
    // publishes them itself.
    if !endpoint.isShortRead { _ = try? await feed.node.appliedEnd() }
    guard let renewed = try await admittedAgain(request) else { return answer }
    return try await answerWithPresentRights(renewed, at: endpoint)
  }

  /// Nil if the rights are the same. Throws if the client is not admitted any more.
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
  /// Whether it reads accounts or operations. The feed waits, and admits its reader for each page.
  fileprivate var readsOnce: Bool {
    roles != AccessRole.allCases && !parameters.contains("wait")
      && (roles.contains(.readBalances) || roles.contains(.readEvents))
  }
}
