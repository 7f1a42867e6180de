import Foundation
import Fuzzing
import Testing

/// Replays the corpus of `tools/checks/fuzz.sh`: a minimal set of inputs that covers all code the
/// fuzzer has reached.
@Suite struct ReplayTests {
  /// Root directory of the package, derived from the path of this file.
  static let root: String = {
    let environment = ProcessInfo.processInfo.environment
    if let given = environment["SYNCPAY_SOURCE"], !given.isEmpty { return given }
    let own = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
    return own.deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent().deletingLastPathComponent().path
  }()

  static func inputs(_ target: FuzzTarget) -> [[UInt8]] {
    let folder = "\(root)/data/tests/fuzz/\(target.rawValue)"
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.sorted().map { name in
      FileManager.default.contents(atPath: "\(folder)/\(name)").map { [UInt8]($0) } ?? []
    }
  }

  @Test(arguments: FuzzTarget.allCases)
  func `every input of the corpus satisfies all properties`(target: FuzzTarget) {
    let inputs = Self.inputs(target)
    #expect(inputs.count > 10, "the corpus of \(target.rawValue) exists")
    for input in inputs { input.withUnsafeBytes { target.run($0) } }
  }

  @Test func `a zero at the end of a record is no second encoding of its event`() {
    for seed in FuzzTarget.records.seeds {
      // The target replaces this impossible length by that of the whole input.
      let longer: [UInt8] = [255, 255, 255] + seed.dropFirst(3) + [0]
      longer.withUnsafeBytes { FuzzTarget.records.run($0) }
    }
  }

  @Test(arguments: FuzzTarget.allCases)
  func `every seed satisfies all properties, unchanged, truncated and with a flipped bit`(
    target: FuzzTarget
  ) {
    for seed in target.seeds {
      seed.withUnsafeBytes { target.run($0) }
      for step in 1...8 {
        let end = seed.count * step / 9
        Array(seed[..<end]).withUnsafeBytes { target.run($0) }
        guard end < seed.count else { continue }
        var turned = seed
        turned[end] ^= 1 << UInt8(step - 1)
        turned.withUnsafeBytes { target.run($0) }
      }
    }
  }
}
