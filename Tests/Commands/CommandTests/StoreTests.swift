import SyncpayClient
import Testing

@testable import Buckets

private func settings(_ bucket: String, _ variables: [String: String]) throws -> BucketSettings {
  try BucketSettings(bucket: bucket) { $0 == "HOME" ? "/nowhere" : variables[$0] }
}

/// Nothing here sends a request.
@Suite struct StoreTests {
  // The examples of "Signature Calculations for the Authorization Header" in S3's reference.
  @Test(arguments: [
    (
      StoreRequest(key: "test.txt", fields: ["range": "bytes=0-9"]),
      "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
    ),
    (
      StoreRequest(query: ["max-keys": "2", "prefix": "J"]),
      "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
    ),
    (
      StoreRequest(query: ["lifecycle": ""]),
      "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"
    ),
  ])
  func `signatures are those of the reference`(request: StoreRequest, signature: String) throws {
    let variables = [
      "AWS_ENDPOINT_URL": "https://s3.amazonaws.com:443", "AWS_S3_ADDRESSING_STYLE": "virtual",
    ]
    let example = Credentials(
      keyID: "EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", token: nil)
    let signed = request.signed(
      by: example, try settings("examplebucket", variables), at: 1_369_353_600)
    #expect(signed.headers.last?.value.hasSuffix("Signature=" + signature) == true)
  }

  @Test(arguments: [
    ("books", [:], "https://books.s3.us-east-1.amazonaws.com"),
    ("a.b", ["AWS_REGION": "eu-west-1"], "https://s3.eu-west-1.amazonaws.com/a.b"),
    ("books", ["AWS_DEFAULT_REGION": "cn-north-1"], "https://books.s3.cn-north-1.amazonaws.com.cn"),
    ("books", ["AWS_ENDPOINT_URL": "http://[::1]:9000/"], "http://[::1]:9000/books"),
    (
      "books", ["AWS_ENDPOINT_URL": "http://a", "AWS_ENDPOINT_URL_S3": "http://b"], "http://b/books"
    ),
  ])
  func `the variables choose the address`(bucket: String, variables: [String: String], url: String)
    throws
  {
    let found = try settings(bucket, variables)
    #expect(found.server.url + found.root == url)
  }

  @Test(arguments: [
    ["AWS_REGION": "x.example/"], ["AWS_ENDPOINT_URL": "store:9000"],
    ["AWS_ENDPOINT_URL": "unix:/a"], ["AWS_MAX_ATTEMPTS": "0"], ["AWS_S3_ADDRESSING_STYLE": "x"],
  ])
  func `a variable that is not understood is refused`(variables: [String: String]) {
    #expect(throws: BucketError.self) { try settings("books", variables) }
  }

  @Test func `a profile may have comments, nested settings and the line ends of Windows`() {
    let text = "\u{FEFF}[profile  a] # b\r\nKey = x=y#z ; c\r\ns3 =\r\n\tstyle = p\r\n;d=e\r\nf=g"
    #expect(
      ProfileFile(Array(text.utf8)).sections == [
        "profile a": ["key": "x=y#z", "s3.style": "p", "f": "g"]
      ])
  }
}
