import Foundation
import TestSupport
import Testing

struct DocumentTests {
    private static let paths = [
        "README.md", "SECURITY.md", "CONTRIBUTING.md", "Sources", "Tests", "chaos", "ops",
    ]

    @Test func `the README has at most 120 lines`() throws {
        #expect(try Checkout.text("README.md").count(where: \.isNewline) <= 120)
    }

    /// A name is that of a suite, a file of end-to-end tests, or a chaos scenario.
    @Test(arguments: [
        ("ops/design/tenants.md", #"^\| (?!\*|resource )"#, 30),
        ("ops/reference/promises.md", #"^\*Tests:\*"#, 16),
    ])
    func `shared resources and promises name tests that exist`(
        document: String, pattern: String, minCount: Int
    ) throws {
        let suites = try SourceTree.search(#"struct \w+Tests\b"#, in: ["Tests"], named: "*.swift")
        let scenarios = try SourceTree.search(
            #""[a-z-]+""#, in: ["Sources/Testing/ChaosKit", "Sources/Testing/holdfast-chaos"])
        let files = try FileManager.default.subpathsOfDirectory(atPath: "\(Checkout.root)/Tests")
        let rows = try SourceTree.search(pattern, in: [document])
        #expect(rows.count >= minCount)
        for row in rows {
            let cell = row.text.split(separator: "|").last ?? ""
            let names = cell.matches(of: try Regex("`(.+?)`")).compactMap { $0[1].substring }
            #expect(!names.isEmpty, "\(row)")
            for name in names {
                let suite = "struct \(name.prefix { $0 != "." })"
                let exists =
                    suites.contains { $0.text.contains(suite) }
                    || files.contains { $0.hasSuffix("/\(name)") }
                    || scenarios.contains { $0.text.contains("\"\(name)\"") }
                #expect(exists, "\(name)")
            }
        }
    }

    @Test func `every relative link leads to a file`() throws {
        let link = try Regex(#"\]\(([^)#:]+)(#[^)]*)?\)"#)
        let lines = try SourceTree.search(#"\]\("#, in: Self.paths, named: "*.md")
        #expect(lines.count > 30)
        for line in lines {
            let folder = URL(filePath: "\(Checkout.root)/\(line.path)").deletingLastPathComponent()
            for target in line.text.matches(of: link).compactMap({ $0[1].substring }) {
                #expect(
                    FileManager.default.fileExists(atPath: "\(folder.path)/\(target)"), "\(line)")
            }
        }
    }
}
