import Cryptography
import Delta
import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// Block hashes, and uploads that send only what has changed.
@Suite struct BlockTests {
    private static let block = [UInt8].blockBytes
    private static let content = [UInt8].large(2 * Self.block + 100_000)
    private static let patchType = ["Content-Type": "application/x-rdiff-delta"]

    private static func hashes(_ content: [UInt8]) -> JSONValue {
        .text(Base64.encode(content.parts().flatMap { SHA256.hash($0) }))
    }

    /// Returns the request to upload `content` as a new version of `file`, with that as its base.
    private static func plan(_ content: [UInt8], over file: JSONValue) -> JSONValue {
        [
            "file_id": file.value("id"), "size": .integer(content.count), "signed_urls": false,
            "if_version": file.value("version_id"), "blocks": Self.hashes(content),
            "base": ["file_id": file.value("id"), "version_id": file.value("version_id")],
        ]
    }

    @Test(.ci, arguments: [5 << 20, 8 << 20])
    func `a file from S3 has hashes, and its blocks can be kept`(partBytes: Int) throws {
        try APIClient.run { _, ben in
            let file = try await ben.putMultipart("ben/a", Self.content.parts(of: partBytes))
            file.has(["content_hash": .text(Self.content.contentHash)])
            try await ben.get("files/\(file.string("id"))/sums").has([
                "blocks": Self.hashes(Self.content), "next_offset": .null,
                "size": .integer(Self.content.count), "version_id": file.value("version_id"),
            ])
            let content = Self.content + [1]
            let upload = try await ben.expect(201, "POST uploads", Self.plan(content, over: file))
            upload.has(["missing": [[3, 3]], "file": .null])
            try await ben.expect(
                200, "PUT uploads/\(upload.string("id"))/chunks/3", body: content.parts()[2])
            expectTrue(try await ben.get("content/ben/a").body == content)
        }
    }

    @Test func `an edit sends one patch, keeps moved blocks, and is charged one block`() throws {
        try APIClient.run { _, ben in
            let old = Self.content.parts()
            let file = try await ben.expect(201, "PUT content/ben/a", body: Self.content).json
            let edited = [7] + old[0].dropLast()
            let content = old[1] + edited + old[2]
            let upload = try await ben.expect(201, "POST uploads", Self.plan(content, over: file))
            upload.has(["missing": [[2, 2]], "file": .null])
            expectTrue(upload.body.count < 500)
            let patch = Patch([.literal([7]), .copy(0..<UInt64(Self.block - 1))]).encoded
            // The second request stands for a retry after a lost response.
            for edge in [1, 2] {
                try await ben.at(edge).expect(
                    200, "PUT uploads/\(upload.string("id"))/chunks/2?sha256=\(edited.sha256)",
                    body: patch, headers: Self.patchType
                ).value("file").has([
                    "id": file.value("id"), "content_hash": .text(content.contentHash),
                ])
            }
            expectTrue(try await ben.get("content/ben/a").body == content)
            try await ben.get("me").value("drive").has(["version_bytes": .integer(Self.block)])
            // A ZIP archive takes the file's CRC-32 from those of its blocks.
            let crc32 = withUnsafeBytes(of: CRC32.of(content).littleEndian) { Array($0) }
            let zip = try await ben.get("archive/ben?format=zip").body
            expectTrue(zip.prefix(100).firstRange(of: crc32) != nil)

            let latest = try await ben.get("files?path=ben/a").json
            try await ben.expect(412, "POST uploads", Self.plan(old[1], over: file))
            try await ben.expect(201, "POST uploads", Self.plan(old[1], over: latest)).has([
                "missing": [], "status": "uploaded", "file": ["size": .integer(Self.block)],
            ])
        }
    }

    @Test func `content that the drive has isn't sent again`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large(1 << 20)
            try await ben.expect(200, "PUT /ben/a.txt", body: content)
            let plan: JSONValue = [
                "path": "ben/b", "size": .integer(content.count), "executable": true,
                "content_hash": .text(content.contentHash), "if_absent": true,
            ]
            try await ben.expect(201, "POST uploads", plan).has([
                "missing": [], "file": ["path": "ben/b", "executable": true],
            ])
            expectTrue(try await ben.get("content/ben/b").body == content)
            try await ben.expect(412, "POST uploads", plan)
        }
    }

    @Test func `piece sums cover the range, whatever the chunks are`() throws {
        try APIClient.run { _, ben in
            for content in [[], Array("inline".utf8), [UInt8].large(600_001)] {
                let id = try await ben.request("PUT content/ben/a", body: content).string("id")
                for size in [4_096, 1 << 19] {
                    let pieces = content.isEmpty ? [] : content.parts(of: size)
                    let sums = pieces.flatMap { piece -> [UInt8] in
                        withUnsafeBytes(of: CRC32C.of(piece).bigEndian) { Array($0) }
                            + SHA256.hash(piece).prefix(8)
                    }
                    expectTrue(
                        try await ben.get("files/\(id)/sums?piece_size=\(size)").body == sums)
                }
                try await ben.get("files/\(id)/sums").has([
                    "blocks": content.isEmpty ? "" : Self.hashes(content), "next_offset": .null,
                ])
                try await ben.get("files/\(id)/sums?offset=\(Self.block)").has(["blocks": ""])
                for query in ["piece_size=5000", "offset=1", "length=\(17 * Self.block)"] {
                    try await ben.expect(400, "GET files/\(id)/sums?\(query)")
                }
            }
        }
    }

    @Test func `an upload can announce the blocks of 256 GiB`() throws {
        try APIClient.run { _, ben in
            let count = 1 << 16
            let plan: JSONValue = [
                "path": "ben/a", "size": .integer(count * Self.block), "signed_urls": false,
                "blocks": .text(Base64.encode([UInt8](repeating: 0, count: 32 * count))),
            ]
            try await ben.expect(201, "POST uploads", plan)
        }
    }

    @Test func `a patch needs a session, a readable base and a valid format`() throws {
        try APIClient.run { ada, ben in
            let secret = Array("secret".utf8)
            let file = try await ada.expect(201, "PUT content/ada/a", body: secret).json
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/in"]).string("id")
            try await ada.grant("editor", on: folder, to: "ben")
            let plan: JSONValue = [
                "parent_id": "\(folder)", "name": "b", "size": 6, "blocks": Self.hashes(secret),
                "base": Self.plan(secret, over: file).value("base"),
            ]
            func put(_ patch: [UInt8], _ status: Int, by user: APIClient) async throws
                -> APIResponse
            {
                let id = try await user.expect(201, "POST uploads", plan).string("id")
                return try await user.expect(
                    status, "PUT uploads/\(id)/chunks/1", body: patch, headers: Self.patchType)
            }
            let copy = Patch([.copy(0..<6)]).encoded
            try await put(copy, 409, by: ben).hasCode("base-gone")
            let url = try await ada.expect(201, "POST uploads", plan).string("chunks.0.url")
            try await ada.anonymous.expect(401, "PUT \(url)", body: copy, headers: Self.patchType)
            let invalid = [
                [], copy + [0], Array(copy.dropLast()), Patch([.copy(1..<7)]).encoded,
                Patch([.copy(0..<5)]).encoded, Array(Patch([.literal(secret[...])]).encoded[..<8]),
            ]
            for patch in invalid { try await put(patch, 400, by: ada).hasCode("invalid-patch") }
            let other = Patch([.copy(3..<6), .literal([1]), .copy(0..<2)]).encoded
            try await put(other, 400, by: ada).hasCode("content-mismatch")
            try await put(copy, 200, by: ada).value("file").has(["name": "b"])
        }
    }
}
