import Catalog
import Formats
import IORuntime
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct FingerprintAPITests {
    private static let partBytes = 300_001
    private static let film = bytes(400_000)

    private static func announce(
        _ content: [UInt8], as fingerprint: String? = nil, named name: String = "film",
        _ user: APIClient
    ) async throws -> APIResponse {
        let parts = content.parts(of: Self.partBytes).map { part -> JSONValue in
            ["id": .text(part.sha256), "size": .integer(part.count)]
        }
        let plan: JSONValue = [
            "name": .text(name), "size": .integer(content.count), "chunks": .array(parts),
            "fingerprint": .text(fingerprint ?? content.sha256),
        ]
        return try await user.expect(201, "POST /files/presigned-url", plan)
    }

    /// Returns the file's ID.
    private static func upload(
        _ content: [UInt8], as fingerprint: String? = nil, _ user: APIClient
    ) async throws -> String {
        let begun = try await Self.announce(content, as: fingerprint, user)
        for (index, part) in content.parts(of: Self.partBytes).enumerated() {
            guard let url = begun.list("chunks")[index]["url"]?.text else { continue }
            try await user.anonymous.expect(200, "PUT \(url)", body: part)
        }
        return begun.string("file_id")
    }

    private static func verified(_ id: String, _ user: APIClient) async throws {
        for _ in 0..<120 {
            if try await user.request("GET files/\(id)").json["sha256"] != nil { break }
            try await user.wait(.seconds(1))
        }
        try await user.get("files/\(id)").has(["fingerprint_status": "verified"])
    }

    @Test func `an upload is found, resumed and at once downloaded by its fingerprint`() throws {
        try APIClient.run { ada, ben in
            let (hash, parts) = (Self.film.sha256, Self.film.parts(of: Self.partBytes))
            try await ben.expect(404, "GET /files/\(hash)")
            let url = try await Self.announce(Self.film, ben).string("chunks.1.url")
            try await ben.anonymous.expect(200, "PUT \(url)", body: parts[1])
            let missing: JSONValue = ["id": .text(parts[0].sha256), "status": "not-uploaded"]
            let stored: JSONValue = ["id": .text(parts[1].sha256), "status": "uploaded"]
            try await ben.at(2).get("/files/\(hash)")
                .has(["status": "uploading", "path": "ben/film", "chunks": [missing, stored]])
            try await ben.expect(200, "PATCH /files/\(hash)/chunks", ["chunks": [missing, stored]])
            try await ben.expect(409, "GET /files/download/\(hash)")

            let id = try await Self.upload(Self.film, ben.at(1))
            try await ben.get("/files/\(hash)").has(["status": "uploaded", "id": .text(id)])
            let download = try await ben.get("/files/\(hash)/presigned-url")
            download.has(["metadata": ["sha256": .text(hash), "fingerprint_status": "verified"]])
            expectTrue(
                try await ben.anonymous.get(download.string("download_url")).body == Self.film)
            try await ben.expect(200, "POST download-urls", ["files": [["id": .text(hash)]]])
                .has(["files": [["id": .text(id)]]])
            try await ben.expect(400, "DELETE /files/\(hash)")

            try await ada.expect(404, "GET /files/\(hash)")
            try await ben.grant("viewer", on: id, to: "ada")
            try await ada.accept(id)
            try await ada.eventually {
                try await ada.request("GET content/\(hash)").body == Self.film
            }
        }
    }

    @Test func `a false fingerprint replaces no file if completion can tell`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (id, other) = (try await Self.upload(Self.film, ben), bytes(400_000, 2))
            let begun = try await Self.announce(other, as: bytes(1).sha256, ben)
            for (index, part) in other.parts(of: Self.partBytes).enumerated() {
                let url = begun.string("chunks.\(index).url")
                try await ben.anonymous.expect(index == 0 ? 200 : 400, "PUT \(url)", body: part)
            }
            try await ben.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
            // The drive has this content, so it needs no parts to tell.
            let known: JSONValue = [
                "path": "ben/copy", "size": 400_000, "fingerprint": .text(other.sha256),
                "chunk_size": .integer(Self.partBytes),
                "chunks": .array(Self.film.parts(of: Self.partBytes).map { .text($0.sha256) }),
            ]
            try await ben.expect(400, "POST uploads", known).hasCode("content-mismatch")
            expectTrue(try await ben.get("content/ben/film").body == Self.film)
        }
    }

    @Test(.ci) func `a fingerprint that proves false later marks its version as damaged`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let hash = Self.film.sha256
            let id = try await Self.upload([UInt8].large((4 << 20) + 1), as: hash, ben)
            try await ben.expect(404, "GET /files/download/\(hash)")
            try await ben.expect(404, "GET /files/\(hash)")
            try await ben.get("/files/\(id)").has([
                "fingerprint_status": "mismatch", "damaged": true,
            ])

            _ = try await Self.announce(Self.film, ben)
            try await ben.get("/files/\(hash)")
                .has(["status": "uploading", "id": .text(id), "path": "ben/film"])
            try await Self.verified(Self.upload(Self.film, ben), ben)
        }
    }

    @Test func `an unaccepted share is downloaded by its fingerprint, but spares no upload`() throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let (id, next) = (try await Self.upload(Self.film, ben), bytes(9))
            try await ben.expect(
                201, "POST /files/share", ["file_id": .text(id), "users": ["ada"]])
            for content in [Self.film, next] {
                if content == next { try await ben.expect(200, "PUT content/\(id)", body: next) }
                let line = "GET /files/download/\(content.sha256)"
                try await ada.eventually { try await ada.request(line).statusCode == 200 }
                let url = try await ada.expect(200, line).string("download_url")
                expectTrue(try await ada.anonymous.get(url).body == content)
                try await ada.expect(404, "GET /files/\(content.sha256)")
                try await Self.announce(content, ada).has(["status": "uploading"])
                try await ada.expect(200, "DELETE /files/\(content.sha256)")
            }
            try await ada.expect(404, "GET /files/download/\(Self.film.sha256)")
            try await ben.expect(200, "DELETE /files/\(id)")
            try await ada.expect(404, "GET /files/download/\(next.sha256)")
        }
    }

    @Test func `reports of parts concern the latest upload, not an abandoned one`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let id = try await ben.create("ben/film")
            _ = try await Self.announce(bytes(5), ben)
            _ = try await Self.announce(Self.film, named: "abandoned", ben)
            try await ben.wait(.milliseconds(10))
            let begun = try await Self.announce(Self.film, ben)
            for (index, part) in Self.film.parts(of: Self.partBytes).enumerated() {
                let url = begun.string("chunks.\(index).url")
                let report: JSONValue = ["id": .text(part.sha256), "status": "uploaded"]
                let status: JSONValue = index == 0 ? "uploading" : "uploaded"
                try await ben.expect(409, "PATCH /files/\(id)/chunks", ["chunks": [report]])
                try await ben.anonymous.expect(200, "PUT \(url)", body: part)
                for name in [id, Self.film.sha256] {
                    try await ben.expect(200, "PATCH /files/\(name)/chunks", ["chunks": [report]])
                        .has(["id": .text(id), "status": status])
                }
            }
        }
    }

    @Test(arguments: [0, 64])
    func `empty and inline files are verified`(size: Int) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = bytes(size)
            let plan: JSONValue = [
                "path": "ben/a", "size": .integer(size), "fingerprint": .text(content.sha256),
            ]
            try await ben.expect(400, "POST uploads", plan.with(["fingerprint": "abc"]))
            let url = try await ben.expect(201, "POST uploads", plan).string("chunks.0.url")
            try await ben.anonymous.expect(200, "PUT \(url)", body: content)
            try await Self.verified(content.sha256, ben)
        }
    }

    @Test func `an empty file without parts is stored by its announcement`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let hash = bytes(0).sha256
            let plan: JSONValue = [
                "name": "a", "size": 0, "chunks": [], "fingerprint": .text(hash),
            ]
            let begun = try await ben.expect(201, "POST /files/presigned-url", plan)
            expectEqual(begun.list("upload_urls").count, 0)
            expectEqual(try await ben.get("content/\(hash)").body, [])
        }
    }

    /// No turn is long enough for the file, so each must begin where the last one ended.
    @Test(.ci) func `a slow verification refuses downloads, and continues after a restart`() throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = [UInt8].large(15 * Self.partBytes)
            let id = try await Self.upload(content, ben)
            ben.testbed[0].durations.lanes[.compute] = .seconds(1)
            let refusal = try await ben.expect(409, "GET content/\(content.sha256)")
            expectEqual(refusal.requiredHeader("retry-after"), "5")
            expectTrue(refusal.string("detail").hasSuffix(id))
            try await ben.get("/files/\(content.sha256)")
                .has(["status": "uploaded", "fingerprint_status": "unverified"])
            try await ben.testbed.restartEveryNode()
            try await Self.verified(id, ben)
        }
    }
}
