import LedgerRecords
import PaymentFiles

let header = "transaction_id,sender,receiver,amount,currency,reference\n"

/// The payments of a file as `id sender>receiver amount currency reference`, or a node's code.
func read(
  _ bytes: [UInt8], pieces: Int = 64 << 10, isPipe: Bool = false,
  _ change: (inout ReadingOptions) -> Void = { _ in }
) throws(FileFault) -> [String] {
  var options = ReadingOptions()
  change(&options)
  var file = try PaymentFile(FileInput(bytes, pieceByteCount: pieces, isPipe: isPipe), options)
  return try file.next(countMax: .max).map { payment in
    do throws(PaymentProblem) {
      let draft = try payment.draft()
      let texts = [draft.sender, draft.receiver, draft.reference ?? []].map {
        String(decoding: $0, as: UTF8.self)
      }
      let amount = Amount.text(minorUnits: Int128(draft.amountMinorUnits), currency: draft.currency)
      return "\(draft.id.text) \(texts[0])>\(texts[1]) \(amount) \(draft.currency.code) \(texts[2])"
    } catch {
      return error.code
    }
  }
}

func read(
  _ text: String, _ change: (inout ReadingOptions) -> Void = { _ in }
) throws(FileFault) -> [String] {
  try read(Array(text.utf8), change)
}

/// Why a file is refused; its payments if it is not.
func refusal(_ text: String, _ change: (inout ReadingOptions) -> Void = { _ in }) -> String {
  do { return "paid \(try read(text, change))" } catch { return error.message }
}
