import Foundation
import TestSupport
import Testing

/// Keeps the words in `banned-terms.txt` out of names, comments, messages and documents.
struct TermTests {
    private static let paths = [
        "README.md", "SECURITY.md", "CONTRIBUTING.md", "Package.swift", "Sources", "Tests", "chaos",
        "cluster", "ops",
    ]

    /// Matches where a word begins, also inside `camelCase`.
    private static let wordStart = #"(?:(?<![A-Za-z])|(?<=[a-z])(?=[A-Z])|(?=[A-Z][a-z]))"#

    /// Returns the pattern for a term of the list.
    private static func pattern(_ term: String) -> String {
        guard !term.hasPrefix("name:") else { return String(term.dropFirst("name:".count)) }
        return #"\#(self.wordStart)(?i:\#(term.replacing(" ", with: "[ _-]?")))(?![a-z])"#
    }

    /// Other projects' protocols keep their words. A comment marks them.
    private static func isExempt(_ match: SourceTree.Match) throws -> Bool {
        if match.path.hasSuffix("banned-terms.txt") || match.path.contains("/Recordings/") {
            return true
        }
        let lines = try Checkout.text(match.path).components(separatedBy: "\n")
        return lines[max(0, match.line - 2)..<match.line].contains { $0.contains("Quoted from") }
    }

    @Test func `the repository uses the field's standard terms`() throws {
        let rows = try Checkout.text("Tests/Tidy/banned-terms.txt").split(separator: "\n")
            .map { $0.components(separatedBy: " => ") }.filter { $0.count == 2 }
        #expect(rows.count > 20)
        for row in rows {
            let pattern = Self.pattern(row[0].trimmingCharacters(in: .whitespaces))
            for match in try SourceTree.search(pattern, in: Self.paths) {
                guard try !Self.isExempt(match) else { continue }
                Issue.record("\(match) (write instead: \(row[1]))")
            }
        }
    }

    @Test func `each top-level type name names one type`() throws {
        let keywords: Set<Substring> = [
            "struct", "class", "enum", "actor", "protocol", "typealias",
        ]
        let pattern = #"^(@\w+(\(.*\))? |\w+ )*(\#(keywords.joined(separator: "|"))) \w"#
        var paths: [Substring: [String]] = [:]
        for match in try SourceTree.search(pattern, in: ["Sources"], named: "*.swift") {
            let words = match.text.split { !$0.isLetter && !$0.isNumber }
            guard let index = words.firstIndex(where: { keywords.contains($0) }) else { continue }
            paths[words[index + 1], default: []].append(match.path)
        }
        let duplicates = paths.filter { $0.value.count > 1 }
        #expect(paths.count > 1_000)
        #expect(duplicates == [:])
    }

    @Test func `a documentation comment begins with a summary, not a fragment`() throws {
        let found = try SourceTree.search(
            #"^\s*/// (Of|For|By|The same) "#, in: ["Sources"], named: "*.swift")
        let first = try found.filter { match in
            let lines = try Checkout.text(match.path).components(separatedBy: "\n")
            return match.line < 2 || !lines[match.line - 2].contains("///")
        }
        #expect(first == [])
    }
}
