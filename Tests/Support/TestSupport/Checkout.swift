import Foundation

/// The repository that the tests were built from.
package enum Checkout {
    /// The absolute path of the repository, without a trailing slash.
    package static let root = String(
        #filePath.dropLast("/Tests/Support/TestSupport/Checkout.swift".count))

    /// Reads a UTF-8 file by its path relative to `root`.
    package static func text(_ path: String) throws -> String {
        try String(contentsOfFile: "\(self.root)/\(path)", encoding: .utf8)
    }
}
