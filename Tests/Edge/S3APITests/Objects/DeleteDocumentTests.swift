import Catalog
import Formats
import Gateway
import Primitives
import S3API
import Testing

@Suite struct DeleteDocumentTests {
    @Test func `keys are parsed with their conditions`() throws {
        let tag = try #require(ObjectETag("abc"))
        let document = try DeleteDocument(
            Array(
                """
                <?xml version="1.0"?><Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
                <Object><Key>a&amp;b/é &lt;</Key></Object>
                <Object><Key>c</Key><ETag>"abc"</ETag><VersionId>null</VersionId></Object>
                <Object><Key></Key><VersionId>7</VersionId></Object><Quiet>true</Quiet></Delete>
                """.utf8))
        #expect(document.isQuiet)
        #expect(document.items.map(\.key) == ["a&b/é <", "c", ""])
        #expect(document.items.map(\.precondition) == [.none, .matches(tag), .none])
        #expect(document.items.map(\.version) == [nil, "null", "7"])
        #expect(document.items.map { $0.object == nil } == [false, false, true])
    }

    @Test(arguments: [
        "", "<Delete>", "<Delete></Delete>", "<Other><Object><Key>a</Key></Object></Other>",
        "<Delete><Object></Object></Delete>", "no xml",
        "<Delete><Object><Key>a</Object></Key></Delete>",
        "<Delete><Object><Key>&nbsp;</Key></Object></Delete>",
        "<Delete><Object><Key>a</Key></Object></Delete><Delete/>",
        "<!DOCTYPE x [<!ENTITY e \"aaaa\">]><Delete><Object><Key>&e;</Key></Object></Delete>",
    ])
    func `a document without a valid list of keys is refused`(text: String) {
        #expect(
            code { try DeleteDocument(Array(text.utf8)) }
                == "MalformedXML")
    }

    @Test(arguments: ["<Size>1</Size>", "<LastModifiedTime>x</LastModifiedTime>"])
    func `a condition that would be ignored is refused`(condition: String) {
        let text = "<Delete><Object><Key>a</Key>\(condition)</Object></Delete>"
        #expect(
            code { try DeleteDocument(Array(text.utf8)) }
                == "NotImplemented")
    }

    @Test func `at most 1,000 keys are accepted`() throws {
        func document(_ count: Int) -> [UInt8] {
            let object = "<Object><Key>k</Key></Object>"
            return Array(
                "<Delete>\(String(repeating: object, count: count))</Delete>".utf8)
        }
        #expect(try DeleteDocument(document(1_000)).items.count == 1_000)
        #expect(
            code { try DeleteDocument(document(1_001)) }
                == "MalformedXML")
    }

    @Test func `deep and mutated documents are parsed or refused`() {
        let deep = String(repeating: "<a>", count: 10_000)
        #expect(
            code { try XMLElement.read(request: Array(deep.utf8)) }
                == "MalformedXML")
        var random = SeededGenerator(seed: 9)
        let whole = Array("<Delete><Object><Key>abc</Key></Object></Delete>".utf8)
        for _ in 0..<2_000 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                bytes[Int.random(in: 0..<bytes.count, using: &random)] =
                    UInt8.random(in: 0...255, using: &random)
            }
            let refused = code { try DeleteDocument(bytes) }
            #expect(refused == nil || refused == "MalformedXML")
        }
    }
}
