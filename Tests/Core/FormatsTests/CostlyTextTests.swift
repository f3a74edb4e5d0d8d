import Formats
import Testing

struct CostlyTextTests {
    private static func bytes(_ start: String, _ unit: String, _ count: Int, _ end: String)
        -> [UInt8]
    {
        Array((start + String(repeating: unit, count: count) + end).utf8)
    }

    @Test(arguments: ["\u{301}", "&#x301;", "<![CDATA[\u{301}]]>", "\u{301}<!---->", "\u{301}<b/>"])
    func `XML can't hide a run of marks by dividing it`(mark: String) throws {
        #expect(try XMLElement.read(Self.bytes("<a>", mark, 512, "</a>")).text.utf8.count == 1_024)
        let long = Self.bytes("<a>", mark, 513, "</a>")
        #expect(throws: XMLElement.Failure.excessiveText) { try XMLElement.read(long) }
        #expect(try XMLElement.read(long, isStored: true).text.utf8.count == 1_026)
    }

    @Test func `an attribute has the same limit`() {
        #expect(throws: XMLElement.Failure.excessiveText) {
            try XMLElement.read(Self.bytes("<a b='", "&#769;", 513, "'/>"))
        }
    }

    @Test func `a document may list many keys of marks`() throws {
        let key = String(repeating: "\u{301}\u{316}", count: 256)
        #expect(
            try XMLElement.read(Self.bytes("<a>", "<k>\(key)</k>", 20, "</a>")).all("k").count == 20
        )
        #expect(JSONValue(Self.bytes("[", "\"\(key)\",", 20, "1]")) != nil)
    }

    @Test(arguments: ["\u{301}", #"\u0301"#, #"\ud83c\udde6"#])
    func `JSON refuses long runs in names and values, unless it was stored`(mark: String) {
        for long in [Self.bytes("\"", mark, 513, "\""), Self.bytes("{\"", mark, 513, "\":1}")] {
            #expect(JSONValue(long) == nil)
            #expect(JSONValue(long, isStored: true) != nil)
        }
    }

    @Test func `names are compared as bytes`() throws {
        // The Kelvin sign normalizes to K.
        #expect(XMLName("", "\u{212a}") != XMLName("", "K"))
        #expect(try XMLElement.read(Array("<a><\u{212a}ey/></a>".utf8)).first("Key") == nil)
        #expect(JSONValue(Array("{\"\u{212a}\":false,\"K\":true}".utf8))?["K"] == true)
    }

    @Test func `prefixes are compared as bytes`() throws {
        let root = try XMLElement.read(Array("<K:a xmlns:K='1' xmlns:\u{212a}='2'/>".utf8))
        #expect(root.fullName == XMLName("1", "a"))
    }

    @Test func `repeated declarations count as attributes`() {
        #expect(throws: XMLElement.Failure.tooManyAttributes(limit: 64)) {
            try XMLElement.read(Self.bytes("<a", " xmlns:b='c'", 65, "/>"))
        }
    }
}
