import Testing

@testable import Simulation

@Suite struct WorldMemoryTests {
  // Each world once kept its last processes and disks, so thousands of worlds in one process
  // exhausted the memory.
  @Test func `a finished world releases its memory`() {
    weak var host: SimulatedHost?
    weak var disk: SimulatedDisk?
    do {
      var options = SimulationOptions(seed: 3)
      options.activeNanoseconds = 1_000_000_000
      let world = World(options)
      host = world.hosts[0]
      disk = host?.disk
      #expect(world.run().violation == nil)
    }
    #expect(host == nil && disk == nil)
  }
}
