import Foundation
import Testing

/// A file in `Tests/Formats` that records which formats each cluster version introduced. A line has
/// a version and the description of one format, such as a tag and the hash of a sample.
package enum FormatManifest {
    /// Fails the test unless the formats are the recorded ones.
    ///
    /// `REWRITE=1` records those of the newest version again, while the changelog calls its release
    /// unreleased. All others are frozen.
    ///
    /// - Parameters:
    ///   - formats: All formats. Those that aren't in `added` belong to the first version.
    ///   - added: The formats that each later version introduced.
    ///   - newest: The newest version, and the release that introduced it.
    package static func check(
        _ name: String, formats: [String], added: [UInt16: [String]],
        newest: (version: UInt16, release: String)
    ) throws {
        let path = "Tests/Formats/\(name).txt"
        let first = Set(formats).subtracting(added.values.joined()).map { "1 \($0)" }
        let later = added.flatMap { version, formats in formats.map { "\(version) \($0)" } }
        let lines = Set(first + later)
        let recorded = Set(try Checkout.text(path).split(separator: "\n"))
        let changes = lines.symmetricDifference(recorded.map(String.init)).sorted()

        let isOpen = try Checkout.text("CHANGELOG.md").contains("## \(newest.release) (unreleased)")
        let frozen = changes.filter { !isOpen || !$0.hasPrefix("\(newest.version) ") }
        try #require(frozen == [], "these need a new cluster version; see CONTRIBUTING.md")
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try lines.sorted().map { $0 + "\n" }.joined()
                .write(toFile: "\(Checkout.root)/\(path)", atomically: true, encoding: .utf8)
        } else {
            #expect(changes == [], "record \(path) with REWRITE=1")
        }
    }
}
