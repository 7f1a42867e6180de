import LedgerRecords
import Bytes
import Testing

@testable import Ledger

@Suite struct PaymentsInPlaceTests {
  @Test func `a payment has the record of its draft, or is left to that`() {
    var random = SeededGenerator(seed: 3)
    func pick(_ texts: String...) -> [UInt8] {
      Array(texts.randomElement(using: &random)?.utf8 ?? "".utf8)
    }
    let long = String(repeating: "é", count: 100)
    var addedCount = 0
    for round in 0..<4000 {
      let texts = [
        pick("1", "1.5", "150.75", "1e2", "1000000", "0", "-1", "0.001", "1000000.01"),
        pick("a", "b", "x y", long, long + "e", " a", ""), pick("b", "c", "漢", "b ", "b\u{202e}"),
        pick("p-1", TimedForm.compact.id(at: 5), TimedForm.uuid.id(at: 5), "", "a b"),
        pick("USD", "EUR", "JPY", "usd", "XXQ"), pick("r", " r ", long + long, "", "\u{7}"),
      ]
      let bytes = Array(texts.joined())
      let ranges = texts.indices.map { texts[..<$0].joined().count..<texts[...$0].joined().count }
      var fields = PaymentRanges(
        amount: ranges[0], sender: ranges[1], receiver: ranges[2], id: ranges[3])
      var request = PaymentRequest(
        amount: texts[0], sender: texts[1], receiver: texts[2], transactionID: texts[3])
      if round & 1 == 0 {
        fields.currency = ranges[4]
        request.currency = texts[4]
      }
      if round & 2 == 0 {
        fields.reference = ranges[5]
        request.reference = texts[5]
      }
      let principal = round & 4 == 0 ? "shop" : nil
      var list = PaymentsInPlace(rules: PaymentRules(), principal: principal)
      guard let id = list.add(fields, in: bytes.span.bytes) else {
        #expect(list.submissions.isEmpty)
        continue
      }
      var draft = try? PaymentDraft(validating: request, rules: PaymentRules()) { id }
      draft?.principal = principal
      #expect(draft?.id == id && draft.map { [SubmittedRecords([$0])] } == list.submissions)
      addedCount += 1
    }
    #expect(addedCount > 100)
  }
}
