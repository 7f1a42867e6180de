import SyncpayClient
import Testing

@Suite struct NodeAddressTests {
  @Test func `a name that only begins like a loopback address is none`() {
    let hosts = ["127.0.0.2", "localhost", "127.example", "127.0.0.1.example"]
    #expect(hosts.map { NodeAddress(host: $0, port: 1).isLoopback } == [true, true, false, false])
  }
}
