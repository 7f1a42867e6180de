import LedgerRecords
import PaymentFiles

/// Fuzzing of the reader of `syncpay pay --file`.
enum PaymentFileFuzzing {
  /// Reads the bytes as a file and as a pipe, with and without options.
  static func run(_ bytes: [UInt8]) {
    var plain = ReadingOptions()
    plain.idPrefix = "run"
    plain.today = "2026-01-02"
    var numbered = plain
    numbered.columns = [.receiver: "1", .amount: "2"]
    numbered.sender = "shop"
    numbered.currency = "EUR"
    numbered.encoding = "windows-1252"
    for options in [plain, numbered] {
      let piped = read(FileInput(bytes, pieceByteCount: 7, isPipe: true), options)
      guard let (file, payments) = read(FileInput(bytes), options) else { continue }
      precondition(payments.count == file.survey.rowCount, "every row that was counted is returned")
      if options.encoding == nil {
        precondition(
          piped.map { drafts($0.payments).count } == drafts(payments).count,
          "a short pipe is read like a file")
      }
      checkCopy(payments, isJSON: file.isJSON)
    }
    readAsHistory(bytes)
  }

  /// Reads the bytes as `syncpay import` does, with and without `--journal`.
  private static func readAsHistory(_ bytes: [UInt8]) {
    var signed = ReadingOptions()
    signed.isHistory = true
    signed.zone = .utc
    signed.idPrefix = "old"
    var journal: ReadingOptions = signed
    journal.isJournal = true
    signed.isSigned = true
    var selected: ReadingOptions = signed
    selected.selections = RowSelection.all([("state", "posted")])
    selected.dateColumn = "6"
    var worded: ReadingOptions = journal
    worded.isDebit = ["d": true, "c": false]
    worded.hasMinorUnits = true
    for options in [signed, journal, selected, worded] {
      guard var file = try? PaymentFile(FileInput(bytes), options, heldCountMax: 2),
        let payments = try? file.next(countMax: .max)
      else { continue }
      precondition(payments.count == file.survey.rowCount, "every counted row is returned")
      precondition(
        payments.count { (try? $0.drafts()) == nil } == file.survey.refusedCount,
        "a second reading refuses the same rows")
      for payment in payments where payment.isEntry && (try? payment.drafts()) != nil {
        precondition((1...64).contains(payment.legs.count), "an entry fits a group")
        _ = payment.operation(hasMetadata: true)
      }
    }
  }

  private static func read(
    _ input: FileInput, _ options: ReadingOptions
  ) -> (file: PaymentFile, payments: [ReadPayment])? {
    guard var file = try? PaymentFile(input, options, heldCountMax: 2) else { return nil }
    guard let payments = try? file.next(countMax: .max) else {
      precondition(input.isPipe, "a fault of a file is found before its first payment")
      return nil
    }
    return (file, payments)
  }

  private static func drafts(_ payments: [ReadPayment]) -> [PaymentDraft] {
    payments.compactMap { try? $0.draft() }
  }

  /// Checks that the payments that can be made are read again as they are written.
  private static func checkCopy(_ payments: [ReadPayment], isJSON: Bool) {
    var options = ReadingOptions()
    options.allowsSpreadsheetIDs = true
    options.allowsSimilarNames = true
    for payment in payments where !drafts([payment]).isEmpty {
      let dates: [String] = payment.day == nil ? [] : [PaymentFile.dateField]
      let header = (PaymentFile.columns + dates + PaymentFile.addedColumns).joined(separator: ",")
      let copy =
        isJSON ? String(decoding: payment.body, as: UTF8.self) : "\(header)\n\(payment.csv),,,"
      let again = read(FileInput(Array(copy.utf8)), options)
      precondition(
        again.map { drafts($0.payments) } == drafts([payment]), "a copy has the same payments")
    }
  }
}

/// A small file in each form.
enum PaymentFileSeeds {
  static var all: [[UInt8]] {
    let wide = "\u{feff}Sender\tReceiver\tAmount\r\na\tJörg\t1'250.00\r\n".utf16
    return texts.map { Array($0.utf8) } + [wide.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }]
  }

  private static let header = "transaction_id,sender,receiver,amount,currency,reference"
  private static let texts = [
    "\(header)\nt-1,a,b,1250.00,EUR,rent\nt-1,a,b,1250,eur,rent\nt-2,a,\"b, \"\"c\"\"\",1.250,KWD,",
    "\u{feff}sep=;\r\nTitle;;\r\n;;\r\nSender;Receiver;Amount;Currency\r\na;b;1.250,00 €;EUR\r\n",
    "sender, receiver, amount,\ra, \"b\", $5,\r\r\nsender, receiver, amount,\ra, c, (1),\r",
    "\(header),timestamp,sequence,processed_by\n000417,a,\"'=1+2\",1.5E3,JPY,\"x\ny\",1,2,n\n",
    "\(header)\n2.02E+18,a,Jo\u{308}rg,\"1,25,000\",INR,\n12/02/26,a,J\u{f6}rg,.5,,\n",
    "sender,receiver,amount,currency,state,at (UTC+2)\na,b,-5,EUR,posted,02/03/24 23:30\n"
      + "a,b,1,EUR,draft,1700000000\nb,a,2,EUR,posted,01/15/24\n",
    "transaction_id,account,debit,credit,currency,date\nj,a,5.00,,EUR,3. Okt. 2025\n"
      + "j,b,-,4,EUR,\nj,c,,1,€,\nk,a,1,1,JPY,\n",
    "transaction_id,date,account,amount,way\n2,2025-01-03,a,500,D\n1,2025-01-02,a,70,C\n"
      + "2,2025-01-03,b,400,C\n,,c,100,C\n1,2025-01-02,d,70,D\n",
    "txnidx,date,status,description,account,amount,commodity\n1,2022-01-03,*,x,a:b,\"1,5\",EUR\n"
      + "1,2022-01-03,*,x,c,-1.50,EUR\n",
    "sender,receiver,amount,currency,date\na,DE89370400440532013000,5,EUR,02 Jan 26\n",
    "oda@example.org,\"100,45\",note\nivo,1.250,note\nTotal,\"1.350,45\",\n",
    #"{"transactionId":417,"sender":"a","receiver":"b","amount":1.250,"reference":null,"x":[{}]}"#,
    "[\n {\"sender\": \"a\",\n  \"receiver\": \"b\\\"}\", \"amount\": \"1 250,00\"},\n"
      + #" {"sender":5,"Amount":true,"currency":"EUR","currency_code":"JPY"}]"#,
    """
    <Document xmlns="pain.001.001.09"><C><GrpHdr><MsgId>m</MsgId><NbOfTxs>1</NbOfTxs>\
    <CtrlSum>1.5</CtrlSum></GrpHdr><PmtInf><ReqdExctnDt><Dt>2026-01-02</Dt></ReqdExctnDt>\
    <DbtrAcct><Id><IBAN>a</IBAN></Id></DbtrAcct><CdtTrfTxInf><Amt><InstdAmt Ccy="EUR">1.50\
    </InstdAmt></Amt><CdtrAcct><Id><Othr><Id>b</Id></Othr></Id></CdtrAcct><RmtInf><Ustrd>&amp;\
    </Ustrd></RmtInf></CdtTrfTxInf></PmtInf></C></Document>
    """,
  ]
}
