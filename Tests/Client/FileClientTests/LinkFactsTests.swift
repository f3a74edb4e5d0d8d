import FileClient
import Primitives
import Signing
import Testing

/// What is told of a link without asking anybody.
@Suite struct LinkFactsTests {
    private static let now = Timestamp(milliseconds: 1_893_400_000_000)

    @Test func `a link tells what it allows`() throws {
        let policy = LinkPolicy(
            id: LinkID(1), keyID: LinkKeyID(1), methods: [.read, .write],
            path: .prefix(Array("photos/a b/".utf8)), notBeforeSeconds: 1_893_400_060,
            expirySeconds: 1_893_456_000, epochs: LinkEpochs(bucket: Epoch(0), creator: Epoch(0)),
            network: IPNetwork("2001:db8::/32"), bodyLimitBytes: 7)
        let signer = LinkSigner { _ in [UInt8](repeating: 0, count: 64) }
        let link = try #require(signer.link(for: policy))
        let facts = LinkFacts(
            try LinkURL("https://edge:9401/f/photos/a%20b/?\(link.query)"), now: Self.now)
        #expect(facts.target == "photos/a b/" && facts.scope == .prefix)
        #expect(facts.methods == ["GET", "PUT"] && facts.bodyLimitBytes == 7)
        #expect(facts.starts == "2029-12-31T08:27:40Z" && facts.expires == "2030-01-01T00:00:00Z")
        #expect(facts.network == "2001:db8:0:0:0:0:0:0/32")
    }

    @Test func `a URL that was signed for CloudFront tells the same`() throws {
        let url = try #require(
            CloudFrontURL(
                "http://edge:9001/photos/a%20b?size=5&Expires=1893456000&Signature=AAAA"
                    + "&Key-Pair-Id=K"))
        let facts = LinkFacts(url)
        #expect(facts.target == "photos/a b" && facts.scope == .exact && facts.methods == ["GET"])
        #expect(facts.expires == "2030-01-01T00:00:00Z" && facts.starts == nil)
        #expect(url.edge == EdgeAddress("http://edge:9001"))
    }

    @Test(arguments: [
        "http://edge:9001/photos/a", "http://edge:9001/photos/a?size=5", "photos/a",
        "/photos/a?Expires=5&Signature=AAAA&Key-Pair-Id=K",
        "http://edge:9001/photos/a?Expires=5&Key-Pair-Id=K",
        "http://edge:9001/f/photos/a?hf-policy=AA&hf-signature=AA",
    ])
    func `another text is no such URL`(text: String) {
        #expect(CloudFrontURL(text) == nil)
    }
}
