import SyncpayClient
import TerminalKit
import CommandKit
import LedgerRecords
import PlainText

/// Measures `syncpay reconcile` from its start to its end, with one node.
struct ReconcileBenchmark: Sendable {
  /// The information by which statement entries and ledger entries can be matched.
  private enum Evidence: String, CaseIterable {
    case references
    case equalAmounts = "references, equal amounts"
    case nothing = "equal amounts alone"
  }

  /// The entries cover 28 days from this one.
  private static let firstDay = Day(20_393)

  /// The number of entries in the statement, and also in the ledger.
  var entries = 100_000
  var daemon: String?
  var overrides: [String] = []

  func run() async throws -> BenchSection {
    var section = BenchSection(name: "reconcile", settings: [.count("entries", entries)])
    let directory = try ScratchDirectory()
    defer { directory.remove() }
    for evidence in Evidence.allCases {
      section.results.append(
        try await IndexedNode.running(daemon: daemon, overrides: overrides) { node in
          _ = try await node.fill(entries) { payment($0, evidence) }
          var row: [Field] = [.text("evidence", evidence.rawValue)]
          for (name, text) in [("mt940", mt940), ("camt", camt)] {
            let path = directory.path + "/" + name
            try Files.write(text(evidence), to: path)
            row += try await time(path, name, evidence, node)
          }
          return row
        })
    }
    section.notes.append("One run of each. The bank books every payment a day later.")
    return section
  }

  private func time(_ path: String, _ name: String, _ evidence: Evidence, _ node: IndexedNode)
    async throws -> [Field]
  {
    let start = ContinuousClock.now
    let result = try await ChildProcess.run(
      Files.client(beside: daemon),
      ["reconcile", "--account=bank", "--node=\(node.cluster.addresses[0].url)", path])
    let seconds = (ContinuousClock.now - start).seconds
    let matched = evidence == .nothing ? 0 : entries
    guard result.output.contains(" entries, \(ReportText.grouped(matched)) are matched") else {
      throw CommandFailure(.refused, "reconcile has another result: \(result.output.prefix(400))")
    }
    return [
      .real(name + "_seconds", seconds, decimals: 2),
      .count(name + "_mb", result.residentByteCountMax >> 20),
    ]
  }

  private func day(_ number: Int) -> Day { Self.firstDay + number * 28 / entries }

  private func amount(_ number: Int, _ evidence: Evidence) -> Int {
    evidence == .references ? 1 + number * 7919 % 10_000 : 25
  }

  private func sum(_ evidence: Evidence) -> Int {
    (0..<entries).reduce(0) { $0 + amount($1, evidence) }
  }

  private func text(_ number: Int, _ evidence: Evidence) -> String {
    evidence == .nothing ? "Thank you for your order" : "Thank you for invoice INV-\(number)"
  }

  private func payment(_ number: Int, _ evidence: Evidence) -> String {
    #"{"type":"payment","sender":"bank","receiver":"customers/\#(number % 10_000)","#
      + #""amount":\#(amount(number, evidence)),"reference":"INV-\#(number)","#
      + #""transaction_id":"p-\#(number)","value_date":"\#(day(number))"}"#
  }

  private func mt940(_ evidence: Evidence) -> String {
    let dates = (-1...29).map { (Self.firstDay + $0).description.dropFirst(2).filter(\.isNumber) }
    let lines = (0..<entries).map { number in
      ":61:\(dates[day(number).number - Self.firstDay.number + 2])C\(amount(number, evidence)),NTRF"
        + "NONREF//B\(number)\n:86:\(text(number, evidence))\n"
    }
    return
      ":20:A\n:25:1\n:60F:C\(dates[0])USD0,\n\(lines.joined())"
      + ":62F:C\(dates[30])USD\(sum(evidence)),\n"
  }

  private func camt(_ evidence: Evidence) -> String {
    func credit(_ amount: Int) -> String {
      "<Amt Ccy=\"USD\">\(amount)</Amt><CdtDbtInd>CRDT</CdtDbtInd>"
    }
    let balances = [("OPBD", 0, 0), ("CLBD", sum(evidence), 29)].map { code, amount, days in
      "<Bal><Tp><CdOrPrtry><Cd>\(code)</Cd></CdOrPrtry></Tp>\(credit(amount))"
        + "<Dt><Dt>\(Self.firstDay + days)</Dt></Dt></Bal>"
    }
    let lines = (0..<entries).map { number in
      "<Ntry>\(credit(amount(number, evidence)))<Sts><Cd>BOOK</Cd></Sts>"
        + "<BookgDt><Dt>\(day(number) + 1)"
        + "</Dt></BookgDt><AcctSvcrRef>B\(number)</AcctSvcrRef><NtryDtls><TxDtls><RmtInf><Ustrd>"
        + "\(text(number, evidence))</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>\n"
    }
    return
      "<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:camt.053.001.08\"><BkToCstmrStmt><Stmt>"
      + (balances + lines).joined() + "</Stmt></BkToCstmrStmt></Document>"
  }
}

extension Files {
  /// Finds `syncpay` beside the specified `syncpayd`, or else beside this program.
  static func client(beside daemon: String?) -> String {
    let directory = daemon?.split(separator: "/", omittingEmptySubsequences: false).dropLast()
    return directory.map { ($0 + ["syncpay"]).joined(separator: "/") } ?? sibling("syncpay")
  }
}
