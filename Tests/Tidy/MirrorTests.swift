import Foundation
import TestSupport
import Testing

/// Checks that `Tests` mirrors `Sources`, so that a test is found where its subject is.
struct MirrorTests {
    /// The test targets whose subject is no module of `Sources`.
    private static let withoutModule: Set = [
        // Real processes of the program.
        "Tests/Programs/ClusterTests",
        // Our Raft beside etcd's.
        "Tests/Testing/EtcdComparisonTests",
        // The models in Tests/Support/Exploration.
        "Tests/Testing/ExplorationTests",
        // The repository's text.
        "Tests/Tidy",
    ]

    /// The folders of a test target that hold data instead of tests.
    private static let dataFolders: Set = ["Recordings", "Scripts"]

    /// The paths of the test targets that should mirror a module.
    private let targets: [String]

    init() throws {
        let declaration = try Regex(
            #"\.testTarget\(\s*name: "\w+",\s*dependencies: \[[^\]]*\],\s*path: "([^"]+)""#)
        let paths = try Checkout.text("Package.swift").matches(of: declaration)
            .map { String($0[1].substring ?? "") }
        try #require(Self.withoutModule.isSubset(of: paths), "Package.swift could not be parsed")
        self.targets = paths.filter { !Self.withoutModule.contains($0) }
    }

    /// Returns `Sources/Core/Catalog` for `Tests/Core/CatalogTests`.
    private static func module(of target: String) -> String {
        "Sources" + String(target.dropFirst("Tests".count).dropLast("Tests".count))
    }

    private static func isFolder(_ path: String) -> Bool {
        (try? FileManager.default.contentsOfDirectory(atPath: "\(Checkout.root)/\(path)")) != nil
    }

    /// Returns the module's or test target's folder of a file, such as `Sources/Core/Catalog`.
    private static func target(of path: String) -> String {
        path.components(separatedBy: "/").prefix(3).joined(separator: "/")
    }

    /// Returns the top-level types of Swift files whose names match a pattern.
    private static func types(
        _ pattern: String, in paths: [String]
    ) throws -> [(name: String, path: String)] {
        let keyword = "(?:struct|class|enum|actor|protocol)"
        let name = try Regex(#"\b\#(keyword) (\w+)"#)
        let lines = try SourceTree.search(
            #"^([@a-z]\S* (.* )?)?\#(keyword) \#(pattern)\b"#, in: paths, named: "*.swift")
        return try lines.map { line in
            let match = try #require(try name.firstMatch(in: line.text))
            return (name: String(match[1].substring ?? ""), path: line.path)
        }
    }

    @Test func `a test target has the layer and the name of its module`() {
        #expect(self.targets.count > 40)
        let misplaced = self.targets.filter { !Self.isFolder(Self.module(of: $0)) }
        #expect(misplaced == [])
    }

    @Test func `a test target has only folders that its module has`() throws {
        for target in self.targets {
            let names = try FileManager.default.subpathsOfDirectory(
                atPath: "\(Checkout.root)/\(target)")
            for name in names where Self.isFolder("\(target)/\(name)") {
                let isMirrored = Self.isFolder("\(Self.module(of: target))/\(name)")
                #expect(isMirrored || Self.dataFolders.contains(name), "\(target)/\(name)")
            }
        }
    }

    /// A name of one word, as in `UploadTests`, is a topic that many modules have, so only longer
    /// names count. If a suite shares such a name by chance, rename it.
    @Test func `a suite that is named after a type is in the tests of that type's module`() throws {
        var modules: [String: Set<String>] = [:]
        for found in try Self.types(#"\w+[A-Z]\w*"#, in: ["Sources"]) {
            modules["\(found.name)Tests", default: []].insert(Self.target(of: found.path))
        }
        let suites = try Self.types(#"\w+Tests"#, in: ["Tests"]).filter { modules[$0.name] != nil }
        #expect(suites.count > 100)
        for suite in suites {
            let expected = modules[suite.name] ?? []
            let actual = Self.module(of: Self.target(of: suite.path))
            #expect(expected.contains(actual), "\(suite.name) in \(suite.path)")
        }
    }
}
