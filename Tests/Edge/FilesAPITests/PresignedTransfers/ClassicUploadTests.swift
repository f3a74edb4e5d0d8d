import Catalog
import Formats
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// The requests of the classic upload by fingerprint, as programmers write them.
@Suite struct ClassicUploadTests {
    private static let pieces = [bytes(5_000, 1), bytes(8_000, 2), bytes(6_000, 3)]
    private static let content: [UInt8] = Self.pieces.reduce([], +)

    private static func request(
        _ pieces: [[UInt8]], named name: String = "a", withSizes: Bool = false
    ) -> JSONValue {
        let content: [UInt8] = pieces.reduce([], +)
        let parts = pieces.map { piece -> JSONValue in
            let part: JSONValue = ["id": .text(piece.sha256), "status": "not-uploaded"]
            return withSizes ? part.with(["size": .integer(piece.count)]) : part
        }
        return [
            "id": .text(content.sha256), "name": .text(name), "size": .integer(content.count),
            "mimeType": "video/mp4", "uploadedBy": "ben", "status": "uploading",
            "chunks": .array(parts),
        ]
    }

    private static func announce(_ request: JSONValue, _ user: APIClient) async throws
        -> APIResponse
    {
        try await user.expect(201, "POST /files/presigned-url", request)
    }

    /// Sends the missing parts, last first, and returns their indices.
    @discardableResult
    private static func send(
        _ pieces: [[UInt8]], to begun: APIResponse, _ user: APIClient
    ) async throws -> [Int] {
        let urls = begun.list("upload_urls").map(\.text)
        for (url, piece) in zip(urls, pieces).reversed() {
            if let url { try await user.anonymous.expect(200, "PUT \(url)", body: piece) }
        }
        return urls.indices.filter { urls[$0] != nil }
    }

    @discardableResult
    private static func upload(
        _ pieces: [[UInt8]], as name: String, _ user: APIClient
    ) async throws -> [Int] {
        let begun = try await Self.announce(Self.request(pieces, named: name), user)
        let sent = try await Self.send(pieces, to: begun, user)
        expectTrue(try await user.get("content/ben/\(name)").body == pieces.reduce([], +))
        return sent
    }

