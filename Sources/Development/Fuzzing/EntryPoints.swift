// The functions that libFuzzer calls. tools/checks/fuzz.sh links them with it.

import Glibc

/// Reads an environment variable. The target and the directory for its seeds are passed this way
/// because libFuzzer restarts itself with its own arguments.
private func named(_ variable: String) -> String {
  guard let value = getenv(variable) else { preconditionFailure("\(variable) is not set") }
  return String(cString: value)
}

private let target: FuzzTarget = {
  guard let target = FuzzTarget(rawValue: named("SYNCPAY_FUZZ_TARGET")) else {
    preconditionFailure("unknown target")
  }
  return target
}()

/// Writes the target's seeds. libFuzzer calls it once, with its arguments.
@_cdecl("LLVMFuzzerInitialize")
public func initialize(
  _ count: UnsafeMutablePointer<Int32>,
  _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?>
) -> Int32 {
  for (number, seed) in target.seeds.enumerated() {
    guard let file = fopen("\(named("SYNCPAY_FUZZ_SEEDS"))/seed-\(number)", "w") else {
      preconditionFailure("a seed cannot be written")
    }
    fwrite(seed, 1, seed.count, file)
    fclose(file)
  }
  return 0
}

/// Runs the target with one input of `count` bytes.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
  target.run(UnsafeRawBufferPointer(start: bytes, count: count))
  return 0
}
