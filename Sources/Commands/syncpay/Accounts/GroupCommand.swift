import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import PaymentFiles
import PlainText

/// The command `syncpay group`.
struct GroupCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "group", abstract: "Apply up to 64 operations atomically.",
    discussion: Help.text(
      example: "syncpay group --pay ann,seller,95 --pay ann,fees,5 --currency EUR",
      OperationOptions.discussion,
      page: "API"))
  /// The most that any node takes in one request.
  private static let fileByteCountMax = 1 << 20

  @Option(
    help: ArgumentHelp(
      "A payment. Repeatable. For names with commas use --file.",
      valueName: "from,to,amount[,currency]"))
  var pay: [String] = []

  @Option(
    help:
      """
      A JSON file with an array of operations, one per line, or a whole group; - for standard \
      input.
      """
  )
  var file: String?

  @Option(help: "The currency of each --pay that has none; default: USD.")
  var currency: String?

  @Option(help: "The amount that the legs with the amount 'rest' share.")
  var total: String?

  @OptionGroup var texts: StepTexts
  @OptionGroup var date: DateOption
  @OptionGroup var amounts: AmountOptions
  @OptionGroup var operation: OperationOptions

  func validate() throws {
    guard pay.isEmpty != (file == nil) else {
      throw ValidationError("pass either --pay or --file.")
    }
    guard file == nil || currency == nil else {
      throw ValidationError("--currency is for --pay; in a file each operation has its own.")
    }
    _ = try pay.map(payment)
  }

  func perform() async throws {
    var body = try file.map(read) ?? ["operations": .array(try pay.map(payment))]
    if let total {
      guard body["total"].map({ $0 == .null || $0.cell == total }) ?? true else {
        throw ValidationError("--total differs from the file's total; specify only one.")
      }
      body = body.setting(["total"], to: .string(total))
    }
    for case (let name, let value?) in try texts.fields() + [date.field] {
      body = body.setting([name], to: value)
    }
    let stated = body["transaction_id"]?.text
    guard stated == nil || operation.id ?? stated == stated else {
      throw ValidationError("--id differs from the file's transaction_id; specify only one.")
    }
    // The node refuses any other type, as a field that is given twice.
    let fields = (body.members ?? []).filter { $0 != .init(name: "type", value: "group") }
    try await operation.make(
      "group", fields.map { ($0.name, $0.value) }, id: stated, amounts: amounts)
  }

  private func payment(_ text: String) throws -> JSONDocument {
    let parts = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    let code = parts.count == 4 ? parts[3] : currency ?? "USD"
    guard (3...4).contains(parts.count), code.first?.isLetter == true else {
      throw ValidationError(
        "--pay must be FROM,TO,AMOUNT[,CURRENCY], with a point in the amount; it is "
          + "'\(text.printable)'.")
    }
    return [
      "type": "payment", "sender": .string(parts[0]), "receiver": .string(parts[1]),
      "amount": .string(parts[2]), "currency": .string(code.uppercased()),
    ]
  }

  /// Returns the body of the request.
  private func read(_ path: String) throws -> JSONDocument {
    func failure(_ reason: String) -> CommandFailure {
      CommandFailure(.refused, "\(path.printable) \(reason); nothing was sent.")
    }
    var bytes: [UInt8] = []
    func failure(_ error: JSONError, in part: ArraySlice<UInt8>) -> CommandFailure {
      let line = bytes.prefix(part.startIndex + error.offset).count { $0 == 0x0a } + 1
      return failure("is not JSON in line \(line): \(error.explanation)")
    }
    do {
      let input = try HostInput(path).input
      while bytes.count <= Self.fileByteCountMax, case let piece = try input.read(bytes.count),
        !piece.isEmpty
      {
        bytes += piece
      }
    } catch { throw failure("cannot be read") }
    guard bytes.count <= Self.fileByteCountMax else { throw failure("has more than 1 MiB") }
    if bytes.starts(with: [0xef, 0xbb, 0xbf]) { bytes.removeFirst(3) }
    do throws(JSONError) {
      let whole = try JSONDocument(parsing: bytes)
      if whole["operations"] != nil { return whole }
      return ["operations": .array(whole.elements ?? [whole])]
    } catch {
      let lines = bytes.split { $0 == 0x0a || $0 == 0x0d }.filter { $0.contains { $0 > 0x20 } }
      // If the first line is a whole object, each line must be one.
      guard let first = lines.first, (try? JSONDocument(parsing: Array(first)))?.members != nil
      else {
        throw failure(error, in: bytes[...])
      }
      var objects: [JSONDocument] = []
      for line in lines {
        do throws(JSONError) { objects.append(try JSONDocument(parsing: Array(line))) } catch {
          throw failure(error, in: line)
        }
      }
      return ["operations": .array(objects)]
    }
  }
}
