import FileClient
import Primitives
import Signing
import Testing

/// The offline decoding of signed URLs.
@Suite struct SignedURLDetailsTests {
    private static let now = Timestamp(milliseconds: 1_893_400_000_000)

    @Test func `a signed URL's policy is decoded`() throws {
        let policy = SignedURLPolicy(
            id: SignedURLID(1), keyID: URLKeyID(1), methods: [.read, .write],
            path: .prefix(Array("photos/a b/".utf8)), notBeforeSeconds: 1_893_400_060,
            expirySeconds: 1_893_456_000, epochs: URLEpochs(bucket: Epoch(0), creator: Epoch(0)),
            network: IPNetwork("2001:db8::/32"), bodyLimitBytes: 7)
        let signer = URLSigner { _ in [UInt8](repeating: 0, count: 64) }
        let link = try #require(signer.url(for: policy))
        let details = SignedURLDetails(
            try ParsedSignedURL("https://edge:9401/f/photos/a%20b/?\(link.query)"), now: Self.now)
        #expect(details.target == "photos/a b/" && details.scope == .prefix)
        #expect(details.methods == ["GET", "PUT"] && details.bodyLimitBytes == 7)
        #expect(
            details.starts == "2029-12-31T08:27:40Z" && details.expires == "2030-01-01T00:00:00Z")
        #expect(details.network == "2001:db8:0:0:0:0:0:0/32")
    }

    @Test func `a CloudFront URL's policy is decoded`() throws {
        let url = try #require(
            CloudFrontURL(
                "http://edge:9001/photos/a%20b?size=5&Expires=1893456000&Signature=AAAA"
                    + "&Key-Pair-Id=K"))
        let details = SignedURLDetails(url)
        #expect(
            details.target == "photos/a b" && details.scope == .exact && details.methods == ["GET"])
        #expect(details.expires == "2030-01-01T00:00:00Z" && details.starts == nil)
        #expect(url.edge == EdgeAddress("http://edge:9001"))
    }

    @Test(arguments: [
        "http://edge:9001/photos/a", "http://edge:9001/photos/a?size=5", "photos/a",
        "/photos/a?Expires=5&Signature=AAAA&Key-Pair-Id=K",
        "http://edge:9001/photos/a?Expires=5&Key-Pair-Id=K",
        "http://edge:9001/f/photos/a?hf-policy=AA&hf-signature=AA",
    ])
    func `other text is not a CloudFront URL`(text: String) {
        #expect(CloudFrontURL(text) == nil)
    }
}
