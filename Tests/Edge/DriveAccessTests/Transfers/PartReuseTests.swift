import Catalog
import Formats
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Uploads that declare their parts' hashes send only what the drive lacks.
@Suite struct PartReuseTests {
    enum API: CaseIterable, Sendable { case uploads, presigned }

    /// An announced upload to ben's drive.
    private struct Announcement {
        let user: APIClient
        let path: String
        let parts: [[UInt8]]
        let response: APIResponse

        init(_ parts: [[UInt8]], _ name: String, by user: APIClient, _ api: API = .uploads)
            async throws
        {
            self.user = user
            self.path = "ben/\(name)"
            self.parts = parts
            let size: Int = parts.reduce(0) { $0 + $1.count }
            switch api {
            case .uploads:
                let hashes: [JSONValue] = parts.map { .text($0.sha256) }
                let plan: JSONValue = [
                    "path": .text("ben/\(name)"), "size": .integer(size), "chunks": .array(hashes),
                    "chunk_size": .integer(parts[0].count),
                ]
                self.response = try await user.expect(201, "POST uploads", plan)
            case .presigned:
                let list: [JSONValue] = parts.map {
                    ["id": .text($0.sha256), "size": .integer($0.count)]
                }
                let plan: JSONValue = [
                    "name": .text(name), "size": .integer(size), "chunks": .array(list),
                ]
                self.response = try await user.expect(201, "POST /files/presigned-url", plan)
            }
        }

        var missing: [Int] {
            let statuses = self.response.rows("chunks", "status")
            return statuses.indices.filter { statuses[$0] != "uploaded" }
        }

        func send(_ indices: [Int]) async throws {
            for index in indices {
                let url = self.response.string("chunks.\(index).url")
                try await self.user.anonymous.expect(200, "PUT \(url)", body: self.parts[index])
            }
        }

        /// Sends the parts that must be the missing ones, and checks the file.
        func finish(sending indices: [Int]) async throws {
            expectEqual(self.missing, indices)
            try await self.send(self.missing)
            let content: [UInt8] = self.parts.reduce([], +)
            expectTrue(try await self.user.get("content/\(self.path)").body == content)
            try await self.user.get("files/\(self.response.string("file_id"))")
                .has(["content_hash": .text(content.contentHash)])
        }
    }

    /// Returns parts that are equal if their marks are.
    private static func parts(_ marks: UInt8..., of size: Int = 256 << 10) -> [[UInt8]] {
        let filler = [UInt8].large(size - 1)
        return marks.map { filler + [$0] }
    }

    private static func edit(partsOf size: Int, _ api: API) throws {
        try APIClient.run { _, ben in
            let first = Self.parts(1, 2, 3, of: size)
            try await Announcement(first, "a", by: ben, api).finish(sending: [0, 1, 2])
            try await Announcement(first, "b", by: ben, api).finish(sending: [])
            // The block with the changed byte ends in a kept chunk, whose digest must not be kept.
            let changed = Self.parts(1, 4, 3, of: size)
            try await Announcement(changed, "b", by: ben, api).finish(sending: [1])
            try await Announcement(changed, "c", by: ben, api).finish(sending: [])
            try await Announcement(changed + [bytes(1)], "b", by: ben, api).finish(sending: [3])
            let reordered = Self.parts(3, 3, 1, of: size)
            try await Announcement(reordered, "b", by: ben, api).finish(sending: [])
        }
    }

    @Test(arguments: API.allCases)
    func `a copy, an edit and an append send only new parts`(api: API) throws {
        try Self.edit(partsOf: 256 << 10, api)
    }

    @Test(.long, arguments: [4 << 20, 5_000_000, 10_000_000])
    func `parts of a block or more are reused too`(size: Int) throws {
        try Self.edit(partsOf: size, .presigned)
    }

    @Test(arguments: API.allCases)
    func `an upload continues under other names, and the first keeps its parts`(api: API) throws {
        try APIClient.run { _, ben in
            let parts = Self.parts(1, 2, 3)
            let first = try await Announcement(parts, "a", by: ben, api)
            try await first.send([0, 2, 2])
            let second = try await Announcement(parts, "b", by: ben, api)
            expectEqual(second.missing, [1])
            let id = second.response.string(api == .uploads ? "id" : "upload_id")
            try await ben.expect(204, "DELETE uploads/\(id)")
            try await Announcement(Self.parts(1, 2, 4), "c", by: ben, api).finish(sending: [1, 2])
            // The missing part has just arrived for another file.
            try await Announcement(parts, "a", by: ben, api).finish(sending: [])
        }
    }

