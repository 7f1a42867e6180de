import LedgerRecords
import PaymentFiles
import Testing

@Suite struct FormTests {
  private static let clean = ["t-1 a>Jörg 🙂 1250.00 EUR x, \"y\"", "t-2 a>b 80.50 EUR "]
  private static let objects = [
    #"{"transactionId":"t-1","sender":"a","receiver":"Jörg 🙂","amount":"1.250,00","#
      + #""Currency":"eur","reference":"x, \"y\"","more":{"a":["}"]}}"#,
    #"{"transaction_id":"t-2","sender":"a","receiver":"b","amount":80.5,"currency":"EUR","#
      + #""reference":null}"#,
  ]

  private static let forms: [String] = [
    "\(header)t-1,a,Jörg 🙂,1250.00,EUR,\"x, \"\"y\"\"\"\nt-2,a,b,80.50,EUR,\n",
    "sep=;\nDecember;;\n;;\nTransaction ID;Sender;Receiver;AMOUNT;Currency;Reference;\n"
      + "t-1;a;Jörg 🙂;1.250;eur;x, \"y\";\n;;;;;;\nt-2;a;b;80,5 €;EUR;;\n\u{1a}",
    "\tamount\tcurrency\treceiver\tsender\treference\ttransaction-id\tdepartment\n"
      + "0\t1'250.00\tEUR\tJörg 🙂\ta\tx, \"y\"\tt-1\tops\n1\tEUR 80.50\tEUR\tb\ta\t\tt-2\tops",
    "transaction_id, sender, receiver, amount, currency, reference\n"
      + "t-1 , a, Jörg 🙂, \"1,250\", EUR, \"x, \"\"y\"\"\"\n\u{feff}\(header)"
      + "t-2, a, b, 80.50, EUR, \n",
    objects.joined(separator: "\n"), "[\(objects[0]),\(objects[1])]",
    "\n[\n" + objects.joined(separator: ",\n").replacing(",\"", with: ",\n  \"") + "\n]\n",
  ]

