import Bytes
import LedgerRecords
import PlainText
import Testing

@Suite struct OperationRequestTests {
  private static let pay = "'type':'payment','sender':'a','receiver':'b'"

  @Test(arguments: [
    "\(pay),'amount':1,'reference':'r','metadata':{'k':'v'},'value_date':'2020-01-02'",
    "\(pay),'amount':'all','balancing':'both'", "\(pay),'amount':2,'force':true",
    "'type':'hold','sender':'a','receiver':'b','amount':3,'timeout_seconds':9",
    "'type':'capture','hold':'h','member':1,'amount':'1.50','final':false",
    "'type':'void','hold':'h'", "'type':'refund','payment':'p'",
    "'type':'adjust_hold','hold':'h','amount':4,'expected_amount':'3.0'",
    "'type':'open_account','account':'a'",
    "'type':'open_account','account':'a','floor':'unlimited','ceiling':5,"
      + "'spending_limits':[{'amount':1,'per':'day','restore_released':true}]",
    "'type':'change_account','account':'a','floor':null,'spending_limit':null,'metadata':{}",
    "'type':'change_account','account':'a','state':'frozen','lift':true,'expected_version':2",
    "'type':'define_currency','currency':'PTS','decimals':0",
    "'type':'close_period','through':'2020-01-02','unchanged_since':7",
    "'type':'annotate','operation':'p','metadata':{'k':'v'}",
    "'type':'group','total':'9.50','reference':'r','operations':[{\(pay),'amount':0},"
      + "{\(pay),'amount':'rest','amount_max':2},{'type':'capture','hold':'h','amount':'rest'},"
      + "{'type':'refund','payment':'p','amount':'rest','amount_max':0},"
      + "{'type':'check','account':'a','entry_count':3}]",
  ])
  func `an operation's request makes the same operation`(members: String) throws {
    let first = try operation(members)
    var json = JSONWriter()
    OperationRequest(first).write(to: &json)
    let bytes = json.bytes
    let again = try ClientOperation(json: bytes, rules: PaymentRules()) {
      TransactionID(high: 1, low: 1)
    }
    #expect(again == first && again.fingerprint == first.fingerprint)
  }
}