    @Test func `resuming never keeps a part with another hash than the declared one`() throws {
        try APIClient.run { _, ben in
            let parts = Self.parts(1, 2)
            let id = try await Announcement(parts, "a", by: ben).response.string("id")
            try await ben.expect(200, "PUT uploads/\(id)/chunks/1", body: parts[1])
            try await Announcement(parts, "a", by: ben).finish(sending: [0, 1])
        }
    }

    @Test func `nothing is taken from files or uploads that the caller can't read`() throws {
        try APIClient.run { ada, ben in
            let (stored, begun) = (Self.parts(1, 2), Self.parts(3, 4))
            try await Announcement(stored, "a", by: ben).finish(sending: [0, 1])
            try await Announcement(begun, "b", by: ben).send([0])
            let note = try await ben.create("ben/in/note")
            let folder = try await ben.get("files/\(note)").string("parent_id")
            try await ben.grant("editor", on: folder, to: "ada")
            let confined = try await ben.signIn(["scope": ["folder": "\(folder)"]])
            let camera = try await ben.signIn(["scope": ["role": "uploader"]])
            for (index, user) in [ada, confined, camera, ben].enumerated() {
                for (parts, known) in [(stored, 2), (begun, 1)] {
                    let hashes: [JSONValue] = parts.map { .text($0.sha256) }
                    let plan: JSONValue = [
                        "parent_id": .text(folder), "name": .text("\(index)-\(known)"),
                        "size": 524_288, "chunk_size": 262_144, "chunks": .array(hashes),
                    ]
                    let received: Int = index == 3 ? known : 0
                    try await user.expect(201, "POST uploads", plan)
                        .has(["received": .integer(received)])
                }
            }
        }
    }

    @Test func `a fingerprint alone reuses only a verified file that the caller can read`() throws {
        try APIClient.run { ada, ben in
            let parts = Self.parts(1, 2)
            let content: [UInt8] = parts[0] + parts[1]
            let note = try await ben.create("ben/in/note")
            let folder = try await ben.get("files/\(note)").string("parent_id")
            try await ben.grant("editor", on: folder, to: "ada")
            let file: JSONValue = [
                "size": 524_288, "chunk_size": 262_144, "fingerprint": .text(content.sha256),
            ]
            let first = file.with(["path": "ben/a"])
            let stale = try await ben.expect(201, "POST uploads", first).string("id")
            try await ben.expect(200, "PUT uploads/\(stale)/chunks/1", body: parts[1])
            let id = try await ben.expect(201, "POST uploads", first).has(["received": 0])
                .string("id")
            for (number, part) in zip(1..., parts) {
                try await ben.expect(200, "PUT uploads/\(id)/chunks/\(number)", body: part)
            }
            expectTrue(try await ben.get("content/\(content.sha256)").body == content)

            let copy = file.with(["parent_id": .text(folder), "name": "b"])
            try await ada.expect(201, "POST uploads", copy).has(["received": 0])
            let other = JSONValue.text(bytes(1).sha256)
            let contradictions: [JSONValue] = [["size": 524_287], ["chunks": [other, other]]]
            for members in contradictions {
                try await ben.expect(201, "POST uploads", copy.with(members)).has(["received": 0])
            }
            try await ben.expect(201, "POST uploads", copy)
                .has(["received": 2, "file": ["fingerprint_status": "verified"]])
            expectTrue(try await ben.get("content/ben/in/b").body == content)
        }
    }

    @Test func `an upload that an identical file finishes keeps its fingerprint`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let parts = Self.parts(1)
            let hash = JSONValue.text(parts[0].sha256)
            let plan: JSONValue = ["path": "ben/a", "size": 262_144, "chunks": [hash]]
            try await ben.expect(201, "POST uploads", plan.with(["fingerprint": hash]))
            try await Announcement(parts, "b", by: ben).finish(sending: [0])
            try await ben.expect(201, "POST uploads", plan).has(["file": ["fingerprint": hash]])
        }
    }

    @Test func `a file can have 10,000 parts of any size`() throws {
        try APIClient.run { _, ben in
            let plan: JSONValue = [
                "path": "ben/a", "size": 50_000_000_000, "chunk_size": 5_000_000,
                "signed_urls": false,
            ]
            try await ben.expect(201, "POST uploads", plan).has(["chunk_count": 10_000])
            try await ben.expect(400, "POST uploads", plan.with(["size": 50_000_000_001]))
            try await ben.expect(
                400, "POST uploads", plan.with(["content_hash": .text(bytes(1).sha256)]))
        }
    }
}