  @Test(arguments: forms, ["\n", "\r\n", "\r\r\n", "\r"])
  func `every form, line end and encoding gives the same payments`(form: String, end: String) throws
  {
    let text = form.replacing("\n", with: end)
    let marked = "\u{feff}" + text
    let files = [
      Array(text.utf8), Array(marked.utf8),
      marked.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] },
      marked.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 255)] },
    ]
    for file in files {
      let ignoring = { (options: inout ReadingOptions) in
        options.ignoredColumns = ["more", "department"] + (form.hasPrefix("\t") ? ["1"] : [])
      }
      #expect(try read(file, ignoring) == Self.clean)
      #expect(try read(file, pieces: 1, isPipe: true, ignoring) == Self.clean)
    }
  }

  private static let faults: [(String, String)] = [
    ("\(header)t,a,b,5,EUR,x\nu,a", "line 3: 'u,a' has 2 fields"),
    ("transaction_id,sender,receiver,amount,reference\nt,a,b,80,50,", "has 6 fields"),
    ("transaction_id,sender,receiver,amount,\nt,a,b,80,50", "has 5 fields"),
    ("\(header)t,a,b,5,EUR,\"x\nu,a,b,5,EUR,y\n", "line 2: a quotation mark is missing"),
    ("\(header)t,a,b,5,EUR,\"x\"y", "text follows the closing"),
    ("t,a,b,5,EUR,x\n\(header)", "line 1: 't,a,b,5,EUR,x' looks like a payment"),
    ("\(header)sender;receiver;amount\n", "line 2: 'sender;receiver;amount' is a second header"),
    ("transaction_id,sender,receiver,amount,Amount\n", "two columns are the amount"),
    ("sender,receiver,amount,Einheit\na,b,1,EUR", "Nothing states the currency"),
    ("\(header)t,a,b,5,USD,x\nu,a,b,5,,x", "line 3: the currency is empty"),
    (objects[1] + #"{"transaction_id":"u","sender":"a","receiver":"b","amount":1}"#, "--currency"),
    ("\(header)101.0,a,b,5,EUR,", "a decimal number"),
    ("\(header)t,\"4000,00\",b,5,EUR,", "with decimals"),
    ("\(header)t,a,b,5,EUR,x\nu,a,b,5,,x", "line 3: the currency is empty"),
    ("\(header)t,a,b,5,EUR,x\nt,a,b,6,EUR,x", "line 3: the id 't' is also used by another payment"),
    ("\(header)t,a,b c,5,EUR,\nu,b\u{a0}c,d,5,EUR,", "(with U+00A0) looks like a name in line 2"),
    ("\(header)2-Dec,a,b,5,EUR,", "a date"), ("\(header)1E+15,a,b,5,EUR,", "scientific"),
    ("[\(objects[1]),", "this array has no end"),
    ("\(objects[1])\nnonsense", "line 2: 'nonsense' is not a JSON object"),
    ("{\n\"amount\": 1,\n\"sender\" \"a\"}", "line 3:"),
    (#"{"amount":1,"amount":2}"#, "specified twice"), (#"{"payments":[]}"#, "one payment"),
    ("PK\u{3}\u{4}", "workbook"), ("\u{feff} <?xml", "XML"),
  ]

  @Test(arguments: faults)
  func `an ambiguous file pays nothing, and the message says where and why`(
    text: String, message: String
  ) {
    #expect(refusal(text).contains(message), "\(refusal(text))")
  }

  @Test func `a row that is clear but not allowed does not stop the others`() throws {
    let rows = "t,a,a,5,EUR,\nt,a,b,(5),EUR,\nu,,b,5,EUR,\nv,a,b,5,EURO,\nt,a,b,5,EUR,\n"
    #expect(
      try read(header + rows) == [
        "same_account", "amount_not_positive", "sender_missing", "currency_unknown",
        "t a>b 5.00 EUR ",
      ])
  }

  @Test func `options read the templates of payout providers`() throws {
    let numbered = { (options: inout ReadingOptions) in
      options.columns = [.receiver: "1", .amount: "2", .currency: "3", .transactionID: "4"]
      options.sender = "shop"
      options.ignoredColumns = ["5", "6"]
    }
    for title in ["", "Email,Sum,Unit,Key,Note,Wallet\n"] {
      #expect(
        try read(title + "oda@example.org,\"100,45\",eur,A1,thanks,PAYPAL\n", numbered) == [
          "A1 shop>oda@example.org 100.45 EUR "
        ])
    }
    #expect(refusal("oda,5,EUR,A1\nivo,6,EUR,A2\nTotal,11,EUR,A3", numbered).contains("the sum"))
    let named = try read("step,amount,nameOrig,nameDest,currency_rate\n1,9.5,C1,M1,2\n") {
      $0.columns = [.sender: "nameOrig", .receiver: "nameDest"]
      $0.idPrefix = "sim"
      $0.ignoredColumns = ["step", "currency_rate"]
      $0.currency = "CHF"
    }
    #expect(named == ["sim-2 C1>M1 9.50 CHF "])
    let row = "\(header)t,a,b,5,EUR,\n"
    #expect(refusal(row) { $0.sender = "z" }.contains("--from says 'z'"))
    #expect(refusal(row) { $0.currency = "USD" }.contains("--currency says USD"))
    #expect(try read(row + "u,a,b,5,,") { $0.currency = "JPY" }.last == "u a>b 5 JPY ")
  }

  @Test(arguments: [1, 64 << 10])
  func `the mark or the option decides the encoding, and nothing else`(pieces: Int) throws {
    func fault(_ bytes: [UInt8]) -> String {
      do { return "\(try read(bytes, pieces: pieces))" } catch { return error.message }
    }
    let file = Array(("\(header)t,a,J").utf8) + [0xf6] + Array("rg,5,EUR,".utf8) + [0x80]
    #expect(fault(file).hasPrefix("line 2: it is not UTF-8") && fault(file).contains("--encoding"))
    #expect(
      fault(Array("\(header)t,a,b,5,EUR,".utf8) + [0xc3]).hasPrefix("line 2: it is not UTF-8"))
    #expect(try read(file) { $0.encoding = "windows-1252" } == ["t a>Jörg 5.00 EUR €"])
    let text = "\(header)t,a,Jörg,5,EUR,"
    let wide = text.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
    #expect(fault(wide).contains("--encoding"))
    #expect(try read(wide) { $0.encoding = "UTF-16LE" } == ["t a>Jörg 5.00 EUR "])
    #expect(try read("\u{feff}" + text) { $0.encoding = "latin-1" } == ["t a>Jörg 5.00 EUR "])
    #expect(refusal(header) { $0.encoding = "runes" }.contains("not known"))
  }

  @Test func `amounts are minor units only if an option says so`() throws {
    let minor = { (options: inout ReadingOptions) in options.hasMinorUnits = true }
    #expect(
      try read(header + "t,a,b,1250,EUR,\nu,a,b,1250,JPY,\nv,a,b,1250,KWD,", minor) == [
        "t a>b 12.50 EUR ", "u a>b 1250 JPY ", "v a>b 1.250 KWD ",
      ])
    #expect(refusal(header + "t,a,b,12.00,EUR,", minor).contains("not a whole number"))
    #expect(refusal(header + "t,a,b,12,POINTS,", minor).contains("no currency POINTS"))
    let titled = header.replacing("amount", with: "amount_cents") + "t,a,b,1250,EUR,"
    #expect(refusal(titled) { $0.columns[.amount] = "4" }.hasSuffix("Pass --minor-units."))
    let found = try read(titled) {
      $0.columns[.amount] = "4"
      $0.hasMinorUnits = true
    }
    #expect(found == ["t a>b 12.50 EUR "])
  }

  @Test func `only the guards of an export are removed`() throws {
    let exported = header.dropLast() + ",timestamp,sequence,processed_by\n"
    #expect(try read(String(exported) + "t,\"'=a\",'b,5,EUR,\"''-\",,,") == ["t =a>'b 5.00 EUR '-"])
    #expect(try read("\(header)t,\"'=a\",b,5,EUR,") == ["t '=a>b 5.00 EUR "])
    let saved = String(exported + "t,'=a,b,5,EUR,,,,")
    #expect(refusal(saved).contains("--raw-text"))
    #expect(try read(saved) { $0.isTextGuarded = false } == ["t '=a>b 5.00 EUR "])
    #expect(try read(saved) { $0.isTextGuarded = true } == ["t =a>b 5.00 EUR "])
  }

  @Test func `payments in one line get different ids`() throws {
    let object = #"{"sender":"a","receiver":"b","amount":1}"#
    let ids = try read("[\(object),\(object),\n\n\n\(object)]") { $0.idPrefix = "p" }
    #expect(ids.map { $0.prefix(3) } == ["p-1", "p-2", "p-4"])
  }
}
