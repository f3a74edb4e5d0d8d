import Catalog
import Compression
import EdgeNode
import FileClient
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Compressed request and response bodies.
@Suite struct CompressedBodyTests {
    private static let text = Array((0..<4_000).map { "line \($0 % 500)\n" }.joined().utf8)
    private static let frame = Zstd.compress(Self.text[...], level: 1)
    private static let accept = ["Accept-Encoding": "gzip, zstd"]

    private static func coded(_ length: Int? = nil) -> [String: String] {
        ["Content-Encoding": "zstd", "X-Decoded-Content-Length": length.map { "\($0)" } ?? ""]
    }

    /// Returns a frame that decodes to this many MiB of zeros, 32 bytes for each.
    private static func bomb(mebibytes: Int) -> [UInt8] {
        let block: [UInt8] = [0b010, 0, 0x10, 0]
        let blocks = Array(repeating: block, count: mebibytes * 8).joined()
        return [0x28, 0xb5, 0x2f, 0xfd, 0, 7 << 3] + blocks + [1, 0, 0]
    }

    private static func decoded(_ response: APIResponse) throws -> [UInt8] {
        expectEqual(response.headers.text("content-encoding"), "zstd")
        let decoder = ZstdDecoder()
        decoder.supply(response.body)
        let bytes = try decoder.read(upTo: 4 << 20)
        expectTrue(decoder.isBetweenFrames)
        return bytes
    }

    // MARK: Uploads

    @Test func `a compressed file, part or batch is stored decoded`() throws {
        try APIClient.run { _, ben in
            let stored: JSONValue = [
                "size": .integer(Self.text.count), "content_hash": .text(Self.text.contentHash),
            ]
            for (name, length) in [("declared", Self.text.count), ("undeclared", nil)] {
                try await ben.expect(
                    201, "PUT content/ben/\(name)", body: Self.frame, headers: Self.coded(length)
                ).has(stored)
                let response = try await ben.get("content/ben/\(name)")
                expectTrue(
                    response.body == Self.text && !response.headers.contains("content-encoding"))

                let upload = try await ben.expect(
                    201, "POST uploads",
                    ["path": "ben/\(name)2", "size": .integer(Self.text.count)])
                try await ben.expect(
                    200, "PUT uploads/\(upload.string("id"))/chunks/1?sha256=\(Self.text.sha256)",
                    body: Self.frame, headers: Self.coded(length)
                ).has(["file": stored])
            }
            let put: JSONValue = [
                "action": "put", "path": "ben/b", "size": .integer(Self.text.count),
            ]
            let line = (["changes": [put]] as JSONValue).line
            try await ben.expect(
                200, "POST batch", body: Zstd.compress(line[...], level: 1) + Self.frame,
                headers: ["Content-Encoding": "zstd", "Content-Type": "application/octet-stream"]
            ).has(["results": [["file": stored]]])
        }
    }

    @Test func `a malformed body, or one of another length, stores nothing`() throws {
        try APIClient.run { _, ben in
            let count = Self.text.count
            let largeWindow: [UInt8] = [0x28, 0xb5, 0x2f, 0xfd, 0, 14 << 3, 0b1011, 0, 0, 7]
            let cases: [(body: [UInt8], length: Int?)] = [
                (Self.frame, count - 1), (Self.frame, count + 1), (Self.frame, 0), (Self.frame, -1),
                (Self.frame + [0], count), (Self.frame + Self.frame, count), (Self.text, nil),
                (Self.frame.dropLast(), nil), ([], nil), (largeWindow, nil),
            ]
            for (body, length) in cases {
                try await ben.expect(
                    400, "PUT content/ben/a", body: body, headers: Self.coded(length))
            }
            try await ben.expect(404, "GET content/ben/a")
        }
    }

