import DAVDoor
import HTTPSyntax
import Testing

@Suite struct IfFieldTests {
    @Test func `the field If has lists of conditions`() throws {
        let field = try #require(
            IfField("(<urn:a> [\"t\"]) (Not <DAV:no-lock>) <http://h/x> ([W/\"u\"])"))
        let (strong, weak) = (try #require(ETag("t")), try #require(ETag("u", isWeak: true)))
        #expect(
            field.lists == [
                IfField.List(
                    resource: nil,
                    conditions: [
                        IfField.Condition(state: .token("urn:a"), isNegated: false),
                        IfField.Condition(state: .tag(strong), isNegated: false),
                    ]),
                IfField.List(
                    resource: nil,
                    conditions: [
                        IfField.Condition(state: .token("DAV:no-lock"), isNegated: true)
                    ]),
                IfField.List(
                    resource: "http://h/x",
                    conditions: [IfField.Condition(state: .tag(weak), isNegated: false)]),
            ])
        #expect(field.tokens == ["urn:a", "DAV:no-lock"])
    }

    @Test(arguments: ["", "()", "(<a>", "<a>", "(a)", "(Not)", "(<a>) x", "([\"])", "(["])
    func `a malformed field If is refused`(text: String) {
        #expect(IfField(text) == nil)
    }
}
