import Cryptography
import Formats
import HTTPSyntax
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

extension APIClient {
    /// Returns the sum of a counter over all nodes.
    fileprivate func total(_ metric: String) -> Int {
        let cluster = self.testbed.cluster
        var sum = 0
        for machine in cluster.machines {
            let text = cluster.node(on: machine)?.registry.exposition ?? ""
            for line in text.splitBytes(separator: "\n") where line.hasPrefix(metric + " ") {
                sum += Int(line.dropFirst(metric.count + 1)) ?? 0
            }
        }
        return sum
    }

    /// Sends a batch that puts files, and returns the results.
    fileprivate func putAll(_ files: [(path: String, bytes: [UInt8])]) async throws -> APIResponse {
        let changes = files.map { file -> JSONValue in
            ["action": "put", "path": .text(file.path), "size": .integer(file.bytes.count)]
        }
        let list: JSONValue = ["changes": .array(changes)]
        let content: [UInt8] = files.flatMap { $0.bytes }
        return try await self.expect(
            200, "POST batch", body: list.line + content,
            headers: ["Content-Type": "application/octet-stream"])
    }
}

/// What transfers cost in queries, calls to stores and hashing.
@Suite(.short) struct TransferCostTests {
    private static let calls = "holdfast_access_store_calls_total"
    private static let queries = "holdfast_cluster_queries_total"
    private static let hashed = "holdfast_access_bytes_hashed_total"

    @Test func `a batch takes one query, and one call per store`() throws {
        try APIClient.run(nodeCount: 5) { _, ben in
            let syncs = "holdfast_store_syncs_total"
            let metrics = [Self.calls, Self.queries, Self.hashed, syncs]
            // The first request fills the edge's caches, and the stores open their segments.
            let files = (0..<80).map { (path: "ben/a/\($0)", bytes: bytes(10_000, UInt64($0))) }
            try await ben.awaitIndex()
            _ = try await ben.putAll(Array(files[..<40]))
            let before = metrics.map { ben.total($0) }
            let stored = try await ben.putAll(Array(files[40...]))
            let costs: [Int] = zip(metrics, before).map { ben.total($0) - $1 }
            expectEqual(Array(costs[..<3]), [5, 1, 400_000])
            // A store may begin a sync before the call's other chunks are queued.
            expectTrue(costs[3] <= 10)

            let wanted = (0..<40).map { index -> JSONValue in
                ["id": stored.value("results.\(index).file.id")]
            }
            let calls = ben.total(Self.calls)
            let fetched = try await ben.expect(200, "POST fetch", ["files": .array(wanted)])
            expectTrue((1...5).contains(ben.total(Self.calls) - calls))
            var rest = fetched.body[...]
            for file in files[40...] {
                rest = rest.drop { $0 != 10 }.dropFirst()
                expectTrue(rest.starts(with: file.bytes), file.path)
                rest = rest.dropFirst(file.bytes.count)
            }
        }
    }

