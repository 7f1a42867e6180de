import Bytes
import PlainText

/// The description of the API as one page, without scripts and outside resources.
enum APIPage {
  private static let style = """
    :root { color-scheme: light dark; font: 16px/1.45 system-ui, sans-serif }
    body { max-width: 62rem; margin: auto; padding: 1rem }
    table { border-collapse: collapse; width: 100%; margin: .6rem 0 }
    td, th { text-align: left; vertical-align: top; padding: .25rem .6rem .25rem 0;
      border-bottom: 1px solid #8884; overflow-wrap: break-word }
    .fields { table-layout: fixed } .fields th:nth-child(-n+2) { width: 24% }
    h3 { margin: 2.2rem 0 .2rem } h3, code { font-family: ui-monospace, monospace }
    code { font-size: .9em } small { display: block; opacity: .8; overflow-wrap: anywhere }
    """

  static let html: String = {
    let index = EndpointTable.all.map { endpoint in
      "<tr><td><a href=\"#\(anchor(endpoint))\">"
        + "<code>\(endpoint.method) \(endpoint.path)</code></a><td>"
        + Escaping.markup(endpoint.summary)
    }
    let schemas = OpenAPI.schemas.map { "<h3 id=\"\($0)\">\($0)</h3>" + details($1) }
    return """
      <!doctype html><html lang="en"><meta charset="utf-8"><title>syncpay API</title>
      <meta name="viewport" content="width=device-width"><link rel="icon" href="data:,">
      <style>\(style)</style><main><h1>syncpay \(Release.version): the HTTP API</h1>
      <p>\(OpenAPI.introduction) For programs: <a href="openapi.json">openapi.json</a>.
      <table><tr><th>request<th>purpose\(index.joined(separator: "\n"))</table>
      <h2>Requests</h2>\(EndpointTable.all.map(section).joined(separator: "\n"))
      <h2>Schemas</h2>\(schemas.joined(separator: "\n"))</main>

      """
  }()

  private static func anchor(_ endpoint: Endpoint) -> String {
    EndpointDescription(endpoint)?.name ?? ""
  }

  private static func section(_ endpoint: Endpoint) -> String {
    guard let description = EndpointDescription(endpoint) else { return "" }
    let roles = endpoint.roles.isEmpty ? "none needed" : endpoint.rolesText.filter { $0 != "`" }
    var parts = [
      "<h3 id=\"\(description.name)\">\(endpoint.method) \(endpoint.path)</h3>",
      "<p>It \(Escaping.markup(endpoint.summary)). Roles: \(roles).",
      table("parameter", endpoint.inputs.map { ($0.field, $0.place == "query" ? "" : $0.place) }),
    ]
    if let body = description.body {
      let types = endpoint.contents.map(\.mediaType).joined(separator: ", ")
      parts.append("<p>Body (\(types)): \(type(body))")
      if case .named(let name) = body.form,
        let known = OpenAPI.schemas.first(where: { $0.0 == name })
      {
        parts.append(details(known.1))
      }
    }
    let answers = description.answers.map { "\(type($0.schema)) (\($0.type))" }
    let failures = endpoint.failures.map { "<tr><td>\($0.status)<td>\(Escaping.markup($0.text))" }
    return parts.joined(separator: "\n") + "<p>Response: \(answers.joined(separator: "; "))"
      + "<details><summary>Errors</summary><table>\(failures.joined())</table>"
      + "Their body is a \(type(.named("Problem"))).</details>"
  }

  private static func details(_ schema: APISchema) -> String {
    let text = schema.text.isEmpty ? "" : "<p>\(Escaping.markup(schema.text))."
    guard case .anyOf(let all) = schema.form else {
      return text + table("member", schema.fields.map { ($0, "") })
    }
    return text + "<p>One of:"
      + all.map { $0.fields.isEmpty ? " " + type($0) : details($0) }.joined()
  }

  private static func table(_ title: String, _ fields: [(APISchema.Field, note: String)]) -> String
  {
    guard !fields.isEmpty else { return "" }
    let rows = fields.map { field, note in
      let notes = [note, field.isRequired ? "" : "optional"].filter { !$0.isEmpty }
      return "<tr><td><code>\(field.name)</code><small>\(notes.joined(separator: ", "))</small>"
        + "<td>\(type(field.schema))<td>\(Escaping.markup(field.schema.text))"
        + limits(field.schema)
    }
    return "<table class=\"fields\"><tr><th>\(title)<th>type<th>meaning\(rows.joined())</table>"
  }

  private static func limits(_ schema: APISchema) -> String {
    if case .anyOf(let all) = schema.form { return all.map(limits).joined() }
    let texts = schema.keywords.map { name, value in
      var json = JSONWriter()
      json.value(value)
      return name + " " + String(decoding: json.bytes, as: UTF8.self).replacing("\",", with: "\", ")
    }
    return texts.isEmpty ? "" : "<small>\(Escaping.markup(texts.joined(separator: "; ")))</small>"
  }

  private static func type(_ schema: APISchema) -> String {
    switch schema.form {
    case .named(let name): "<a href=\"#\(name)\">\(name)</a>"
    case .scalar(let types): types.joined(separator: " or ")
    case .array(let item): "array of " + type(item)
    case .map(let value): "object of " + type(value)
    case .object(let fields, _):
      fields.isEmpty ? "object" : "{" + fields.map(\.name).joined(separator: ", ") + "}"
    case .anyOf(let all):
      all.map(type).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }.joined(
        separator: " or ")
    }
  }
}