    @Test func `a decompression bomb is stopped at each endpoint's limit`() throws {
        try APIClient.run { _, ben in
            let bomb = Self.bomb(mebibytes: 1_024)
            try await ben.expect(400, "PUT content/ben/a", body: bomb, headers: Self.coded(1 << 30))
                .hasCode("too-large")
            try await ben.expect(400, "PUT content/ben/a", body: bomb, headers: Self.coded(1_000))
            for type in ["application/json", "application/octet-stream"] {
                try await ben.expect(
                    400, "POST batch", body: bomb,
                    headers: ["Content-Encoding": "zstd", "Content-Type": type]
                )
                .hasCode("too-large")
            }
            let upload = try await ben.expect(
                201, "POST uploads", ["path": "ben/a", "size": 1_000])
            try await ben.expect(
                400, "PUT uploads/\(upload.string("id"))/chunks/1", body: bomb,
                headers: Self.coded())
            try await ben.anonymous.expect(
                401, "PUT content/ben/a", body: bomb, headers: Self.coded())
            try await ben.expect(404, "GET content/ben/a")
        }
    }

    @Test(.long) func `a bomb without a declared length is stopped after 64 MiB`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(
                400, "PUT content/ben/a", body: Self.bomb(mebibytes: 1_024), headers: Self.coded()
            )
            .hasCode("too-large")
            try await ben.expect(404, "GET content/ben/a")
        }
    }

    @Test func `a refused coding is answered with the codings that work`() throws {
        try APIClient.run { _, ben in
            for (line, coding, usable) in [
                ("PUT content/ben/a", "br", "zstd, gzip"),
                ("PUT content/ben/a", "gzip, gzip", "zstd, gzip"),
                ("POST sessions", "zstd", "identity"),
                ("PUT /dav/ben/a", "zstd", "identity"),
            ] {
                let response = try await ben.expect(
                    415, line, body: Self.frame, headers: ["Content-Encoding": coding])
                expectEqual(response.headers.text("accept-encoding"), usable, line)
            }
        }
    }

    @Test func `an edge decodes a bounded number of bodies at once`() throws {
        try APIClient.run { ada, ben in
            var stalled: [OpenRequest] = []
            for number in 0..<64 {
                stalled.append(
                    try await OpenRequest(
                        ben, "PUT content/ben/\(number)",
                        headers: ["Content-Encoding: zstd", "Content-Length: 100"], body: [0x28]))
            }
            try await ben.wait(.milliseconds(100))
            try await ben.expect(415, "PUT content/ben/a", body: Self.frame, headers: Self.coded())
            try await ben.expect(201, "PUT content/ben/plain", body: Self.text)
            try await ada.expect(
                201, "PUT content/ada/a", body: Self.frame, headers: Self.coded())
            for request in stalled { try await request.close() }
            try await ben.wait(.milliseconds(100))
            try await ben.expect(201, "PUT content/ben/a", body: Self.frame, headers: Self.coded())
        }
    }

    // MARK: Downloads

    @Test func `beside many stalled responses, another is compressed in small pieces`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        settings.edge.http.memory.optionalBytes = 12 << 20
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.expect(201, "PUT content/ben/noise", body: bytes(600_000))
            let text = Self.text + Self.text + Self.text
            try await ben.expect(201, "PUT content/ben/a.txt", body: text)
            let before = try await ben.expect(200, "GET content/ben/a.txt", headers: Self.accept)
            var stalled: [OpenRequest] = []
            for _ in 0..<8 {
                stalled.append(
                    try await OpenRequest(
                        ben, "GET archive/ben?format=tar", headers: ["Accept-Encoding: zstd"]))
                try await ben.wait(.milliseconds(100))
            }
            let after = try await ben.expect(200, "GET content/ben/a.txt", headers: Self.accept)
            expectTrue(try Self.decoded(after) == text && after.body.count > before.body.count)
            for request in stalled { try await request.close() }
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a hot text is compressed once for each coding and version`(atCacheNode: Bool) throws {
        try APIClient.run { _, ben in
            let cache = try await ben.testbed.addCache()
            let visitor = atCacheNode ? ben.anonymous.through(cache) : ben.anonymous.at(0)
            let machine = atCacheNode ? cache.machine : ben.testbed[0]
            let link = try await ben.link(ben.create("ben/a.txt")).string("path")
            func get(_ accepted: String) async throws -> APIResponse {
                try await visitor.expect(200, "GET \(link)", headers: ["Accept-Encoding": accepted])
            }
            // Both versions have the same size, and two pieces.
            let long = Array(repeatElement(Self.text, count: 32).joined())
            for text in [long, Array(long.reversed())] {
                try await ben.expect(200, "PUT content/ben/a.txt", body: text)
                try await ben.wait(.seconds(1))
                // Blocks that are still arriving may be cut into other pieces.
                try await expectEqual(get("gzip ; q=0").body, text)
                let (zstd, gzip) = (try await get("zstd"), try await get("gzip"))
                #expect(try Self.decoded(zstd) == text && gzip.body.starts(with: [0x1f, 0x8b]))
                machine.durations.lanes[.compute] = .seconds(5)
                let began = ben.testbed.simulator.now
                try await expectEqual(get("gzip, deflate, br, zstd").body, zstd.body)
                try await expectEqual(get("zstd;q=0, GZIP").body, gzip.body)
                #expect(ben.testbed.simulator.now - began < .seconds(5))
                machine.durations.lanes[.compute] = nil
            }
        }
    }

    @Test func `a download is compressed by Accept-Encoding, type, size and sample`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(201, "PUT content/ben/a.txt", body: Self.text)
            let cases: [(accepted: String, coding: String?)] = [
                ("gzip, deflate, br, zstd", "zstd"), ("GZIP", "gzip"), ("zstd;q=0.0, gzip", "gzip"),
                ("gzip; q=0", nil), ("br", nil), ("", nil),
            ]
            for (accepted, coding) in cases {
                for method in ["GET", "HEAD"] {
                    let response = try await ben.expect(
                        200, "\(method) content/ben/a.txt", headers: ["Accept-Encoding": accepted])
                    expectEqual(response.headers.text("content-encoding"), coding, accepted)
                    expectEqual(
                        response.headers.contains("content-length"), coding == nil, accepted)
                    expectEqual(response.headers.text("vary"), "Origin,Accept-Encoding")
                    expectEqual(response.headers.text("cache-control"), "private, no-cache")
                }
            }
            for (name, body) in [("a.jpg", Self.text), ("b.txt", [65]), ("c.txt", bytes(20_000))] {
                try await ben.expect(201, "PUT content/ben/\(name)", body: body)
                let response = try await ben.expect(
                    200, "GET content/ben/\(name)", headers: Self.accept)
                expectTrue(
                    response.body == body && response.headers.contains("content-length"), name)
                expectTrue(!response.requiredHeader("etag").contains("zstd"), name)
            }
            // S3 and WebDAV clients compare lengths and ETags with those in listings.
            for target in ["/ben/a.txt", "/dav/ben/a.txt"] {
                let response = try await ben.expect(200, "GET \(target)", headers: Self.accept)
                expectTrue(response.body == Self.text, target)
            }
        }
    }

    @Test func `each coding has its own ETag, and ranges address the uncompressed file`() throws {
        try APIClient.run { _, ben in
            let target = "content/ben/a.txt"
            try await ben.expect(201, "PUT \(target)", body: Self.text)
            func get(_ status: Int, _ headers: [String: String] = [:]) async throws -> APIResponse {
                try await ben.expect(
                    status, "GET \(target)", headers: Self.accept.merging(headers) { $1 })
            }
            let compressed = try await get(200)
            let coded = compressed.requiredHeader("etag")
            expectTrue(try Self.decoded(compressed) == Self.text)
            // The edge's cache, which is warm now, holds the uncompressed bytes.
            let whole = try await ben.get(target)
            let plain = whole.requiredHeader("etag")
            expectTrue(whole.body == Self.text && coded == plain.dropLast() + "-zstd\"")
            for etag in [plain, coded] {
                let cached = try await get(304, ["If-None-Match": etag])
                expectEqual(cached.headers.text("etag"), etag)
                expectEqual(cached.headers.text("vary"), "Origin,Accept-Encoding")
            }
            let rest = try await get(206, ["Range": "bytes=9-", "If-Range": plain])
            expectTrue(rest.body[...] == Self.text[9...] && rest.requiredHeader("etag") == plain)
            expectTrue(
                try await get(200, ["Range": "bytes=9-", "If-Range": coded]).body == Self.text)
            _ = try await get(412, ["Range": "bytes=9-", "If-Match": coded])

            try await ben.expect(
                200, "PUT \(target)", body: Self.text + [1], headers: ["If-Match": coded])
            try await ben.expect(412, "PUT \(target)", body: [2], headers: ["If-Match": coded])
            expectTrue(
                try Self.decoded(try await get(200, ["If-None-Match": coded])) == Self.text + [1])
        }
    }

    @Test func `a link's download is compressed unless its downloads are counted`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.expect(201, "PUT content/ben/a.txt", body: Self.text).string(
                "id")
            let (free, counted) = (
                try await ben.link(id), try await ben.link(id, ["max_downloads": 1])
            )
            let response = try await ben.anonymous.expect(
                200, "GET \(free.string("path"))?download", headers: Self.accept)
            expectTrue(try Self.decoded(response) == Self.text)
            let plain = try await ben.anonymous.expect(
                200, "GET \(counted.string("path"))?download&ticket=1", headers: Self.accept)
            expectTrue(plain.body == Self.text)
        }
    }

    @Test func `a generated response is compressed only if no other site can have requested it`()
        throws
    {
        try APIClient.run { _, ben in
            for name in 0..<5 { try await ben.expect(201, "PUT content/ben/\(name)", text: "x") }
            let cookie = Self.accept.merging(["Cookie": "holdfast-session=\(ben.token)"]) { $1 }
            for line in ["GET files/ben:1/children", "GET archive/ben?format=tar"] {
                let plain = try await ben.anonymous.expect(200, line, headers: cookie)
                expectEqual(plain.headers.text("content-encoding"), nil, line)
                let own = try await ben.anonymous.expect(
                    200, line, headers: cookie.merging(["Sec-Fetch-Site": "same-origin"]) { $1 })
                let bearer = try await ben.expect(200, line, headers: Self.accept)
                expectTrue(try Self.decoded(own) == plain.body, line)
                expectTrue(try Self.decoded(bearer) == plain.body, line)
            }
        }
    }

    // MARK: The client

    /// One file is sent by itself, and ten as a batch.
    @Test(arguments: [1, 10])
    func `put and get compress text in both directions`(fileCount: Int) throws {
        try APIClient.run { _, ben in
            let machine = ben.testbed.cluster.clientMachine
            let environment = machine.environment
            var options = FileClientOptions(
                edges: [EdgeAddress(SimulatedClient.edge(of: ben.testbed[0]))],
                .session(Redacted(ben.token)))
            options.maxUploadBytesPerSecond = 1 << 20
            options.maxDownloadBytesPerSecond = 1 << 20
            let client = FileClient(environment, loop: environment.loops[0], options: options)
            let files = environment.files
            _ = await ben.testbed.cluster.run(on: machine) {
                defer { client.close() }
                do {
                    try await environment.blocking(.disk) { () throws(FileError) in
                        try files.makeDirectory("/in")
                        for name in 0..<fileCount {
                            try files.replace("/in/\(name)", with: Self.text)
                        }
                    }
                    let path = try await #require(client.drives).resolve("box")
                    try await client.put(["/in"], to: path, progress: TransferProgress()) {
                        Issue.record("\($0)")
                    }
                    try await client.get(path, into: "/out", progress: TransferProgress()) {
                        Issue.record("\($0)")
                    }
                    let copy = try await environment.blocking(.disk) { () throws(FileError) in
                        try files.contents(of: "/out/\(fileCount - 1)", limit: 1 << 20)
                    }
                    expectTrue(copy == Self.text)
                } catch { Issue.record(error) }
            }
            let (sent, received) = client.traffic
            expectTrue(max(sent, received) < fileCount * Self.text.count / 4, "\(sent) \(received)")
        }
    }
}