    @Test func `a name, a size and a type get one URL, or several for a huge file`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = [UInt8].large(5 << 20)
            let file: JSONValue = ["name": "a", "size": 5_242_880, "mimeType": "video/mp4"]
            let begun = try await Self.announce(file, ben)
            expectEqual(begun.list("upload_urls").map(\.text), [begun.string("url")])
            try await ben.anonymous.expect(200, "PUT \(begun.string("url"))", body: content)
            // One edge has seen all of it, so the fingerprint needs no second read.
            try await ben.get("/files/\(content.sha256)")
                .has(["id": .text(begun.string("file_id")), "mime_type": "video/mp4"])
            let huge = try await Self.announce(file.with(["size": 6_442_450_944]), ben)
            expectEqual(huge.list("upload_urls").count, 96)
            expectEqual(huge.json["url"], nil)
        }
    }

    @Test(arguments: [false, true])
    func `parts may have unequal sizes, and needn't declare them`(withSizes: Bool) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (request, hash) = (
                Self.request(Self.pieces, withSizes: withSizes), Self.content.sha256
            )
            let begun = try await Self.announce(request, ben)
            let url = begun.string("chunks.1.url")
            try await ben.anonymous.expect(400, "PUT \(url)", body: Self.pieces[0])
            try await ben.anonymous.expect(200, "PUT \(url)", body: Self.pieces[1])
            try await ben.get("/files/\(hash)").has([
                "chunk_size": .null,
                "chunks": [
                    ["id": .text(Self.pieces[0].sha256), "status": "not-uploaded"],
                    ["status": "uploaded", "size": 8_000], ["status": "not-uploaded"],
                ],
            ])
            let resumed = try await Self.announce(request, ben)
            expectEqual(try await Self.send(Self.pieces, to: resumed, ben), [0, 2])
            expectTrue(try await ben.get("content/\(hash)").body == Self.content)
            try await ben.get("/files/\(hash)")
                .has(["content_hash": .text(Self.content.contentHash), "size": 19_000])
        }
    }

    @Test(arguments: [18_999, 19_001])
    func `parts that don't add up to the announced size store no file`(size: Int) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let wrong: JSONValue = ["size": .integer(size)]
            let sized = Self.request(Self.pieces, withSizes: true).with(wrong)
            try await ben.expect(400, "POST /files/presigned-url", sized)
            let begun = try await Self.announce(Self.request(Self.pieces).with(wrong), ben)
            for (index, status) in [200, 200, 400].enumerated() {
                let url = begun.string("chunks.\(index).url")
                try await ben.anonymous.expect(status, "PUT \(url)", body: Self.pieces[index])
            }
            try await ben.expect(404, "GET content/ben/a")
        }
    }

    @Test func `a file that the drive has needs no parts, however it is cut`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.expect(201, "PUT content/ben/first", body: Self.content)
            for (index, size) in [7_000, 9_500].enumerated() {
                let pieces = Self.content.parts(of: size)
                let request = Self.request(pieces, named: "\(index)", withSizes: index == 0)
                let begun = try await Self.announce(request, ben).has(["status": "uploaded"])
                expectEqual(try await Self.send(pieces, to: begun, ben), [])
                let report: JSONValue = ["id": .text(pieces[0].sha256), "status": "uploaded"]
                try await ben.expect(
                    200, "PATCH /files/\(begun.string("file_id"))/chunks", ["chunks": [report]])
                expectTrue(try await ben.get("content/ben/\(index)").body == Self.content)
            }
        }
    }

    @Test func `a part of any earlier file is reused until that is deleted`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (a, b, c) = (Self.pieces[0], Self.pieces[1], Self.pieces[2])
            expectEqual(try await Self.upload([a, bytes(9, 1)], as: "one", ben), [0, 1])
            expectEqual(try await Self.upload([bytes(9, 2), b], as: "two", ben), [0, 1])
            // The part is now in an old version.
            try await ben.expect(200, "PUT content/ben/two", body: bytes(3))
            expectEqual(try await Self.upload([b, c, a, b], as: "three", ben), [1])
            for name in ["one", "three"] {
                let id = try await ben.get("files?path=ben/\(name)").string("id")
                try await ben.expect(200, "DELETE /files/\(id)").has(["status": "deleted"])
            }
            expectEqual(try await Self.upload([c, a, b], as: "four", ben), [0, 1])
        }
    }

    @Test func `a part is reused only from a version that the caller may read`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let parts = (1...3).map { (mark: UInt8) in [UInt8].large(262_143) + [mark] }
            let note = try await ben.create("ben/in/note")
            let folder = try await ben.get("files/\(note)").string("parent_id")
            try await ben.grant("editor", on: folder, to: "ada")
            try await Self.upload([parts[0], bytes(1)], as: "private", ben)
            try await Self.upload([parts[1], bytes(2)], as: "moved", ben)
            try await Self.upload([parts[2], bytes(3)], as: "moved", ben)
            let moved = try await ben.get("files?path=ben/moved").string("id")
            try await ben.expect(200, "PATCH files/\(moved)", ["parent_id": .text(folder)])
            let plan: JSONValue = [
                "parent_id": .text(folder), "name": "probe", "size": 786_432, "chunk_size": 262_144,
                "chunks": .array(parts.map { .text($0.sha256) }),
            ]
            let begun = try await ada.expect(201, "POST uploads", plan)
            expectEqual(
                begun.rows("chunks", "status"), ["not-uploaded", "not-uploaded", "uploaded"])
        }
    }

    @Test func `an unfinished upload is shown and canceled in place of the file it replaces`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let id = try await ben.create("ben/a")
            try await ben.grant("editor", on: id, to: "ada")
            let plain: JSONValue = ["metadata": ["name": "a", "size": 5]]
            try await ben.expect(201, "POST /files/upload", plain)
            try await ben.get("/files/\(id)")
                .has(["status": "uploading", "chunks": [["size": 5, "status": "not-uploaded"]]])
            try await ben.get("files/\(id)").has(["status": "uploaded"])
            try await ada.get("/files/\(id)").has(["status": "uploaded"])
            _ = try await Self.announce(Self.request(Self.pieces), ben)
            try await ben.expect(200, "DELETE /files/\(Self.content.sha256)")
                .has(["status": "canceled"])
            try await ben.expect(404, "DELETE /files/\(Self.content.sha256)")
            // Storing the file in another way doesn't turn the next DELETE against it.
            try await ben.expect(200, "PUT content/\(id)", body: bytes(1))
            try await ben.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
            try await ben.get("/files/\(id)").has(["status": "uploaded", "size": 1])
            expectEqual(try await ben.get("uploads").list("uploads").count, 0)
        }
    }

    @Test func `repeating a cancellation doesn't delete the file`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let id = try await ben.create("ben/a")
            _ = try await Self.announce(Self.request(Self.pieces), ben)
            for seconds in [0, 1, 590] {
                try await ben.wait(.seconds(seconds))
                try await ben.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
            }
            try await ben.wait(.seconds(20))
            try await ben.expect(200, "DELETE /files/\(id)").has(["status": "deleted"])
            try await ben.expect(404, "DELETE /files/\(id)")
            try await ben.expect(404, "DELETE files/\(id)")
            try await ben.expect(200, "POST trash/\(id)/restore")
        }
    }

    @Test func `a body may repeat the ID of the URL, but not name another`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (id, other) = (try await ben.create("ben/a"), try await ben.create("ben/b", "b"))
            let hash = Array("x".utf8).sha256
            for (line, name) in [
                ("GET /files/metadata", id), ("GET /files/download", id),
                ("GET /files/download", hash), ("DELETE /files", id),
            ] {
                for (status, named) in [(400, other), (200, name)] {
                    let body: JSONValue = ["auth_token": .text(ben.token), "file_id": .text(named)]
                    try await ben.anonymous.expect(status, "\(line)/\(name)", body)
                }
            }
        }
    }

    @Test func `a reported ETag must be that of its part`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let begun = try await Self.announce(Self.request(Self.pieces), ben)
            let line = "PATCH /files/\(begun.string("file_id"))/chunks"
            for (index, piece) in Self.pieces.enumerated() {
                let url = begun.string("chunks.\(index).url")
                let etag = try await ben.anonymous.expect(200, "PUT \(url)", body: piece)
                    .requiredHeader("etag")
                let part: JSONValue = ["id": .text(piece.sha256), "status": "uploaded"]
                for name in ["etag", "ETag", "eTag"] {
                    for (status, value) in [(200, etag), (name == "eTag" ? 200 : 409, "\"0\"")] {
                        let report = part.with(.object([JSONValue.Member(name, .text(value))]))
                        try await ben.expect(status, line, ["chunks": [report]])
                    }
                }
            }
        }
    }

    @Test func `cleaning up after a multipart or a refused upload keeps the file`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let id = try await ben.create("ben/a")
            try await ben.expect(200, "POST /api/initiate-upload", ["fileName": "a"])
            try await ben.get("/files/\(id)").has(["status": "uploading"])
            try await ben.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
            let request = Self.request(Array(Self.pieces[..<2])).with(["size": 13_001])
            let begun = try await Self.announce(request, ben)
            for (index, status) in [200, 400].enumerated() {
                let url = begun.string("chunks.\(index).url")
                try await ben.anonymous.expect(status, "PUT \(url)", body: Self.pieces[index])
            }
            try await ben.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
        }
    }

    @Test func `a condition on a version fails if the file is missing, or is deleted meanwhile`()
        throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (line, request) = ("POST /files/presigned-url", Self.request([bytes(5)]))
            try await ben.expect(412, line, request, headers: ["If-Match": "*"])
            let id = try await ben.create("ben/a")
            let etag = try await ben.get("content/\(id)").requiredHeader("etag")
            let begun = try await ben.expect(201, line, request, headers: ["If-Match": etag])
            try await ben.request("DELETE files/\(id)")
            try await ben.anonymous.expect(412, "PUT \(begun.string("url"))", body: bytes(5))
        }
    }

    @Test func `a fingerprint shares the only such file in one's own drive`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let hash = Self.content.sha256
            let share: JSONValue = ["file_id": .text(hash), "users": ["ada"]]
            try await ben.expect(404, "POST /files/share", share)
            try await Self.upload(Self.pieces, as: "a", ben)
            let id = try await ben.expect(201, "POST /files/share", share).string("share_id")
            try await ada.accept(try await ben.id("ben/a"))
            try await ada.eventually {
                try await ada.request("GET /files/\(hash)").json["id"] != nil
            }
            try await ada.expect(409, "POST /files/share", share.with(["users": ["ben"]]))
                .has(["choices": [["id": .text(id)]]])
            try await ben.expect(201, "PUT content/ben/b", body: Self.content)
            let refusal = try await ben.expect(409, "POST files/\(hash)/links", [:])
            expectEqual(refusal.rows("choices", "path"), ["ben/b", "ben/a"])
        }
    }

    @Test func `a client's own compression is recorded, and belongs to the content`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let request = Self.request(Self.pieces).with(["compression": "zstd"])
            let begun = try await Self.announce(request, ben)
            try await Self.send(Self.pieces, to: begun, ben)
            let id = begun.string("file_id")
            try await ben.get("/files/metadata/\(id)").has(["metadata": ["compression": "zstd"]])
            expectTrue(try await ben.get("content/\(id)").body == Self.content)
            try await ben.expect(201, "POST files/\(id)/copy", ["path": "ben/b"])
                .has(["compression": "zstd"])
            let replaced = try await ben.expect(200, "PUT content/\(id)", body: bytes(1))
            expectEqual(replaced.json["compression"], nil)
            try await ben.expect(400, "POST /files?name=c&compression=a%20b", body: bytes(1))
        }
    }

    @Test(.ci) func `a file is found by its SHA-256, however it arrived`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let contents = (1...3).map { (mark: UInt8) in [UInt8].large(4_200_000) + [mark] }
            try await ben.expect(201, "PUT content/ben/streamed", body: contents[0])
            try await ben.expect(201, "POST /files?name=posted", body: contents[1])
            try await ben.get("/files/\(contents[0].sha256)").has(["name": "streamed"])
            try await ben.get("/files/\(contents[1].sha256)").has(["name": "posted"])
            let plan: JSONValue = ["metadata": ["name": "chunked", "size": 4_200_001]]
            let begun = try await ben.expect(201, "POST /files/upload", plan)
            try await Self.send(contents[2].parts(of: 4 << 20), to: begun, ben)
            try await ben.eventually {
                try await ben.request("GET /files/\(contents[2].sha256)").json["name"] == "chunked"
            }
        }
    }
}
