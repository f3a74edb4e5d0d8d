import Foundation
import TestSupport
import Testing

/// Limits the size of lines, functions, files and types.
@Suite(.short) struct SizeTests {
    private static let extensionFiles = 8
    private static let storedProperties = 25

    private static let modifiers =
        #"(?:(?:package|public|private|fileprivate|final|indirect|@\S+) )*"#
    private let declaration = try? Regex(
        "^" + modifiers + #"(?:class|struct|enum|actor|protocol) (\w+)"#)
    private let extensionStart = try? Regex("^" + modifiers + #"extension (\w+)"#)
    /// Members of a top-level type are indented by four spaces.
    private let property = try? Regex(
        #"^    (?:(?:package|public|private|fileprivate|internal|nonisolated|unowned|weak|lazy|"#
            + #"@\S+|(?:private|package|internal|fileprivate)\(set\)) )*(?:let|var) "#)

    private func name(_ line: String, _ regex: Regex<AnyRegexOutput>?) throws -> String? {
        guard !line.hasPrefix(" "), !line.hasPrefix("/") else { return nil }
        guard let match = try #require(regex).firstMatch(in: line) else { return nil }
        return match.output[1].substring.map(String.init)
    }

    @Test func `no line of Swift is longer than 100 columns`() throws {
        let found = try SourceTree.search("^.{101}", in: ["Sources"], named: "*.swift")
        #expect(found.filter { $0.text.count > 100 } == [])
    }

    @Test func `no function body is longer than 60 lines`() throws {
        let starts = try SourceTree.search(
            #"^ *([@\w()]+ )*(func |init\??[(<])"#, in: ["Sources"], named: "*.swift")
        let byPath = Dictionary(grouping: starts, by: \.path)
        var lengths: [(start: SourceTree.Match, lines: Int)] = []
        for file in try SourceTree.files(under: "Sources") {
            for start in byPath[file.path] ?? [] {
                // swift-format puts the closing brace at the indentation of the declaration.
                let closing = start.text.prefix { $0 == " " } + "}"
                let rest = file.lines[(start.line - 1)...]
                guard let open = rest.firstIndex(where: { ["{", "}", nil].contains($0.last) }),
                    rest[open].last == "{", let close = rest.firstIndex(of: String(closing))
                else { continue }
                lengths.append((start, close - open - 1))
            }
        }
        #expect(lengths.contains { $0.lines > 40 })
        #expect(lengths.filter { $0.lines > 60 }.map(\.start) == [])
    }

    @Test func `no file is longer than 500 lines`() throws {
        let files = try ["Sources", "Tests"].flatMap {
            try SourceTree.files(under: $0, extensions: ["swift", "c", "h", "cc", "js", "py"])
        }
        #expect(files.filter { $0.lines.count > 501 }.map(\.path) == [])
    }

    @Test func `no type is extended in more than eight files`() throws {
        var own: Set<String> = []
        var files: [String: Set<String>] = [:]
        for file in try SourceTree.files(under: "Sources") {
            for line in file.lines {
                if let type = try self.name(line, self.declaration) {
                    own.insert("\(file.module).\(type)")
                } else if let type = try self.name(line, self.extensionStart) {
                    files["\(file.module).\(type)", default: []].insert(file.path)
                }
            }
        }
        #expect(files.count > 100)
        let large = files.filter { own.contains($0.key) && $0.value.count > Self.extensionFiles }
        #expect(large.mapValues { $0.sorted() } == [:])
    }

    @Test func `no type has more than 25 stored properties`() throws {
        var large: [String] = []
        var largest = 0
        for file in try SourceTree.files(under: "Sources") {
            var type: String?
            var count = 0
            for (number, line) in file.lines.enumerated() {
                if let found = try self.name(line, self.declaration) { (type, count) = (found, 0) }
                if line == "}" { type = nil }
                guard let type, try self.isStoredProperty(file.lines, number) else { continue }
                count += 1
                largest = max(largest, count)
                if count == Self.storedProperties + 1 { large.append("\(file.module).\(type)") }
            }
        }
        #expect(largest > 10)
        #expect(large == [])
    }

    private func isStoredProperty(_ lines: [String], _ number: Int) throws -> Bool {
        let line = lines[number]
        guard !line.hasPrefix("     "), !line.hasPrefix("    /") else { return false }
        guard try #require(self.property).firstMatch(in: line) != nil else { return false }
        let beforeBrace = line.prefix { $0 != "{" }
        if beforeBrace.count == line.count || beforeBrace.contains("=") { return true }
        let next = lines[min(number + 1, lines.count - 1)]
        return line.contains("didSet") || next.contains("didSet") || next.contains("willSet")
    }
}
