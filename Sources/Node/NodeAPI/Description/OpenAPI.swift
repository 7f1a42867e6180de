import LedgerRecords
import Bytes
import PlainText

extension Endpoint {
  /// Endpoints that describe the API.
  static let descriptions = [
    Endpoint("GET", "/openapi.json", for: [], "describes this API in OpenAPI 3.1") {
      _, _ async throws(HTTPProblem) in HTTPAnswer(200, OpenAPI.document)
    },
    Endpoint("GET", "/docs", for: [], "shows the API's description as a web page") {
      _, _ async throws(HTTPProblem) in
      var answer = HTTPAnswer(text: APIPage.html)
      answer.contentType = "text/html; charset=utf-8"
      return answer
    },
  ]
}

/// The description of the API in OpenAPI 3.1, made from ``EndpointTable``.
enum OpenAPI {
  static let introduction =
    "A payment ledger. Any node accepts any request. An operation that moves or reserves money "
    + "needs a transaction_id. After a 503 or a lost response, retry at the next node: requests "
    + "are idempotent. Roles apply if the node authenticates; one of those listed is enough."

  static let schemas = (APISchema.requests + APISchema.answers).sorted { $0.0 < $1.0 }

  static let document: [UInt8] = {
    let paths = EndpointTable.paths.map { path in
      let methods = EndpointTable.all.filter { $0.path == path }
      return (path, JSONMembers(methods.map { ($0.method.lowercased(), operation($0)) }))
    }
    let bearer: JSONMembers = [
      "type": "http", "scheme": "bearer",
      "description": "An API key or a JSON Web Token. A client certificate can be used instead",
    ]
    let members: JSONMembers = [
      "openapi": "3.1.0",
      "info": ["title": "syncpay", "version": Release.version, "description": introduction]
        as JSONMembers,
      "paths": JSONMembers(paths),
      "components": [
        "schemas": JSONMembers(schemas), "securitySchemes": ["bearer": bearer] as JSONMembers,
      ] as JSONMembers,
    ]
    return members.bytes
  }()

  private static func content(_ forms: [(type: String, schema: APISchema)]) -> JSONMembers {
    JSONMembers(forms.map { ($0.type, ["schema": $0.schema] as JSONMembers) })
  }

  private static func operation(_ endpoint: Endpoint) -> JSONMembers {
    guard let description = EndpointDescription(endpoint) else {
      preconditionFailure("every endpoint is described")
    }
    let parameters = endpoint.inputs.map { place, field -> JSONMembers in
      [
        "name": field.name, "in": place, "required": field.isRequired,
        "description": field.schema.text, "schema": field.schema.described(""),
      ]
    }
    let success: JSONMembers = ["description": "Done", "content": content(description.answers)]
    let failures = endpoint.failures.map { status, text -> (String, JSONMembers) in
      let other =
        status == 409 && description.isOperation
        ? "Operation" : status == 503 && endpoint.path == "/health" ? "Health" : nil
      let schema: APISchema =
        other.map { .anyOf([.named($0), .named("Problem")]) } ?? .named("Problem")
      return (
        "\(status)", ["description": text, "content": content([("application/json", schema)])]
      )
    }
    var members: JSONMembers = [
      "operationId": description.name, "summary": endpoint.summary, "parameters": parameters,
      "responses": JSONMembers([("200", success)] + failures),
    ]
    if !endpoint.roles.isEmpty {
      members =
        members + [
          "description": "Roles: \(endpoint.rolesText)", "x-roles": endpoint.roles.map(\.name),
          // A node that is open needs no credentials.
          "security": [["bearer": [String]()], [:]] as [JSONMembers],
        ]
    }
    guard let body = description.body else { return members }
    let forms = endpoint.contents.map { form in
      (form.mediaType, form == .json ? body : .string("The manual describes this format"))
    }
    return members + ["requestBody": ["required": true, "content": content(forms)] as JSONMembers]
  }
}
