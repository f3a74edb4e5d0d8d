import Formats
import IORuntime
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A resumable upload that the server has accepted, and its content.
struct Upload: Sendable {
    let user: APIClient
    let parts: [[UInt8]]
    let document: JSONValue

    var id: String { self.document.string("id") }

    /// Announces the content with the hashes of its parts.
    init(
        _ user: APIClient, _ content: [UInt8], _ destination: JSONValue,
        headers: [String: String] = [:]
    ) async throws {
        self.user = user
        self.parts = content.parts()
        let plan: JSONValue = [
            "size": .integer(content.count), "chunks": .array(self.parts.map { .text($0.sha256) }),
        ]
        self.document = try await user.expect(
            201, "POST uploads", plan.with(destination), headers: headers
        ).json
    }

    func url(_ index: Int) -> String { self.document.string("chunks.\(index).url") }

    /// Sends a part to its signed URL, without a session. The first part has the index 0.
    @discardableResult
    func put(
        _ index: Int, edge: Int = 1, _ status: Int = 200,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        try await self.user.anonymous.at(edge).expect(
            status, "PUT \(self.url(index))", body: self.parts[index],
            sourceLocation: sourceLocation)
    }
}

@Suite(.short) struct UploadTests {
    private static let small = Array("three".utf8)
    private static let twoParts = [UInt8].large([UInt8].blockBytes + 5)

