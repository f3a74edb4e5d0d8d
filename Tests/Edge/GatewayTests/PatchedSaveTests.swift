import Delta
import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// An editor's saves that send only what has changed.
@Suite struct PatchedSaveTests {
    /// A save that inserts a word into a text, and into its state, which is the same.
    private struct Edit {
        let text: String
        let patch: [UInt8]

        init(of old: String, at offset: Int = 1) {
            let (bytes, word) = (Array(old.utf8), Array("word".utf8))
            let (size, place) = (UInt64(bytes.count), UInt64(offset))
            self.text = String(decoding: bytes[..<offset] + word + bytes[offset...], as: UTF8.self)
            self.patch =
                Patch([
                    .copy(0..<place), .literal(word[...]), .copy(place..<size + place),
                    .literal(word[...]), .copy(size + place..<2 * size),
                ]).encoded
        }

        var query: String {
            let (size, hash) = (self.text.utf8.count, Array((self.text + self.text).utf8).sha256)
            return "text_size=\(size)&state_size=\(size)&sha256=\(hash)"
        }

        @discardableResult
        func send(
            _ status: Int, query: String? = nil, to url: String, over etag: String, id: Int,
            by user: APIClient
        ) async throws -> APIResponse {
            try await user.expect(
                status, "PUT \(url)\(query ?? self.query)&save_id=000000000000000\(id)",
                body: self.patch, headers: ["If-Match": etag, "Content-Type": Patch.mediaType])
        }
    }

    /// Creates a file whose text is also its state. Saves go to `url`, or a visitor's to `link`.
    private static func start(_ text: String, _ ben: APIClient) async throws
        -> (file: String, url: String, link: String, etag: String)
    {
        let file = try await ben.create("ben/a.txt")
        let url = "files/\(file)/text?"
        let link = try await ben.link(file, ["role": "editor"]).string("path")
        let first = try await ben.get("files/\(file)").requiredHeader("etag")
        let saved = try await ben.saveText(200, text, text, at: url, over: first, id: 1)
        return (file, url, "\(link)?text&", saved.string("etag"))
    }

    private static func expect(_ text: String, in file: String, _ ben: APIClient) async throws {
        let (opened, bytes) = (try await ben.get("files/\(file)/text"), Array(text.utf8))
        let expected = Base64.encode(bytes)
        expectTrue(opened.string("content") == expected && opened.string("state") == expected)
        try await ben.get("files/\(file)").has(["content_hash": .text(bytes.contentHash)])
    }

    @Test func `a word in a long text sends some bytes, and stores one piece`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            func counts() async throws -> (sent: Int, stored: Int) {
                try await ben.wait(.seconds(1))
                return (
                    try ben.metricSum("holdfast_edge_received_bytes_total"),
                    try ben.metricSum("holdfast_store_stored_bytes_total")
                )
            }
            let old = "\u{feff}é\r\n" + Base64.encode(bytes(300_000))
            let (file, url, _, etag) = try await Self.start(old, ben)
            let (edit, before) = (Edit(of: old, at: 210_000), try await counts())
            try await edit.send(200, to: url, over: etag, id: 2, by: ben)
            let after = try await counts()
            expectTrue((1..<100).contains(after.sent - before.sent), "\(before), \(after)")
            expectTrue(after.stored - before.stored < before.stored / 15, "\(before), \(after)")
            try await Self.expect(edit.text, in: file, ben)
        }
    }

    @Test(arguments: [false, true])
    func `a repeated patch gets its receipt, and an outdated one is refused`(isVisitor: Bool) throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (file, own, link, first) = try await Self.start("old", ben)
            let (url, user) = isVisitor ? (link, ben.anonymous) : (own, ben)
            let edit = Edit(of: "old")
            let next = Edit(of: edit.text)
            let etag = try await edit.send(200, to: url, over: first, id: 2, by: user)
                .string("etag")
            try await next.send(200, to: url, over: etag, id: 3, by: user)
            let again = try await edit.send(200, to: url, over: first, id: 2, by: user)
            expectEqual(again.string("etag"), etag)
            try await edit.send(412, to: url, over: first, id: 4, by: user)
            try await Self.expect(next.text, in: file, ben)
        }
    }

    @Test func `a patch that doesn't build what it declares changes nothing`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (file, url, _, etag) = try await Self.start("old", ben)
            for other in ["odd", "older", "ol"] {
                try await Edit(of: other).send(400, to: url, over: etag, id: 2, by: ben)
                    .hasCode("invalid-patch")
            }
            let edit = Edit(of: "old")
            let hash = "sha256=\(Array("x".utf8).sha256)"
            for (status, query) in [
                (400, "text_size=7&state_size=7"), (400, edit.query + "&size=7"),
                (400, "text_size=-1&state_size=15&\(hash)"),
                (413, "text_size=\(Int.max)&state_size=\(Int.max)&\(hash)"),
            ] {
                try await edit.send(status, query: query, to: url, over: etag, id: 2, by: ben)
            }
            // Without its media type, a patch must not become the text.
            try await ben.saveText(400, "new", at: "\(url)\(edit.query)&", over: etag, id: 2)
            try await Self.expect("old", in: file, ben)
        }
    }

    @Test func `a patch can't build on a text that is withheld for its scan`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            _ = try await SimulatedClamd(in: ben.testbed)
            try await ben.create("ben/probe.txt")
            try await ben.eventually {
                try await ben.get("files?path=ben/probe.txt").json["scan"]?["verdict"] == "clean"
            }
            let (file, url, link, first) = try await Self.start("old", ben)
            let etag = try await ben.saveText(200, "HANG", "HANG", at: link, over: first, id: 2)
                .string("etag")
            try await ben.expect(403, "GET files/\(file)/text")
            try await Edit(of: "HANG").send(409, to: url, over: etag, id: 3, by: ben)
                .hasCode("base-gone")
            try await ben.saveText(200, "whole", at: url, over: etag, id: 3)
        }
    }

    @Test func `a damaged base refuses a patch, but not the whole save`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let old = Base64.encode(bytes(60_000))
            let (file, url, _, etag) = try await Self.start(old, ben)
            try await ben.wait(.seconds(2))
            let disk = ben.testbed[0].disk
            for path in disk.filePaths where path.hasSuffix(".segment") {
                var offset: UInt64 = 20_000
                while disk.flipBits(0x10, in: path, at: offset) { offset += 5_000 }
            }
            let edit = Edit(of: old)
            try await edit.send(409, to: url, over: etag, id: 2, by: ben).hasCode("base-gone")
            try await ben.saveText(200, edit.text, edit.text, at: url, over: etag, id: 2)
            try await Self.expect(edit.text, in: file, ben)
        }
    }
}
