import Catalog
import EdgeNode
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct LargeResponseTests {
    private static func properties(_ count: Int, namespaceBytes: Int) -> String {
        let namespace = String(repeating: "n", count: namespaceBytes)
        let names = (0..<count).map { "<x:p\($0)/>" }.joined()
        return "<prop xmlns:x='\(namespace)'>\(names)</prop>"
    }

    private static func propfind(_ properties: String) -> [UInt8] {
        Array("<propfind xmlns='DAV:'>\(properties)</propfind>".utf8)
    }

    private static func search(_ properties: String, for literal: String) -> [UInt8] {
        Array(
            """
            <searchrequest xmlns='DAV:'><basicsearch><select>\(properties)</select>
            <from><scope><href>/files/ben</href></scope></from>
            <where><like><prop><displayname/></prop><literal>\(literal)</literal></like></where>
            </basicsearch></searchrequest>
            """.utf8)
    }

    /// Runs one node whose pools the test can take from. Ben has a folder of 200 long names.
    private static func withLargeFolder(
        _ test: @escaping @Sendable (APIClient, _ other: RequestMemory) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        let pools = MemoryPools(MemoryPools.Sizes())
        (settings.nodeCount, settings.edge.http.pools) = (1, pools)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            let names = (0..<200).map { "\($0)" + String(repeating: "n", count: 240) }
            try await ben.create(names, in: "ben/d")
            try await test(ben, RequestMemory(pools, on: testbed[0].environment.loops[0]))
        }
    }

    @Test func `a large listing waits for its user's memory, and a small one needs none`() throws {
        try Self.withLargeFolder { ben, other in
            expectTrue(other.reserveNow(.max, for: .response, as: TenantContext(.user("ben"))))
            let headers = ["Depth: 1", "Connection: close"]
            let small = try await OpenRequest(ben, "PROPFIND /dav/ben/", headers: headers)
            let large = try await OpenRequest(ben, "PROPFIND /dav/ben/d/", headers: headers)
            expectEqual(try await small.read(for: .seconds(1)).status, 207)
            expectEqual(try await large.read(for: .seconds(1)).status, 0)
            other.releaseAll()
            expectEqual(try await large.read(for: .seconds(1)).status, 207)
        }
    }

    @Test(.ci) func `a list that takes many answers waits for the memory of all`() throws {
        try Self.withLargeFolder { ben, other in
            let name = String(repeating: "n", count: 250)
            let folder = "ben" + String(repeating: "/" + name, count: 60)
            try await ben.create((0..<40).map { "\($0)" }, in: folder)
            for number in 0..<40 {
                try await ben.expect(
                    204, "PUT favorites/\(try await ben.id("\(folder)/\(number)"))")
            }
            // This leaves enough for any one answer of 256 KB, but not for the three.
            let taken = other.maxBytes(for: .response) - (3 << 20)
            expectTrue(other.reserveNow(taken, for: .response, as: TenantContext(.user("ben"))))
            let request = try await OpenRequest(
                ben, "GET favorites", headers: ["Connection: close"])
            expectEqual(try await request.read(for: .seconds(1)).status, 0)
            other.releaseAll()
            let response = try await request.read()
            expectEqual(JSONValue(response.body)?.list("files").count, 40)
        }
    }

    @Test func `the URLs of a large upload wait for their user's memory`() throws {
        try Self.withLargeFolder { ben, other in
            expectTrue(other.reserveNow(.max, for: .response, as: TenantContext(.user("ben"))))
            let body = Array(#"{"path":"/ben/film","size":4000000000}"#.utf8)
            let headers = ["Content-Type: application/json", "Content-Length: \(body.count)"]
            let upload = try await OpenRequest(
                ben, "POST /v1/uploads", headers: headers + ["Connection: close"], body: body)
            expectEqual(try await upload.read(for: .seconds(1)).status, 0)
            other.releaseAll()
            expectEqual(try await upload.read(for: .seconds(1)).status, 201)
        }
    }

    @Test(.ci) func `listings that wait for memory leave their turns to small ones`() throws {
        try Self.withLargeFolder { ben, other in
            expectTrue(other.reserveNow(.max, for: .response, as: TenantContext(.user("ben"))))
            let headers = ["Depth: 1", "Connection: close"]
            var large: [OpenRequest] = []
            for _ in 0..<70 {
                large.append(try await OpenRequest(ben, "PROPFIND /dav/ben/d/", headers: headers))
            }
            expectEqual(try await large[69].read(for: .seconds(1)).status, 0)
            let small = try await OpenRequest(ben, "PROPFIND /dav/ben/", headers: headers)
            expectEqual(try await small.read(for: .seconds(1)).status, 207)
        }
    }

    @Test func `a zip that outgrows its memory waits for more, and is complete`() throws {
        try Self.withLargeFolder { ben, other in
            let whole = try await ben.get("archive/ben/d?format=zip").body
            let taken = other.maxBytes(for: .buffers) - (4 << 20) - 100_000
            expectTrue(other.reserveNow(taken, for: .buffers, as: TenantContext(.user("ben"))))
            let request = try await OpenRequest(ben, "GET archive/ben/d?format=zip")
            expectEqual(try await request.read(for: .seconds(1)).status, 0)
            // The same user's documents don't wait for archives.
            try await ben.create((0..<50).map { "\($0)" }, in: "ben/other")
            other.releaseAll()
            expectTrue(try await request.read().body == whole)
        }
    }

    @Test func `a request with an amplified response is rejected, and a long listing is streamed`()
        throws
    {
        try APIClient.run { _, ben in
            let root = "/remote.php/dav/files/ben/"
            let depth = [("Depth", "1")]
            let many = Self.properties(500, namespaceBytes: 200)
            let few = Self.properties(60, namespaceBytes: 200)
            let longNamespace = Self.properties(2, namespaceBytes: 7_000)
            let longLiteral = String(repeating: "%a", count: 5_000)
            let cases: [(String, String, [UInt8], Status)] = [
                ("PROPFIND", root, Self.propfind(longNamespace), .badRequest),
                ("PROPFIND", root, Self.propfind(many), .contentTooLarge),
                (
                    "PROPFIND", "/remote.php/dav/trashbin/ben/trash", Self.propfind(many),
                    .contentTooLarge
                ),
                ("SEARCH", "/remote.php/dav", Self.search(many, for: "%"), .contentTooLarge),
                ("SEARCH", "/remote.php/dav", Self.search(few, for: longLiteral), .contentTooLarge),
            ]
            for (method, target, body, status) in cases {
                let response = try await ben.send(method, target, depth, body: body)
                expectEqual(
                    response.status, status, "\(method) \(target): \(response.text.prefix(200))")
            }

            let part = "--b\r\nX-File-Path: /\r\nContent-Length: 0\r\n\r\n\r\n"
            let bulk = try await ben.send(
                "POST", "/remote.php/dav/bulk", [("Content-Type", "multipart/related; boundary=b")],
                body: Array((String(repeating: part, count: 1_001) + "--b--\r\n").utf8))
            expectEqual(bulk.status, .contentTooLarge)

            for number in 0..<40 { try await ben.put("ben/\(number)", "x") }
            for (method, target, body, items) in [
                ("PROPFIND", root, Self.propfind(few), 41),
                ("SEARCH", "/remote.php/dav", Self.search(few, for: "%"), 40),
            ] {
                let response = try await ben.send(method, target, depth, body: body)
                expectEqual(response.headers.text("transfer-encoding"), "chunked")
                #expect(response.body.count > items * 60 * 200)
                #expect(response.text.hasSuffix("</d:response></d:multistatus>\n"))
            }
        }
    }
}
