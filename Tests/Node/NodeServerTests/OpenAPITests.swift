import SyncpayClient
import LedgerRecords
import Foundation
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct OpenAPITests {
  @Test func `every endpoint, parameter and field of an operation is described`() {
    let names = EndpointTable.all.compactMap { EndpointDescription($0)?.name }
    #expect(Set(names).count == EndpointTable.all.count)
    for endpoint in EndpointTable.all {
      #expect(
        endpoint.inputs.filter { $0.place == "query" }.map(\.field.name) == endpoint.parameters)
      #expect((EndpointDescription(endpoint)?.body != nil) == endpoint.hasBody)
    }
    for type in EventKind.operationTypes {
      let described = APISchema.operation(type, .list).fields.map(\.name)
      let date: [String] = type.kind.isDatable ? ["value_date"] : []
      #expect(described == ["type"] + type.fieldNames + date + ["transaction_id"])
    }
  }

  /// To regenerate the file, set SYNCPAY_WRITE_DOCS=1 in the environment.
  @Test func `the document in data is the one that a node serves`() throws {
    let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appending(path: "../../../data/openapi.json").standardized
    let served = try JSONDocument(parsing: OpenAPI.document).pretty() + "\n"
    if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil {
      try served.write(to: file, atomically: true, encoding: .utf8)
    }
    let isSame = try String(contentsOf: file, encoding: .utf8) == served
    #expect(isSame)
  }

  @Test func `the page leads only to its own parts and to the document`() {
    let html = APIPage.html
    let ids = Set(html.matches(of: /id="(\w+)"/).map { "#" + $0.1 })
    let targets = Set(html.matches(of: /(?:href|src)="([^"]*)"/).map { String($0.1) })
    #expect(targets.subtracting(ids) == ["openapi.json", "data:,"])
    #expect(ids.count == EndpointTable.all.count + OpenAPI.schemas.count)
    #expect(!html.contains("<script") && !html.contains("url("))
  }
}