    @Test func `an owner's upload takes no query`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.awaitIndex()
            await (try ben.testbed.node(0)).maintenance?.stop()
            let cases = [
                ("content/ben/a", 1_000_000), ("/dav/ben/b", 100_000), ("/dav/ben/c", 1_000_000),
            ]
            for (path, size) in cases {
                var counts: [Int] = []
                for number in 0..<4 {
                    let before = [Self.queries, Self.hashed].map { ben.total($0) }
                    try await ben.expect(201, "PUT \(path)\(number).bin", body: bytes(size))
                    counts.append(ben.total(Self.queries) - before[0])
                    expectEqual(ben.total(Self.hashed) - before[1], size, path)
                }
                // Some requests also fill the edge's caches.
                expectEqual(counts.min(), 0, path)
            }
        }
    }

    @Test func `a read-only session's upload reaches no store`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let reader = try await ben.signIn(["scope": ["role": "viewer"]])
            let before = ben.total(Self.hashed)
            for path in ["content/ben/a", "/dav/ben/a"] {
                try await reader.expect(403, "PUT \(path)", body: bytes(20_000))
            }
            expectEqual(ben.total(Self.hashed), before)
        }
    }

    @Test func `a large file that is offered again reaches no store`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            for (status, seed) in [(201, UInt64(1)), (412, 2)] {
                let before = ben.total("holdfast_store_chunks_stored_total")
                try await ben.expect(
                    status, "PUT /dav/ben/a.bin", body: bytes(300_000, seed),
                    headers: ["If-None-Match": "*"])
                expectEqual(ben.total("holdfast_store_chunks_stored_total") > before, status == 201)
            }
        }
    }

    @Test func `a node sends itself no call for a query`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.expect(201, "PUT content/ben/a", body: [1])
            let metrics = [Self.queries, "holdfast_peer_calls_total"]
            let before = metrics.map { ben.total($0) }
            for _ in 0..<50 {
                try await ben.get("files?path=ben/a")
                try await ben.get("files?path=ben&children=10")
            }
            let costs = zip(metrics, before).map { ben.total($0) - $1 }
            // Background work makes a few calls meanwhile.
            expectTrue(costs[0] >= 100 && costs[1] < 25, "\(costs)")
        }
    }

    @Test func `a listing decodes each file once`() throws {
        // The simulation runs on this thread.
        nonisolated(unsafe) let hooks = SimulatedHooks(seed: 1, bug: nil)
        try hooks.whileInstalled {
            try APIClient.run(nodeCount: 1) { _, ben in
                try await ben.awaitIndex()
                await (try ben.testbed.node(0)).maintenance?.stop()
                let paths = ["ben/few/0.bin"] + (0...10).map { "ben/many/\($0).bin" }
                _ = try await ben.putAll(paths.map { (path: $0, bytes: [1]) })
                let listings = [
                    (207, "PROPFIND /dav/ben/"), (200, "GET files?children=100&path=ben/"),
                    (200, "GET /ben?list-type=2&prefix="),
                ]
                for (status, line) in listings {
                    var fewest = ["few": Int.max, "many": Int.max]
                    // Background work may decode items during some of the requests.
                    for folder in ["few", "many", "few", "many", "few", "many"] {
                        let before = hooks.itemDecodings
                        let suffix = line.hasSuffix("=") ? "%2F" : ""
                        try await ben.expect(
                            status, line + folder + suffix, headers: ["Depth": "1"])
                        fewest[folder] = min(fewest[folder] ?? 0, hooks.itemDecodings - before)
                    }
                    expectEqual((fewest["many"] ?? 0) - (fewest["few"] ?? 0), 10, line)
                }
            }
        }
    }

    @Test func `a node sends itself no call for a chunk`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.awaitIndex()
            try await ben.expect(201, "PUT content/ben/first.bin", body: bytes(9_000))
            let metrics = ["holdfast_store_chunks_stored_total", "holdfast_peer_calls_total"]
            let before = metrics.map { ben.total($0) }
            let calls = [metrics[1], Self.queries, "holdfast_cluster_commands_total"]
            var counts: [Int] = []
            for number in 0..<30 as Range<UInt64> {
                let earlier: Int = calls.reduce(0) { $0 + ben.total($1) }
                try await ben.expect(
                    201, "PUT content/ben/\(number).bin", body: bytes(9_000, number + 2))
                counts.append(calls.reduce(0) { $0 + ben.total($1) } - earlier)
            }
            // The command is all that an upload asks of its node.
            expectEqual(counts.min(), 1)
            let costs = zip(metrics, before).map { ben.total($0) - $1 }
            // Background work makes a few calls meanwhile.
            expectTrue(costs[0] == 30 && costs[1] < 55, "\(costs)")
        }
    }

    @Test func `a single node neither copies a chunk nor checksums it again`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let zeros = [UInt8](repeating: 0, count: 65_536)
            // The last two are shortened by compression, one to less than a direct write.
            let bodies: [[UInt8]] = [
                bytes(9_000), bytes(1_000_000), zeros + bytes(190_000), zeros + zeros,
            ]
            for (number, body) in bodies.enumerated() {
                try await ben.expect(201, "PUT content/ben/\(number).bin", body: body)
                expectTrue(try await ben.get("content/ben/\(number).bin").body == body)
            }
            expectEqual(ben.total("holdfast_store_copied_bytes_total"), 0)
            expectEqual(ben.total("holdfast_store_checksummed_bytes_total"), 0)
        }
    }

    @Test func `paths that don't fit into one query are split into batches`() throws {
        try APIClient.run { _, ben in
            let folder = String(repeating: String(repeating: "x", count: 250) + "/", count: 15)
            let files = (0..<60).map { (path: "ben/\(folder)\($0)", bytes: bytes(5_000)) }
            let results = try await ben.putAll(files).list("results")
            expectEqual(results.count { $0["file"] != nil }, 60)
        }
    }

    @Test(.ci) func `an upload is hashed once per algorithm, unless its client needs more`() throws
    {
        try APIClient.run(withSlotsFor: ["pail"]) { ada, _ in
            try await ada.expect(200, "PUT /pail")
            let content = [UInt8].large([UInt8].blockBytes + 300_000)
            let want = ["x-holdfast-want-sha256": "true"]
            let declare = ["x-amz-checksum-sha256": Base64.encode(SHA256.hash(content))]
            // A file of one part gets its fingerprint at once. That hash continues the digest of
            // the first block, so only the bytes behind that block are hashed again.
            let (once, inDrive) = (content.count, content.count + 300_000)
            let cases: [(path: String, headers: [String: String], hashed: Int, hasSum: Bool)] = [
                ("/pail/a", [:], once, false), ("/pail/b", want, 2 * once, true),
                ("/pail/c", declare, 2 * once, true), ("/ada/d", [:], once + inDrive, true),
                ("/dav/ada/e", [:], inDrive, false), ("content/ada/f", [:], inDrive, false),
                ("/dav/ada/g", ["User-Agent": "rclone/v1.60.1"], once + inDrive, false),
            ]
            for (path, headers, hashed, hasSum) in cases {
                let before = ada.total(Self.hashed)
                let put = try await ada.request("PUT \(path)", body: content, headers: headers)
                expectTrue(put.status.isSuccess, path)
                expectEqual(ada.total(Self.hashed) - before, hashed, path)
                let sum: String? = put.headers.text("x-holdfast-sha256")
                expectEqual(sum, hasSum ? content.sha256 : nil, path)
            }
            for path in ["/pail/a", "/ada/d", "/ada/g"] {
                expectEqual(try await ada.get(path).requiredHeader("etag"), "\"\(content.md5)\"")
            }
            // The others can be taken neither for an MD5 nor for a multipart upload.
            for path in ["/ada/e", "/ada/f"] {
                let first = try await ada.request("HEAD \(path)?partNumber=1")
                expectEqual(first.requiredHeader("etag"), "\"\(content.sha256.prefix(32))-0\"")
                expectEqual(first.requiredHeader("content-length"), "\(content.count)")
            }
            for name in ["d", "e", "f"] {
                try await ada.get("files?path=ada/\(name)")
                    .has(["content_hash": .text(content.contentHash)])
            }
        }
    }

    @Test(arguments: [[8 << 20, 5 << 20], [5 << 20, 5 << 20, 3 << 20], [100]])
    func `parts are hashed once per algorithm, wherever their blocks end`(sizes: [Int]) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = [UInt8].large(sizes.reduce(0, +))
            var rest = content[...]
            let parts = sizes.map { size -> [UInt8] in
                defer { rest = rest.dropFirst(size) }
                return Array(rest.prefix(size))
            }
            let before = ben.total(Self.hashed)
            try await ben.putMultipart("ben/a", parts)
                .has(["content_hash": .text(content.contentHash)])
            expectEqual(ben.total(Self.hashed) - before, 2 * content.count)
        }
    }

    @Test func `a part that arrives in ranges is hashed once`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = bytes(100_000)
            let upload = try await Upload(ben, content, ["path": "ben/a"])
            let before = ben.total(Self.hashed)
            for range in [0..<30_000, 30_000..<60_000, 60_000..<100_000] {
                try await ben.expect(
                    200,
                    "PUT uploads/\(upload.id)/chunks/1?offset=\(range.lowerBound)"
                        + "&length=\(range.count)", body: Array(content[range]))
            }
            expectEqual(ben.total(Self.hashed) - before, content.count)
            try await ben.get("files?path=ben/a").has(["content_hash": .text(content.contentHash)])
        }
    }

    @Test func `a declared SHA-256 of several blocks is verified and kept`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large([UInt8].blockBytes + 1)
            for (status, hashed) in [(400, [UInt8]()), (200, content)] {
                try await ben.expect(
                    status, "PUT /ben/a", body: content,
                    headers: ["x-amz-checksum-sha256": Base64.encode(SHA256.hash(hashed))])
            }
            let stored = try await ben.get("/ben/a").requiredHeader("x-holdfast-sha256")
            expectEqual(stored, content.sha256)
            try await ben.get("files?path=ben/a").has(["content_hash": .text(content.contentHash)])
        }
    }

    @Test func `completing an edit in small parts reads only the changed blocks`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let filler = [UInt8].large(999_999)
            /// Stores a file of the parts with these marks, and returns the bytes hashed.
            func store(_ marks: [UInt8], sending numbers: [Int] = []) async throws -> Int {
                let parts: [[UInt8]] = marks.map { filler + [$0] }
                let content: [UInt8] = parts.reduce([], +)
                let hashes: [JSONValue] = parts.map { .text($0.sha256) }
                let plan: JSONValue = [
                    "path": "ben/a", "size": .integer(content.count), "chunk_size": 1_000_000,
                    "chunks": .array(hashes),
                ]
                let before = ben.total(Self.hashed)
                let id = try await ben.expect(201, "POST uploads", plan).string("id")
                for number in numbers {
                    try await ben.expect(
                        200, "PUT uploads/\(id)/chunks/\(number)", body: parts[number - 1])
                }
                try await ben.get("files?path=ben/a")
                    .has(["content_hash": .text(content.contentHash)])
                return ben.total(Self.hashed) - before
            }
            _ = try await store([1, 2], sending: [1, 2])
            let block: Int = [UInt8].blockBytes
            expectEqual(try await store([1, 1, 1, 1, 1, 2]), 6_000_000)
            expectEqual(try await store([1, 2, 1, 1, 1, 2]), block)
            expectEqual(try await store([1, 2, 1, 1, 1, 1]), 6_000_000 - block)
        }
    }

    @Test func `a part of several blocks keeps the hash by which its upload resumes`() throws {
        try APIClient.run { _, ben in
            let part = [UInt8].large(2 * [UInt8].blockBytes)
            let plan: JSONValue = [
                "path": "ben/a", "size": .integer(part.count + 1),
                "chunk_size": .integer(part.count),
            ]
            let id = try await ben.expect(201, "POST uploads", plan).string("id")
            try await ben.expect(200, "PUT uploads/\(id)/chunks/1", body: part)
            expectEqual(try await ben.get("uploads/\(id)").string("chunks.0.sha256"), part.sha256)
        }
    }
}
