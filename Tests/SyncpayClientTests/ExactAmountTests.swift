import SyncpayClient
import Testing

@Suite struct ExactAmountTests {
  @Test(arguments: ["0", "-0.05", "92233720368547758.07", "170141183460469231731687303715884.1057"])
  func `an amount keeps every digit`(text: String) {
    #expect(ExactAmount(text)?.description == text)
  }

  @Test(arguments: ["", "-", ".5", "5.", "1e3", "1.00001", "1.2.3", "+1", "１", " 1"])
  func `other texts are no amounts`(text: String) { #expect(ExactAmount(text) == nil) }

  @Test func `amounts are added and compared by their values`() {
    let (tenth, fifth): (ExactAmount, ExactAmount) = ("0.1", "0.20")
    #expect((tenth + fifth).description == "0.30" && tenth + fifth == "0.3")
    #expect(tenth - 1 == "-0.9" && tenth < fifth && Set([fifth, "0.2"]).count == 1)
  }
}
