import Catalog
import Formats
import HTTPSyntax
import Node
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct RequestFilterTests {
    /// `openssl` generated the key pair and the signature, over SHA-256 and a policy for all
    /// buckets whose names begin with `ben`, until the year 2100.
    static let signerKey = """
        3059301306072a8648ce3d020106082a8648ce3d03010703420004bdded41fe21dc8e87f5016f4ef492cccb031\
        c8bd92a4ef140990871448f3595ef76276e414dd0cf8528a236b58996671d65ec34a39a0c001cbd1dca7e3f425\
        e2
        """
    static let cloudFrontQuery = """
        Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cCo6Ly8qL2JlbioiLCJDb25kaXRpb24iOnsiRGF0ZUx\
        lc3NUaGFuIjp7IkFXUzpFcG9jaFRpbWUiOjQxMDI0NDQ4MDB9fX1dfQ__&Signature=MEYCIQCtebnwTwcMHNxZnd\
        eJBts4aJD55t2BfhPu9fvPLd95-wIhANBkMsN6gTVdaZPCsPt2l~maVuWshj5K~S4HyBWYfIC7&Hash-Algorithm=\
        SHA256
        """

    @Test(arguments: [-86_400, 86_400])
    func `forged and expired URLs get the edge's errors without traveling`(skew: Int) throws {
        try Branch.run { branch in
            branch.cache.machine.jumpWallClock(by: .seconds(skew))
            let (id, url) = try await branch.publish("a", [1])
            let expired = try await branch.ben.signedURL(of: id, ["expires_in": 1])
            let foreign = try await branch.ben.signedURL(of: id, ["network": "192.0.2.0/24"])
            try await branch.download(url, [1])
            try await branch.ben.wait(.seconds(3))
            branch.cutOff()
            let forged = "\(url.dropLast(86))\(expired.suffix(86))"
            for target in [expired, forged, foreign, String(url.dropLast())] {
                let own = try await branch.visitor.expect(403, "GET \(target)")
                let edges = try await branch.ben.anonymous.expect(403, "GET \(target)")
                expectEqual(own.string("detail"), edges.string("detail"))
                expectEqual(own.headers.text("access-control-allow-origin"), "*")
                try await branch.visitor.expect(403, "HEAD \(target)")
            }
            let inBucket = "GET /f/photos/a\(forged.drop { $0 != "?" })"
            #expect(try await branch.visitor.expect(403, inBucket).text.contains("AccessDenied"))
        }
    }

    @Test func `a new key works at once, and unknown keys cost one refresh a second`() throws {
        try Branch.run { branch in
            let id = try await branch.publish("a", [1]).id
            let unknown = "GET /bens/a?\(Self.cloudFrontQuery)&Key-Pair-Id=undefined"
            let start = branch.testbed.simulator.loop.now
            for _ in 0..<4 { try await branch.visitor.expect(403, unknown) }
            #expect(branch.testbed.simulator.loop.now - start >= .seconds(3))
            expectEqual(branch.requests("relayed"), 0)
            _ = try await branch.testbed.cluster.makeOperator().rotateURLKey()
            try await branch.download(branch.ben.signedURL(of: id), [1])
        }
    }

    @Test func `only authentic CloudFront URLs and cookies travel`() throws {
        var settings = SimulatedClusterSettings()
        settings.buckets += ["bens"].compactMap { BucketName($0) }
        try Branch.run(settings) { branch in
            let link = try await branch.ben.link(branch.publish("a", [1]).id).string("path")
            let key = URLKey(
                id: "K", algorithm: .ecdsaP256, publicKey: try #require(Hex.decode(Self.signerKey)),
                wrappedPrivateKey: [],
                grant: URLKeyGrant(owner: try #require(OwnerID("ben")), prefixes: ["bens/"]))
            expectEqual(key.anonymized.grant?.prefixes, [])
            #expect(key.anonymized.grant?.owner != key.grant?.owner)
            _ = try await branch.testbed.submit(AnyCommand(AddURLKey(key)), in: .system)
            let query = "\(Self.cloudFrontQuery)&Key-Pair-Id=K"
            let cookies = query.split(separator: "&").map { "CloudFront-\($0)" }
            let headers = ["Cookie": cookies.joined(separator: "; ")]
            // Only the edge knows that the bucket is missing.
            try await branch.visitor.expect(404, "GET /bens/a?\(query)")
            try await branch.visitor.expect(404, "GET /bens/a", headers: headers)
            try await branch.download(link, [1], headers: headers)
            branch.cutOff()
            try await branch.visitor.expect(403, "GET /other/a?\(query)")
            try await branch.visitor.expect(403, "GET /other/a", headers: headers)
            try await branch.visitor.expect(403, "GET /bens/a?Expires=1&\(query)")
            try await branch.visitor.expect(
                403, "GET /bens/a?Expires=4102444800&Signature=AAAA&Key-Pair-Id=K")
            // On a bucket's host, `/f/` is a folder, so only the edge can refuse the second.
            try await branch.visitor.expect(403, "GET /f/other?\(query)")
            try await branch.visitor.expect(503, "GET /f/ben?\(query)")
        }
    }

    @Test(.full) func `an address that guesses share links is sent to an edge for a while`() throws
    {
        try Branch.run { branch in
            let (id, url) = try await branch.publish("a", [1])
            let link = try await branch.ben.link(id).string("path")
            for _ in 0..<25 { try await branch.visitor.expect(404, "GET \(link)/missing") }
            let slotPrefix = link.prefix("/s/hl_0000_".count)
            for guess in 0..<30 {
                try await branch.visitor.expect(guess < 20 ? 404 : 307, "GET \(slotPrefix)\(guess)")
            }
            expectEqual(branch.requests("relayed"), 45)
            try await branch.download(url, [1])
            let other = await branch.testbed.send(
                .get, link, [], token: "", at: branch.cache.machine, from: branch.testbed[0])
            expectEqual(other?.status, .ok)
            try await branch.ben.wait(.seconds(62))
            try await branch.download(link, [1])
        }
    }

    @Test func `an edge's wrong clock doesn't make valid URLs expire`() throws {
        try Branch.run { branch in
            let url = try await branch.publish("a", [1]).url
            for machine in branch.testbed.cluster.machines where machine !== branch.cache.edge {
                branch.testbed.simulator.network.partition([branch.cache.machine], from: [machine])
            }
            try #require(branch.cache.edge).jumpWallClock(by: .seconds(30 * 86_400))
            try await branch.ben.wait(.seconds(10))
            branch.cutOff()
            try await branch.visitor.expect(503, "GET \(url)")
        }
    }

    @Test func `many requests for one revoked link are one guess`() throws {
        try Branch.run { branch in
            let id = try await branch.publish("a", [1]).id
            let (old, new) = (try await branch.ben.link(id), try await branch.ben.link(id))
            try await branch.ben.call("DELETE", "/v1/files/\(id)/links/\(old.string("id"))")
            for number in 0..<30 {
                try await branch.visitor.expect(404, "GET \(old.string("path"))/\(number)")
            }
            try await branch.download(new.string("path"), [1])
        }
    }
}
