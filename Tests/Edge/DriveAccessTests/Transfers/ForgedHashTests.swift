import Catalog
import Cryptography
import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// The editor of one shared folder must not be able to give a file the hashes of other content.
///
/// Content is written as one character for each piece of 2 MiB, so a block has two. The owner's is
/// `ABC`, and `E` is the editor's. The digest of the block `AB` is stored with the chunk `B`, and
/// the editor moves that chunk behind an `E`.
@Suite(.ci) struct ForgedHashTests {
    /// A user who uploads into one folder of ada's drive.
    private struct Uploader {
        let user: APIClient
        let folder: String

        /// Announces a file that is named after its content, and sends the parts that are missing.
        /// Returns the file, or `nil` if the drive refuses it.
        ///
        /// - Parameter partLength: The number of pieces in a part.
        @discardableResult
        func upload(
            _ content: String, partLength: Int = 2, blocks: [String]? = nil,
            declaring declared: String? = nil, namesParts: Bool = false, base: JSONValue? = nil
        ) async throws -> JSONValue? {
            let parts = content.pieces.parts(of: partLength * String.pieceBytes)
            var plan: [JSONValue.Member] = [
                .init("parent_id", .text(self.folder)), .init("name", .text(content)),
                .init("size", .integer(content.count * String.pieceBytes)),
                .init("chunk_size", .integer(partLength * String.pieceBytes)),
            ]
            if let declared {
                plan.append(.init("content_hash", .text(declared.pieces.contentHash)))
            }
            if namesParts { plan.append(.init("chunks", .array(parts.map { .text($0.sha256) }))) }
            if let hashes = blocks?.flatMap({ SHA256.hash($0.pieces) }) {
                plan.append(.init("blocks", .text(Base64.encode(hashes))))
            }
            if let base {
                let version: JSONValue = [
                    "file_id": base.value("id"), "version_id": base.value("version_id"),
                ]
                plan.append(.init("base", version))
            }
            var response = try await self.user.request("POST uploads", .object(plan))
            let id = response.json["id"]?.text ?? ""
            let statuses: [String] = response.isSuccess ? response.rows("chunks", "status") : []
            for (index, status) in statuses.enumerated() where status != "uploaded" {
                response = try await self.user.request(
                    "PUT uploads/\(id)/chunks/\(index + 1)", body: parts[index])
            }
            guard response.isSuccess else {
                response.hasCode("content-mismatch")
                return nil
            }
            return response.value("file")
        }

        /// Tries to store `EBC` under the content hash of `ABC`. If that is refused, stores it
        /// under its own.
        func forge() async throws -> JSONValue {
            let first = try #require(try await self.upload("ABCEE", partLength: 1))
            // A short block in front shifts the others, so that the file has the blocks EA, BC, E.
            let shifted = try #require(
                try await self.upload(
                    "EABCE", partLength: 6, blocks: ["E", "AB", "CE"], declaring: "EABCE",
                    base: first))
            // The second shift puts B at the end of a block again, where its digest is looked for.
            for declared in ["ABC", "EBC"] {
                let file = try await self.upload(
                    "EBC", partLength: 4, blocks: ["E", "BC"], declaring: declared, base: shifted)
                if let file { return file }
            }
            throw Refused()
        }

        /// Returns a file's content, as the first byte of each piece.
        func read(_ file: JSONValue?) async throws -> String {
            let bytes = try await self.user.get("content/\(try #require(file).string("id"))").body
            let marks = stride(from: 0, to: bytes.count, by: String.pieceBytes).map { bytes[$0] }
            return String(repairing: marks)
        }
    }

    private struct Refused: Error {}

    private static func run(
        _ test: @escaping @Sendable (_ owner: Uploader, _ editor: Uploader) async throws -> Void
    ) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let (owner, editor) = try await Self.share(ada, with: ben)
            try await test(owner, editor)
        }
    }

    private static func share(_ ada: APIClient, with ben: APIClient) async throws -> (
        Uploader, Uploader
    ) {
        let shared = try await ada.expect(201, "POST folders", ["path": "ada/shared"])
        let hidden = try await ada.expect(201, "POST folders", ["path": "ada/private"])
        try await ada.grant("editor", on: shared.string("id"), to: "ben")
        return (
            Uploader(user: ada, folder: hidden.string("id")),
            Uploader(user: ben, folder: shared.string("id"))
        )
    }

    @Test func `an editor can't choose what the owner uploads by content hash`() throws {
        try Self.run { owner, editor in
            let forged = try await editor.forge()
            forged.has(["content_hash": .text("EBC".pieces.contentHash)])
            let file = try await owner.upload("ABC", declaring: "ABC")
            expectEqual(try await owner.read(file), "ABC")
        }
    }

    @Test func `an editor can't choose the blocks that the owner takes from a base`() throws {
        try Self.run { owner, editor in
            let forged = try await editor.forge()
            let hashes = ["EB", "C"].flatMap { SHA256.hash($0.pieces) }
            try await owner.user.get("files/\(forged.string("id"))/sums")
                .has(["blocks": .text(Base64.encode(hashes))])
            let file = try await owner.upload("ABD", blocks: ["AB", "D"], base: forged)
            expectEqual(try await owner.read(file), "ABD")
        }
    }

    @Test func `an editor can't choose what the owner uploads by part hashes`() throws {
        try Self.run { owner, editor in
            // A part that is one reused block gets that block's hash.
            let part = try await editor.upload("AB", blocks: ["AB"], base: editor.forge())
            // Here the part is unaligned, so the blocks are read, and the content hash is true.
            let decoy = try await editor.upload(
                "XYZAB", partLength: 3, namesParts: true, base: part)
            decoy?.has(["content_hash": .text(try await editor.read(decoy).pieces.contentHash)])
            let file = try await owner.upload("XYZAB", partLength: 3, namesParts: true)
            expectEqual(try await owner.read(file), "XYZAB")
        }
    }

    @Test func `an editor can't give a file in a ZIP archive a wrong CRC-32`() throws {
        try Self.run { _, editor in
            let file = try await editor.upload("AB", blocks: ["AB"], base: editor.forge())
            let content = try await editor.read(file).pieces
            let crc32 = withUnsafeBytes(of: CRC32.of(content).littleEndian) { Array($0) }
            let folder = try await editor.user.expect(
                201, "POST folders", ["parent_id": .text(editor.folder), "name": "zip"])
            try await editor.user.expect(
                201, "POST files/\(try #require(file).string("id"))/copy",
                ["parent_id": folder.value("id"), "name": "a"])
            let zip = try await editor.user.get("archive/\(folder.string("id"))?format=zip").body
            expectTrue(zip.prefix(200).firstRange(of: crc32) != nil)
        }
    }
}

extension String {
    fileprivate static let pieceBytes = 2 << 20

    /// The content that has a piece for each character, which is filled with it.
    fileprivate var pieces: [UInt8] {
        self.utf8.reduce(into: []) { content, mark in
            var piece = [mark]
            while piece.count < Self.pieceBytes { piece += piece }
            content += piece
        }
    }
}
