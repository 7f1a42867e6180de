import Glibc

/// A library of the system that is loaded when it is first needed, so that the programs build and
/// start without it. It stays loaded.
package struct SharedLibrary {
  private let handle: UnsafeMutableRawPointer

  /// Loads a library, or returns nil if it is not installed.
  package init?(_ fileName: String) {
    guard let handle = dlopen(fileName, RTLD_NOW) else { return nil }
    self.handle = handle
  }

  /// Returns a function, or nil if the library lacks it. `Function` must be its type, with
  /// `@convention(c)`.
  package subscript<Function>(name: String) -> Function? {
    dlsym(handle, name).map { withUnsafeBytes(of: $0) { $0.load(as: Function.self) } }
  }
}
