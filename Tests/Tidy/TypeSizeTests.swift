import Foundation
import Testing

/// A type that grows without end hides its parts. They should have types of their own, with their own state.
@Suite struct TypeSizeTests {
    private static let extensionFiles = 8
    private static let storedProperties = 25

    private static let modifiers =
        #"(?:(?:package|public|private|fileprivate|final|indirect|@\S+) )*"#
    private let declaration = try? Regex(
        "^" + modifiers + #"(?:class|struct|enum|actor|protocol) (\w+)"#)
    private let extensionStart = try? Regex("^" + modifiers + #"extension (\w+)"#)
    /// Members of a type that stands at the left edge have four spaces before them.
    private let property = try? Regex(
        #"^    (?:(?:package|private|fileprivate|internal|nonisolated|unowned|weak|lazy|@\S+|"#
            + #"(?:private|package|internal|fileprivate)\(set\)) )*(?:let|var) "#)

    private func name(_ line: String, _ regex: Regex<AnyRegexOutput>?) throws -> String? {
        guard let match = try #require(regex).firstMatch(in: line) else { return nil }
        return match.output[1].substring.map(String.init)
    }

    @Test func `no type is extended in more than eight files`() throws {
        var own: Set<String> = []
        var files: [String: Set<String>] = [:]
        for file in try SourceTree().files(under: "Sources") {
            for line in file.lines {
                if let type = try self.name(line, self.declaration) {
                    own.insert("\(file.target).\(type)")
                } else if let type = try self.name(line, self.extensionStart) {
                    files["\(file.target).\(type)", default: []].insert(file.path)
                }
            }
        }
        #expect(files.count > 100)
        let large = files.filter { own.contains($0.key) && $0.value.count > Self.extensionFiles }
        #expect(large.mapValues { $0.sorted() } == [:])
    }

    @Test func `no type has more than 25 stored properties`() throws {
        var large: [String] = []
        var most = 0
        for file in try SourceTree().files(under: "Sources") {
            var type: String?
            var count = 0
            for (number, line) in file.lines.enumerated() {
                if let found = try self.name(line, self.declaration) { (type, count) = (found, 0) }
                if line == "}" { type = nil }
                guard let type, try self.isStoredProperty(file.lines, number) else { continue }
                count += 1
                most = max(most, count)
                if count == Self.storedProperties + 1 { large.append("\(file.target).\(type)") }
            }
        }
        #expect(most > 10)
        #expect(large == [])
    }

    private func isStoredProperty(_ lines: [String], _ number: Int) throws -> Bool {
        let line = lines[number]
        guard try #require(self.property).firstMatch(in: line) != nil else { return false }
        let beforeBrace = line.prefix { $0 != "{" }
        if beforeBrace.count == line.count || beforeBrace.contains("=") { return true }
        let next = lines[min(number + 1, lines.count - 1)]
        return line.contains("didSet") || next.contains("didSet") || next.contains("willSet")
    }
}
