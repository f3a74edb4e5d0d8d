import Catalog
import Cryptography
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing
import Wire

/// Equal requests for an object share a lease, and no other request gets it.
@Suite(.ci) struct EqualRequestTests {
    private static let path = "/ben-files/a"

    /// Runs a test with an object of `ben` at `path`, and a cache node.
    private static func run(
        storing headers: [String: String] = [:],
        _ test: @escaping @Sendable (APIClient, SimulatedCache) async throws -> Void
    ) throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.expect(200, "PUT /ben-files")
            try await ben.expect(200, "PUT \(Self.path)", text: "content", headers: headers)
            try await test(ben, try await ben.testbed.addCache())
        }
    }

    private static func isHit(
        _ target: String, _ client: APIClient, _ headers: [String: String] = [:]
    ) async throws -> Bool {
        let response = try await client.expect(200, "GET \(target)", headers: headers)
        expectEqual(response.text, "content")
        return response.headers.text("cache-status")?.contains("hit") == true
    }

    @Test func `signed cookies hit, stay private, and open the object to nobody else`() throws {
        let stored = ["Cache-Control": "public, s-maxage=900, max-age=600"]
        try Self.run(storing: stored) { ben, cache in
            let signer = URLKey(
                id: "K", algorithm: .ecdsaP256,
                publicKey: try #require(Hex.decode(CloudFrontSample.signerKey)),
                wrappedPrivateKey: [], grant: URLKeyGrant(owner: try #require(OwnerID("ben"))))
            _ = try await ben.testbed.submit(AnyCommand(AddURLKey(signer)), in: .system)
            let cookies = "\(CloudFrontSample.query)&Key-Pair-Id=K".split(separator: "&")
                .map { "CloudFront-\($0)" }.joined(separator: "; ")
            let (valid, line) = (["Cookie": cookies], "GET \(Self.path)")
            let readers = [(ben.anonymous.at(1), 403), (ben.anonymous.through(cache), 307)]
            for (reader, withoutCookies) in readers {
                try await ben.eventually { try await Self.isHit(Self.path, reader, valid) }
                expectTrue(try await Self.isHit(Self.path, reader, ["Cookie": "a=b; \(cookies)"]))
                let unchanged = ["Cookie": cookies, "If-None-Match": "*"]
                let responses = [
                    try await reader.expect(200, line, headers: valid),
                    try await reader.expect(200, "HEAD \(Self.path)?uncached", headers: valid),
                    try await reader.expect(304, line, headers: unchanged),
                ]
                for response in responses {
                    expectEqual(response.requiredHeader("cache-control"), "private, max-age=600")
                }
                let missing = try await reader.expect(404, "\(line)-missing", headers: valid)
                expectEqual(missing.requiredHeader("cache-control"), "private")
                try await reader.expect(withoutCookies, line)
                try await reader.expect(
                    403, line, headers: ["Cookie": "CloudFront-Signature=AAAA; \(cookies)"])
            }
            // A cache node that hasn't seen the cookies would store the lease under the bare URL.
            let unaware = try await ben.send(as: cache, .get, Self.path, headers: valid)
            try expectNil(ContentLease(decoding: unaware.body).reuse)

            _ = try await ben.testbed.submit(AnyCommand(RemoveURLKey(id: "K")), in: .system)
            try await ben.waitForRevocation()
            for (reader, _) in readers { try await reader.expect(403, line, headers: valid) }
        }
    }

    @Test func `a public object hits with unknown parameters, but not with S3's or a credential`()
        throws
    {
        try Self.run(storing: ["x-amz-acl": "public-read"]) { ben, cache in
            for reader in [ben.anonymous.at(1), ben.anonymous.through(cache)] {
                try await ben.eventually { try await Self.isHit("\(Self.path)?fbclid=1", reader) }
                for query in ["", "?fbclid=2", "?invented&invented=%ff"] {
                    expectTrue(try await Self.isHit(Self.path + query, reader), query)
                }
                for query in ["acl", "partNumber=2", "response-expires=1", "X-Amz-Signature=1"] {
                    let response = try await reader.request("GET \(Self.path)?fbclid=1&\(query)")
                    expectTrue(response.status != .ok, query)
                }
                try await reader.expect(
                    403, "GET \(Self.path)", headers: ["Cookie": "CloudFront-Key-Pair-Id=K"])
            }
        }
    }

    @Test(.full)
    func `a presigned URL hits at a cache node until it expires or its key is deleted`()
        throws
    {
        try Self.run { ben, cache in
            let key = try await ben.expect(201, "POST access-keys")
            func presign(_ target: String, isBrief: Bool = false) -> String {
                var request = SignableRequest(
                    method: "GET", target: target, headers: [.init("host", cache.machine.host)])
                let signer = SigV4Signer(
                    accessKey: key.string("id"), secret: key.string("secret"), region: "us-east-1",
                    primitives: OpenSSLPrimitives())
                signer.presign(
                    &request, expiresSeconds: isBrief ? 4 : 600,
                    at: ben.testbed[0].environment.wallClock)
                return "\(target)?\(String(decoding: request.rawQuery, as: UTF8.self))"
            }
            let reader = ben.anonymous.through(cache)
            let (url, brief) = (presign(Self.path), presign(Self.path, isBrief: true))
            for target in [brief, url] {
                try await ben.eventually { try await Self.isHit(target, reader) }
            }
            for line in ["HEAD \(url)", "GET \(url)&fbclid=1", "GET \(presign("/ben-files"))"] {
                try await reader.expect(307, line)
            }
            try await ben.wait(.seconds(6))
            try await reader.expect(403, "GET \(brief)")
            expectTrue(try await Self.isHit(url, reader))
            try await ben.call("DELETE", "/v1/access-keys/\(key.string("id"))")
            try await ben.waitForRevocation()
            try await reader.expect(403, "GET \(url)")
        }
    }
}
