import Catalog
import Formats
import Gateway
import HTTPSyntax
import S3API
import Testing
import Wire

@Suite struct TagSetTests {
    private static func read(_ tags: String) throws -> TagSet {
        try TagSet(document: Array("<Tagging><TagSet>\(tags)</TagSet></Tagging>".utf8))
    }

    private static func tag(_ key: String, _ value: String = "") -> String {
        "<Tag><Key>\(key)</Key><Value>\(value)</Value></Tag>"
    }

    @Test func `tags round-trip through XML and the stored form`()
        throws
    {
        let tags = TagSet([.init("team", "a & b"), .init("Größe", ""), .init("a", "<x>")])
        #expect(try TagSet(document: tags.document.bytes) == tags)
        #expect(try TagSet(decoding: tags.encoded) == tags)
    }

    @Test(arguments: [
        ("<Key>a</Key>", "MalformedXML"),
        ("<Tag><Key>a</Key></Tag>", "MalformedXML"),
        (Self.tag("a") + Self.tag("a", "b"), "InvalidTag"),
        (Self.tag(""), "InvalidTag"),
        (Self.tag("aws:cost"), "InvalidTag"),
        (Self.tag(String(repeating: "ü", count: 129)), "InvalidTag"),
        (Self.tag("a", String(repeating: "ü", count: 257)), "InvalidTag"),
        ((0...50).map { Self.tag("\($0)") }.joined(), "InvalidTag"),
    ])
    func `tags that S3 doesn't allow are refused`(tags: String, expected: String) {
        #expect(code { try Self.read(tags) } == expected)
    }

    @Test func `tags are accepted up to S3's limits`() throws {
        let longest = Self.tag(
            String(repeating: "ü", count: 128), String(repeating: "ü", count: 256))
        let set = try Self.read(longest + (1..<50).map { Self.tag("\($0)") }.joined())
        #expect(set.tags.count == 50)
    }
}
