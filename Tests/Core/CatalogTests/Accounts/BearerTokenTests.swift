import Catalog
import Primitives
import Testing

@Suite struct BearerTokenTests {
    @Test(arguments: [BearerToken.Kind.session, .invitation, .link, .confirmation])
    func `a token's text names its kind and its slot`(kind: BearerToken.Kind) {
        let token = BearerToken(kind, in: Slot(rawValue: 0xa10f), random: [255, 255, 255])
        #expect(BearerToken(token.text) == token)
    }

    @Test(arguments: [
        "", "hf_0000_", "hx_0000_a", "hf_000_ab", "hf_00g0_a", "hf-0000_a", "é_0000_a",
    ])
    func `other text is no token`(text: String) { #expect(BearerToken(text) == nil) }
}