    @Test func `parts arrive at any edge in any order, and the last one creates the file`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large(2 * [UInt8].blockBytes + 5)
            let upload = try await Upload(
                ben, content, ["path": "ben/films/a.mp4", "parents": true])
            upload.document.has([
                "chunk_count": 3, "received": 0, "chunk_size": 4_194_304,
                "chunks": [["size": 4_194_304], ["size": 4_194_304], ["size": 5]],
            ])
            try await withThrowingTaskGroup(of: Void.self) { group in
                for index in [2, 1] {
                    group.addTask { try await upload.put(index, edge: index).has(["file": .null]) }
                }
                try await group.waitForAll()
            }
            try await ben.expect(404, "GET content/ben/films/a.mp4")
            try await upload.put(0, edge: 2).value("file").has([
                "id": upload.document.value("file_id"), "path": "ben/films/a.mp4",
                "size": .integer(content.count), "mime_type": "video/mp4",
                "content_hash": .text(content.contentHash),
            ])
            expectTrue(try await ben.get("content/ben/films/a.mp4").body == content)
            try await ben.get("uploads").has(["uploads": []])
        }
    }

    @Test func `a retry of the last part succeeds while the first attempt completes`() throws {
        try APIClient.run { _, ben in
            let upload = try await Upload(ben, Self.small, ["path": "ben/a"])
            let loop = ben.testbed.cluster.clientMachine.environment.loops[0]
            let file: JSONValue = ["id": upload.document.value("file_id")]
            // Some of these start before the upload is completed, and commit after it.
            try await withThrowingTaskGroup(of: Void.self) { group in
                for step in 0..<7 {
                    group.addTask {
                        try await upload.put(0, edge: 1 + step % 2).has(["file": file])
                    }
                    try await loop.sleep(for: .milliseconds(1 << step))
                }
                try await group.waitForAll()
            }
            expectEqual(try await ben.content("ben/a"), "three")
        }
    }

    @Test func `a part must match its hash, and can be repeated but not replaced`() throws {
        try APIClient.run { _, ben in
            let upload = try await Upload(ben, Self.small, ["path": "ben/a"])
            let line = "PUT \(upload.url(0))"
            let refused = try await ben.anonymous.expect(400, line, text: "other")
            refused.hasCode("wrong-digest")
            expectEqual(refused.string("detail"), "The body doesn't have the declared SHA-256")
            // Neither a session nor a parameter lifts the URL's restriction.
            let other = Array("other".utf8)
            try await ben.expect(400, "\(line)&sha256=\(other.sha256)", body: other)
            try await ben.get("uploads/\(upload.id)").has(["received": 0])
            for edge in [1, 2] {
                try await upload.put(0, edge: edge).has([
                    "file": ["id": upload.document.value("file_id")]
                ])
            }
            try await ben.anonymous.expect(409, line, text: "other").hasCode("upload-completed")
            expectEqual(try await ben.content("ben/a"), "three")
        }
    }

    @Test func `a signed URL is valid for one part, and other users can't see the upload`() throws {
        try APIClient.run { ada, ben in
            let upload = try await Upload(ben, Self.twoParts, ["path": "ben/a"])
            let url = upload.url(0)
            for forged in [url.replacing("/chunks/1", with: "/chunks/2"), "\(url.dropLast(4))AAAA"]
            {
                try await ben.anonymous.expect(403, "PUT \(forged)", body: upload.parts[1])
            }
            try await ben.anonymous.expect(401, "GET uploads/\(upload.id)")
            try await ada.expect(404, "GET uploads/\(upload.id)")
        }
    }

    @Test func `an upload with more parts than one signing call gets a URL for each`() throws {
        try APIClient.run { _, ben in
            let plan: JSONValue = ["path": "ben/a", "size": .integer(600 * [UInt8].blockBytes)]
            let upload = try await ben.expect(
                201, "POST uploads", plan.with(["chunk_size": 4_194_304]))
            expectEqual(Set(upload.rows("chunks", "url")).count, 600)
            try await ben.anonymous.expect(
                200, "PUT \(upload.string("chunks.599.url"))", body: .large([UInt8].blockBytes))
        }
    }

    @Test func `impossible sizes and media types are rejected`() throws {
        try APIClient.run { _, ben in
            let plan: JSONValue = ["path": "ben/a", "size": 5]
            let mistakes: [JSONValue] = [
                ["size": .integer(UInt64.max)], ["size": 1_000_000_000_000_000_000],
                ["chunk_size": .integer(1 << 62)], ["chunk_size": .integer(UInt64.max - 4_194_303)],
                ["chunk_size": 0], ["mime_type": "text/plain\r\nX-Evil: yes"],
            ]
            for mistake in mistakes {
                try await ben.expect(400, "POST uploads", plan.with(mistake))
            }
        }
    }

    @Test func `a precondition is checked at completion, and another path resolves it`() throws {
        try APIClient.run { _, ben in
            let upload = try await Upload(
                ben, Self.small, ["path": "ben/a"], headers: ["If-None-Match": "*"])
            try await ben.create("ben/a", "sooner")
            try await upload.put(0, 412)
            try await ben.expect(200, "POST uploads/\(upload.id)/complete", ["path": "ben/b"])
                .has(["path": "ben/b"])
            expectEqual(try await ben.content("ben/a"), "sooner")
            expectEqual(try await ben.content("ben/b"), "three")
        }
    }

    @Test func `keep_both gives a conflicting upload another name`() throws {
        try APIClient.run { _, ben in
            let upload = try await Upload(
                ben, Self.small, ["path": "ben/a.txt", "keep_both": true],
                headers: ["If-None-Match": "*"])
            try await ben.create("ben/a.txt", "sooner")
            let name = try await upload.put(0).string("file.name")
            expectTrue(name != "a.txt" && name.hasSuffix(".txt"), name)
            expectEqual(try await ben.content("ben/\(name)"), "three")
            expectEqual(try await ben.content("ben/a.txt"), "sooner")
        }
    }

    @Test func `an upload can replace a file by its ID, and can be empty`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a")
            try await Upload(ben, Self.small, ["file_id": "\(id)"]).put(0).has([
                "file": ["id": "\(id)"]
            ])
            expectEqual(try await ben.content("ben/a"), "three")
            try await Upload(ben, [], ["path": "ben/empty"]).put(0).has(["file": ["size": 0]])
        }
    }

    @Test func `an upload whose folder was deleted can be completed elsewhere`() throws {
        try APIClient.run { _, ben in
            let upload = try await Upload(ben, Self.small, ["path": "ben/gone/a", "parents": true])
            try await ben.expect(200, "DELETE files/\(upload.document.string("parent_id"))")
            try await upload.put(0, 409).hasCode("folder-gone")
            let complete = "POST uploads/\(upload.id)/complete"
            try await ben.expect(409, complete).hasCode("folder-gone")
            try await ben.get("uploads/\(upload.id)").has(["received": 1])
            try await ben.expect(200, complete, ["path": "ben/found"]).has(["path": "ben/found"])
            expectEqual(try await ben.at(2).content("ben/found"), "three")
        }
    }

    @Test func `an incomplete upload can't be completed, and a cancelled one is gone`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let upload = try await Upload(ben, Self.twoParts, ["path": "crew/a"])
            try await upload.put(1)
            try await ben.get("uploads").has(["uploads": [["id": "\(upload.id)"]]])
            try await ben.expect(409, "POST uploads/\(upload.id)/complete").hasCode("incomplete")
            try await ben.at(1).expect(204, "DELETE uploads/\(upload.id)")
            try await ben.expect(404, "GET uploads/\(upload.id)")
            try await upload.put(1, edge: 2, 404).hasCode("no-such-upload")
            try await ben.get("uploads").has(["uploads": []])
        }
    }

    @Test func `revoking a grant stops the uploads of that user only`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/common"]).string(
                "id")
            var uploads: [Upload] = []
            for user in [ben, try await ada.addUser("cleo")] {
                try await ada.grant("editor", on: folder, to: user.name)
                try await user.accept(folder)
                let upload = try await Upload(
                    user, Self.twoParts, ["parent_id": "\(folder)", "name": "by \(user.name)"])
                try await upload.put(0)
                uploads.append(upload)
            }
            try await ben.eventually {
                try await ben.get("uploads").rows("uploads", "id") == [uploads[0].id]
            }
            try await ada.expect(204, "DELETE files/\(folder)/grants/ben")
            try await ben.get("uploads").has(["uploads": []])
            try await ada.waitForRevocation()
            for edge in ben.atEveryEdge {
                try await uploads[0].put(1, edge: edge.edge, 404)
                try await edge.expect(404, "GET uploads/\(uploads[0].id)")
            }
            try await uploads[1].put(1).has(["file": ["name": "by cleo"]])
            expectTrue(try await ada.get("content/\(folder)/by cleo").body == Self.twoParts)
        }
    }

    @Test func `an upload resumes after a crash, a new sign-in and a rename of its folder`() throws
    {
        try APIClient.run(nodeCount: 5) { _, ben in
            let content = [UInt8].large(2 * [UInt8].blockBytes + 1)
            let upload = try await Upload(
                ben.at(4), content, ["path": "ben/trip/a", "parents": true])
            try await upload.put(1, edge: 4)
            ben.testbed[4].crash()

            let session = try await ben.at(1).signIn()
            let folder = upload.document.string("parent_id")
            try await session.expect(200, "PATCH files/\(folder)", ["name": "journey"])
            let again = try await Upload(session, content, ["parent_id": "\(folder)", "name": "a"])
            again.document.has(["id": "\(upload.id)", "received": 1])
            expectEqual(
                again.document.rows("chunks", "status"),
                ["not-uploaded", "uploaded", "not-uploaded"])
            try await session.get("uploads").has(["uploads": [["id": "\(upload.id)"]]])
            try await upload.put(2, edge: 2)
            try await again.put(0, edge: 3).value("file")
                .has(["path": "ben/journey/a", "id": upload.document.value("file_id")])
            expectTrue(try await session.get("content/ben/journey/a").body == content)
        }
    }
}
