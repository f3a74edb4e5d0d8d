import Foundation
import TestSupport
import Testing

struct DocumentTests {
    private static let paths = [
        "README.md", "SECURITY.md", "CONTRIBUTING.md", "Sources", "Tests", "chaos", "ops",
    ]

    @Test func `the README has at most 150 lines`() throws {
        #expect(try Checkout.text("README.md").count(where: \.isNewline) <= 150)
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
