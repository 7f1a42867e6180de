import Glibc

/// Converts text to UTF-8 with iconv(3), piece by piece.
final class Converter {
  private let descriptor: iconv_t
  /// The beginning of a character that the last piece did not end.
  private var incompleteCharacter: [UInt8] = []
  /// Whether the conversion has stopped at bytes that are invalid in the encoding.
  private(set) var hasFailed: Bool = false

  /// Returns nil if the encoding is not known.
  init?(from encoding: String) {
    // After a slash iconv takes options, which would replace or drop characters.
    guard encoding.contains(where: \.isLetter), !encoding.utf8.contains(UInt8(ascii: "/")) else {
      return nil
    }
    let simple = encoding.filter { $0 != "-" && $0 != "_" }
    guard let found = Self.descriptor(encoding) ?? Self.descriptor(simple) else { return nil }
    descriptor = found
  }

  private static func descriptor(_ name: String) -> iconv_t? {
    let descriptor = iconv_open("UTF-8", name)
    return Int(bitPattern: descriptor) == -1 ? nil : descriptor
  }

  deinit { iconv_close(descriptor) }

  /// Converts the next piece up to its first invalid character. An empty piece is the end.
  func convert(_ piece: [UInt8]) -> [UInt8] {
    if piece.isEmpty, !incompleteCharacter.isEmpty { hasFailed = true }
    guard !piece.isEmpty, !hasFailed else { return [] }
    var input = incompleteCharacter + piece
    var output = [UInt8](repeating: 0, count: 4 * input.count + 16)
    var inputLeft = input.count
    var outputLeft = output.count
    input.withUnsafeMutableBytes { input in
      output.withUnsafeMutableBytes { output in
        var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
        var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
        hasFailed = iconv(descriptor, &from, &inputLeft, &to, &outputLeft) == -1 && errno != EINVAL
      }
    }
    incompleteCharacter = Array(input.suffix(inputLeft))
    output.removeLast(outputLeft)
    return output
  }
}
