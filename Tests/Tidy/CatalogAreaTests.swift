import Foundation
import Testing

/// Checks that no file of Catalog names a type that a higher area declares.
///
/// The areas are folders of one module, so the compiler can't check this. The test reads names
/// only: it misses a type that is inferred and, above the kernel, a member that a higher area adds
/// in an extension.
struct CatalogAreaTests {
    private static let folder = "Sources/Core/Catalog"
    /// The folders of Catalog, from the bottom up.
    private static let areas = [
        "Kernel", "System", "Store", "Accounts", "Drives", "Derived", "Registry",
    ]
    private static let keywords = ["class", "struct", "enum", "actor", "protocol", "typealias"]
    private static let memberKeywords = ["func", "var", "let", "case"]

    private func height(of path: String) throws -> Int {
        let area = String(path.split(separator: "/")[3])
        return try #require(Self.areas.firstIndex(of: area), "\(path) is in no area")
    }

    /// Returns the words of a line, without comments, plain strings and members after a dot.
    private func names(in line: String) -> [String] {
        let code = line.replacingOccurrences(
            of: #"//.*|"[^"\\]*"|\.\.\."#, with: " ", options: .regularExpression)
        let words = code.split { !($0.isLetter || $0.isNumber || "_.".contains($0)) }
        return words.map { word in String(word.prefix { $0 != "." }) }
    }

    /// Returns each arrow that points up, as "File: Type".
    private func upwardArrows() throws -> Set<String> {
        let modifiers = #"^ *((public|package|private|fileprivate|final|indirect|@\S+) )*"#
        let pattern = modifiers + "(\(Self.keywords.joined(separator: "|"))) [A-Z]"
        var heights: [String: Int] = [:]
        // A nested type hides a top-level type of the same name.
        var ownTypes: [String: Set<String>] = [:]
        for match in try SourceTree.search(pattern, in: [Self.folder], named: "*.swift") {
            guard let type = self.name(after: Self.keywords, in: match.text) else { continue }
            ownTypes[match.path, default: []].insert(type)
            if !match.text.hasPrefix(" ") { heights[type] = try self.height(of: match.path) }
        }
        #expect(heights.count > 500)

        var arrows: Set<String> = []
        for file in try SourceTree.files(under: Self.folder) {
            let height = try self.height(of: file.path)
            let name = URL(filePath: file.path).deletingPathExtension().lastPathComponent
            let used = Set(file.lines.flatMap { self.names(in: $0) })
            for type in used.subtracting(ownTypes[file.path] ?? []) {
                if let other = heights[type], other > height { arrows.insert("\(name): \(type)") }
            }
        }
        return arrows
    }

    /// Returns the members that a file's extensions add to types, such as `buckets` in `Tables`.
    private func members(in lines: [String], addedTo types: Set<String>) -> [String] {
        var isAdding = false
        return lines.compactMap { line -> String? in
            if line.first?.isLetter == true || line.hasPrefix("@") {
                let words = self.names(in: line).drop { $0 != "extension" }
                isAdding = words.dropFirst().first.map(types.contains) ?? false
            }
            guard isAdding, !line.hasPrefix("     ") else { return nil }
            return self.name(after: Self.memberKeywords, in: line)
        }
    }

    private func name(after keywords: [String], in line: String) -> String? {
        self.names(in: line).drop { !keywords.contains($0) }.dropFirst().first
    }

    /// To remove an arrow, move the type down or the code that needs it up.
    @Test func `arrows between the areas of Catalog point down`() throws {
        #expect(try self.upwardArrows().sorted() == [])
    }

    @Test func `no bug is planted in the kernel`() throws {
        let kernel = [Self.folder + "/Kernel"]
        #expect(try SourceTree.search("isPlanted", in: kernel, named: "*.swift") == [])
    }

    /// What the kernel declares in a protocol, such as `TableRegistry`, counts as its own.
    @Test func `the kernel uses no member that an area adds to its types`() throws {
        var (kernel, added) = ([String](), Set<String>())
        for file in try SourceTree.files(under: Self.folder + "/Kernel") { kernel += file.lines }
        let types = Set(kernel.compactMap { self.name(after: Self.keywords, in: $0) })
        for file in try SourceTree.files(under: Self.folder) {
            added.formUnion(self.members(in: file.lines, addedTo: types))
        }
        added.subtract(kernel.compactMap { self.name(after: Self.memberKeywords, in: $0) })
        #expect(added.isSuperset(of: ["buckets", "chunks", "setClock"]))

        let code = kernel.map { $0.components(separatedBy: "//")[0] }.joined(separator: "\n")
        let used = code.matches(of: #/\.(\w+)/#).map { String($0.1) }
        #expect(added.intersection(used).sorted() == [])
    }
}
