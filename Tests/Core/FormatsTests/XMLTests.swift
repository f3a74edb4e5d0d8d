import Formats
import Primitives
import Testing

@Suite struct XMLTests {
    private static func read(_ text: String) throws(XMLElement.Failure) -> XMLElement {
        try XMLElement.read(Array(text.utf8))
    }

    @Test func `references, sections, comments and prefixes are read`() throws {
        let root = try Self.read(
            """
            <?xml version="1.0"?><!-- c --><s3:A xmlns:s3='x>y'><B/>&#233;&#x1F600;\
            <![CDATA[<&]]>&apos;&#xd;</s3:A>
            """)
        #expect(root.name == "A" && root.children.map(\.name) == ["B"])
        #expect(root.text == "é😀<&'\r")
        #expect(root.first("B") == root.all("B").first && root.first("C") == nil)
    }

    @Test(arguments: ["p:1a", "p:-a", "p:\u{301}a", "a\u{d7}", "a\u{ffff}"])
    func `a name that other parsers reject is malformed`(name: String) {
        for text in ["<\(name) xmlns:p='u'/>", "<a \(name)='' xmlns:p='u'/>"] {
            #expect(throws: XMLElement.Failure.self) { try XMLElement.read(Array(text.utf8)) }
        }
    }

    @Test func `an element keeps its namespaces when embedded in another document`() throws {
        let tree = try Self.read(
            "<a xmlns='one:' xmlns:t='two:'><t:b c='1' t:d='&lt;' xml:lang='de'>x<e/><f xmlns=''/>"
                + "</t:b></a>")
        let value = try #require(tree.children.first)
        #expect(value.fullName == XMLName("two:", "b"))
        #expect(value.children.map(\.fullName) == [XMLName("one:", "e"), XMLName("", "f")])
        let written = XMLWriter.fragment { $0.element(value) }
        #expect(try Self.read(written) == value)
        #expect(try Self.read("<g xmlns='three:'>\(written)</g>").children == [value])
    }

    @Test(arguments: [
        "", "text", "<a>", "<a></b>", "<a/><b/>", "<a b=1/>", "<p:a/>", "<a xmlns:p=''/>",
        "<a>&nothing;</a>", "<a b='1' b='2'/>", "<!DOCTYPE a><a/>", "<1/>", "<a:b:c xmlns:a='x'/>",
        "<xml:a/>", "<a xmlns='http://www.w3.org/2000/xmlns/'/>",
        "<a xmlns:p='x' xmlns:q='x' p:b='1' q:b='2'/>",
        "<a>&#0;</a>", "<a>&#x110000;</a>", "<a", "<a b='", "<!-- <a/>",
    ])
    func `malformed documents are rejected`(text: String) {
        #expect(throws: XMLElement.Failure.self) { try Self.read(text) }
    }

    @Test func `elements are bounded in depth and number`() {
        let deep = String(repeating: "<a>", count: 100_000)
        #expect(throws: XMLElement.Failure.tooDeep(limit: XMLElement.depthLimit)) {
            try Self.read(deep)
        }
        let wide = Array("<a>\(String(repeating: "<b/>", count: 10))</a>".utf8)
        #expect(throws: XMLElement.Failure.tooManyElements(limit: 10)) {
            try XMLElement.read(wide, elementLimit: 10)
        }
    }

    @Test func `names, namespaces, attributes and text nodes are bounded`() throws {
        let long = String(repeating: "n", count: XMLElement.maxNameBytes + 1)
        for document in ["<\(long)/>", "<a xmlns='\(long)'/>", "<a xmlns:b='\(long)'/>"] {
            #expect(throws: XMLElement.Failure.nameTooLong(limit: XMLElement.maxNameBytes)) {
                try Self.read(document)
            }
        }
        for prefix in ["a", "xmlns:a"] {
            let attributes = (0...XMLElement.maxAttributes).map { "\(prefix)\($0)='x'" }
            #expect(throws: XMLElement.Failure.tooManyAttributes(limit: XMLElement.maxAttributes)) {
                try Self.read("<a \(attributes.joined(separator: " "))/>")
            }
        }
        #expect(try Self.read("<a>x<!---->y<![CDATA[z]]></a>").contents == [.text("xyz")])
    }

    @Test func `a written document round-trips`() throws {
        var xml = XMLWriter()
        xml.element("Root", namespace: "urn:x", attributes: "a=\"1\"") { xml in
            xml.element("Text", "a & <b> \"c\"\r\n\u{1}é")
            xml.element("Number", -5)
            xml.element("Flag", true)
        }
        let root = try XMLElement.read(xml.bytes)
        #expect(root.children.map(\.text) == ["a & <b> \"c\"\r\n\u{1}é", "-5", "true"])
        var bare = XMLWriter(hasDeclaration: false)
        bare.element("A", "")
        #expect(bare.bytes == Array("<A></A>".utf8))
    }

    @Test func `invalid characters can be replaced`() {
        let text = "a\r\u{1}\u{fffe}\u{ffff}ÿ".escapedForXML
        #expect(text == "a&#13;\u{fffd}\u{fffd}\u{fffd}ÿ")
    }

    @Test func `a streamed document uses its prefixes and declares other namespaces in place`() {
        var xml = XMLWriter(hasDeclaration: false, prefixes: ["d": "DAV:"])
        xml.open("d:root")
        #expect(xml.takeBytes() == Array("<d:root xmlns:d=\"DAV:\">".utf8))
        xml.element(XMLName("DAV:", "a")) { $0.element("d:b") }
        xml.element(XMLName("urn:&", "c")) { $0.text("") }
        xml.element(XMLName("", "e")) { $0.text("<") }
        xml.close("d:root")
        let rest = "<d:a><d:b/></d:a><x:c xmlns:x=\"urn:&amp;\"/><e>&lt;</e></d:root>"
        #expect(xml.takeBytes() == Array(rest.utf8))
    }

    @Test func `control characters are written as references`() {
        var xml = XMLWriter()
        xml.element("Key", utf8: [0x61, 0x0d, 0x01, 0x09, 0x22, 0xc3, 0xa9])
        #expect(
            String(decoding: xml.bytes, as: UTF8.self).hasSuffix(
                "<Key>a&#xd;&#x1;\t&quot;é</Key>"))
    }

    @Test func `times are written in milliseconds and in seconds`() {
        let time = Timestamp(milliseconds: 1_369_353_600_007)
        #expect(ISOTime.text(time) == "2013-05-24T00:00:00.007Z")
        #expect(ISOTime.textInSeconds(time) == "2013-05-24T00:00:00Z")
    }
}
