import Bindings
import Foundation
import Testing

@Suite struct BindingsTests {
  /// To regenerate the files, set SYNCPAY_WRITE_DOCS=1 in the environment.
  @Test(arguments: Bindings.files.keys.sorted())
  func `the committed file is the one that the definitions give`(path: String) throws {
    let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appending(path: "../../../" + path).standardized
    let generated = try #require(Bindings.files[path])
    let isCurrent = (try? String(contentsOf: file, encoding: .utf8)) == generated
    guard !isCurrent, ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil else {
      #expect(isCurrent, "run SYNCPAY_WRITE_DOCS=1 tools/test.sh --filter BindingsTests")
      return
    }
    try generated.write(to: file, atomically: true, encoding: .utf8)
  }
}
