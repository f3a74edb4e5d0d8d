import Foundation
import TestSupport

/// The repository's files, read as text.
enum SourceTree {
    struct File {
        /// The path relative to the repository.
        let path: String
        let lines: [String]

        /// The module of a file at `Sources/<layer>/<module>/…`.
        var module: String { String(self.path.split(separator: "/")[2]) }
    }

    /// A line that `search` found.
    struct Match: Equatable, CustomStringConvertible {
        let path: String
        let line: Int
        let text: String

        var description: String { "\(self.path):\(self.line): \(self.text)" }
    }

    /// Returns the files below `folder` that have one of the extensions, sorted by path.
    static func files(under folder: String, extensions: Set<String> = ["swift"]) throws -> [File] {
        try FileManager.default.subpathsOfDirectory(atPath: "\(Checkout.root)/\(folder)")
            .filter { extensions.contains(URL(filePath: $0).pathExtension) }.sorted()
            .map { name in
                let path = "\(folder)/\(name)"
                let lines = try Checkout.text(path).utf8
                    .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                return File(path: path, lines: lines.map { String(Substring($0)) })
            }
    }

    /// Returns the lines of text files below `paths` that match a Perl-compatible pattern.
    static func search(
        _ pattern: String, in paths: [String], named glob: String = "*"
    ) throws -> [Match] {
        let grep = Process()
        let output = Pipe()
        grep.executableURL = URL(filePath: "/bin/grep")
        grep.currentDirectoryURL = URL(filePath: Checkout.root)
        grep.environment = ["LC_ALL": "C"]
        grep.arguments =
            ["-rnHIP", "--include=\(glob)", "--exclude-dir=run", "-e", pattern] + paths
        grep.standardOutput = output
        try grep.run()
        let text = String(
            decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        grep.waitUntilExit()
        guard grep.terminationStatus <= 1 else { throw CocoaError(.fileReadUnknown) }
        return text.split(separator: "\n").map { line in
            let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            return Match(path: String(parts[0]), line: Int(parts[1]) ?? 0, text: String(parts[2]))
        }
    }
}
