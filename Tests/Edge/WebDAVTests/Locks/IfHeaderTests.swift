import HTTPSyntax
import Testing
import WebDAV

@Suite struct IfHeaderTests {
    @Test func `the If header is parsed into lists of conditions`() throws {
        let field = try #require(
            IfHeader("(<urn:a> [\"t\"]) (Not <DAV:no-lock>) <http://h/x> ([W/\"u\"])"))
        let (strong, weak) = (try #require(ETag("t")), try #require(ETag("u", isWeak: true)))
        #expect(
            field.lists == [
                IfHeader.List(
                    resource: nil,
                    conditions: [
                        IfHeader.Condition(state: .token("urn:a"), isNegated: false),
                        IfHeader.Condition(state: .etag(strong), isNegated: false),
                    ]),
                IfHeader.List(
                    resource: nil,
                    conditions: [
                        IfHeader.Condition(state: .token("DAV:no-lock"), isNegated: true)
                    ]),
                IfHeader.List(
                    resource: "http://h/x",
                    conditions: [IfHeader.Condition(state: .etag(weak), isNegated: false)]),
            ])
        #expect(field.tokens == ["urn:a", "DAV:no-lock"])
    }

    @Test(arguments: ["", "()", "(<a>", "<a>", "(a)", "(Not)", "(<a>) x", "([\"])", "(["])
    func `a malformed If header is refused`(text: String) {
        #expect(IfHeader(text) == nil)
    }

    @Test func `an If header can't demand thousands of lookups`() {
        #expect(IfHeader(String(repeating: "</a> (<b>)", count: 64))?.lists.count == 64)
        #expect(IfHeader(String(repeating: "</a> (<b>)", count: 65)) == nil)
    }
}
