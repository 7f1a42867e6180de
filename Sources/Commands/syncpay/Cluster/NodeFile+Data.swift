import ClusterKit
import CommandKit

extension NodeFile {
  /// Returns the same file, with the data directory that belongs to the cluster in `directory`.
  ///
  /// A file's path depends on the working directory of the first start, and on where the folder was
  /// then. Taken as written, it could start an empty cluster, which pays old ids again.
  ///
  /// - Parameter isBuiltIn: whether the file may have been written for `directory`, by a first
  ///   start that put the data into `directory/NAME/data`.
  func located(in directory: String, isBuiltIn: Bool) -> NodeFile {
    var file = self
    if let given = NodeOptions.environment("SYNCPAY_NODE_DATA_DIRECTORY") {
      file.dataDirectory = given
    } else if let found = (isBuiltIn ? data(inside: directory) : nil) ?? data(beside: directory),
      !Files.areSame(found, dataDirectory)
    {
      file.dataDirectory = found
    }
    return file
  }

  /// Returns the data in the place that a first start chooses, unless the file names other data on
  /// purpose.
  private func data(inside directory: String) -> String? {
    let ending = "/\(name)/data"
    guard dataDirectory.hasSuffix(ending) else { return nil }
    let written = String(dataDirectory.dropLast(ending.count))
    let isSameName =
      !written.hasPrefix("/")
      && written.split(separator: "/").last == directory.split(separator: "/").last
    // The second case is a folder that was moved, the third one a copy of a folder.
    let isHere =
      isSameName
      || Files.mayExist(directory + ending)
        && (!Files.mayExist(dataDirectory) || Files.mayExist("\(written)/\(name).log"))
    return isHere ? directory + ending : nil
  }

  /// Returns the data at a relative path, seen from the folder that contains `directory`.
  private func data(beside directory: String) -> String? {
    let path = "\(directory)/../\(dataDirectory)"
    guard !dataDirectory.hasPrefix("/"), Files.mayExist(path) else { return nil }
    let top = dataDirectory.split(separator: "/").first { $0 != "." } ?? ""
    let isInside = Files.areSame("\(directory)/../\(top)", directory)
    return isInside || !Files.mayExist(dataDirectory) ? path : nil
  }
}
