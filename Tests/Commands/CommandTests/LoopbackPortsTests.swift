import Testing

@testable import CommandKit

@Suite struct LoopbackPortsTests {
  @Test func `a reserved port is not given out again, although no server has bound it`() throws {
    for port in try LoopbackPorts.reserve(3) {
      #expect(try !LoopbackPorts.reserve(port: port))
    }
  }
}
