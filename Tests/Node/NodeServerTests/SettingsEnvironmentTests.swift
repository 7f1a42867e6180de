import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct `Variables of the environment` {
  @Test(arguments: ["", " "])
  func `an empty one does not turn authentication off`(value: String) async throws {
    let flags = ["node.id=1", "cluster.members=1=127.0.0.1:6001", "admin.socket=/s"]
    let environment = ["SYNCPAY_HTTP_AUTHENTICATION": value, "SYNCPAY_HTTP_PORT": value]
    #expect(SettingsEnvironment(environment).settings.isEmpty)
    let loaded = try SettingsLoader(
      file: nil,
      environment: ["SYNCPAY_HTTP_AUTHENTICATION": "required", "SYNCPAY_HTTP_PORT": value],
      flags: flags + ["http.authentication="]
    ).load()
    #expect(loaded.authentication == .required)
  }

  @Test func `those of Kubernetes are ignored, and a misspelt one is found`() {
    let environment = SettingsEnvironment([
      "SYNCPAY_HTTP_PORT": "tcp://10.0.0.1:5001", "SYNCPAY_PORT": "tcp://10.0.0.1:5001",
      "SYNCPAY_HTTP_PORT_5001_TCP_ADDR": "10.0.0.1", "SYNCPAY_SERVICE_HOST": "10.0.0.1",
      "SYNCPAY_HTTP_SERVICE_PORT_WEB": "5001", "SYNCPAY_API_KEY": "secret", "HOME": "/",
      "SYNCPAY_NODE_ID": "2", "SYNCPAY_HTTP_AUTHENTIFICATION": "required",
    ])
    #expect(environment.settings == ["node.id": "2"])
    #expect(environment.warnings.isEmpty)
    #expect(environment.nearMiss?.meant == "SYNCPAY_HTTP_AUTHENTICATION")
  }
}
