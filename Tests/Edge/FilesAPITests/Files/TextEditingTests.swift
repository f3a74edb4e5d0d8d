import Cryptography
import FileClient
import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct TextEditingTests {
    private static func base64(_ text: String) -> String { Base64.encode(Array(text.utf8)) }

    @Test(arguments: [1, 50_000])
    func `bytes and state are saved together, once, at any edge`(count: Int) throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt"))/text"
            let first = try await ben.get(url).string("etag")
            let (text, state) = (
                String(repeating: "é\r\n", count: count), String(repeating: "s", count: count)
            )
            let saved = try await ben.saveText(200, text, state, at: url + "?", over: first, id: 1)
            let again = try await ben.saveText(200, text, state, at: url + "?", over: first, id: 1)
            expectEqual(again.string("etag"), saved.string("etag"))
            try await ben.saveText(412, "other", at: url + "?", over: first, id: 2)
            for client in ben.atEveryEdge {
                let opened = try await client.get(url)
                expectEqual(opened.string("etag"), saved.string("etag"))
                expectEqual(opened.string("content"), Self.base64(text))
                expectEqual(opened.string("state"), Self.base64(state))
                opened.has(["save_ids": ["0000000000000001"]])
            }
            try await ben.get("files?path=ben/a.txt").has([
                "content_hash": .text(Array(text.utf8).contentHash)
            ])
        }
    }

    private static func corruptChunks(_ ben: APIClient) async throws {
        // The last copy may arrive after the response.
        try await ben.wait(.seconds(2))
        for machine in [ben.testbed[0]] + ben.testbed.others(than: ben.testbed[0]) {
            for path in machine.disk.filePaths where path.hasSuffix(".segment") {
                // This hits every piece of a large state, and misses the short text.
                var offset: UInt64 = 20_000
                while machine.disk.flipBits(0x10, in: path, at: offset) { offset += 6_000 }
            }
        }
    }

    @Test func `a locked file opens without its unreadable state`() throws {
        try APIClient.run { ada, ben in
            let file = try await ben.create("ben/a.txt")
            let url = "files/\(file)/text"
            let etag = try await ben.get(url).string("etag")
            let state = Base64.encode(bytes(200_000))
            try await ben.saveText(200, "new", state, at: url + "?", over: etag, id: 1)
            try await ben.grant("editor", on: file, to: "ada")
            try await ben.expect(200, "LOCK /dav/ben/a.txt", text: DAVClient.lockInfo)
            try await Self.corruptChunks(ben)
            let opened = try await ada.at(2).get(url)
            expectEqual(opened.string("content"), Self.base64("new"))
            expectNil(opened.json["state"]?.text)
        }
    }

    @Test(arguments: [false, true])
    func `an unreadable state is dropped for all editors`(isNodeDown: Bool) throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt"))/text"
            let etag = try await ben.get(url).string("etag")
            let state = Base64.encode(bytes(200_000))
            let saved = try await ben.saveText(200, "new", state, at: url + "?", over: etag, id: 1)
            try await Self.corruptChunks(ben)
            if isNodeDown {
                ben.testbed[1].crash()
                // The groups that it has led elect new leaders.
                try await ben.wait(.seconds(5))
            }
            let opened = try await ben.at(2).get(url)
            expectEqual(opened.string("content"), Self.base64("new"))
            expectNil(opened.json["state"]?.text)
            // An editor who still has the state must read the file again before saving.
            try await ben.saveText(412, "late", at: url + "?", over: saved.string("etag"), id: 2)
            let again = try await ben.at(0).get(url)
            expectEqual(again.string("etag"), opened.string("etag"))
            expectNil(again.json["state"]?.text)
        }
    }

    @Test func `only an edit link without a download limit opens and saves`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a.txt")
            let url = try await ben.link(file, ["role": "editor"]).string("url")
            let etag = try await ben.get("\(url)?text").string("etag")
            try await ben.saveText(200, "new", at: "\(url)?text&", over: etag, id: 1)
            try await ben.saveText(412, "late", at: "\(url)?text&", over: etag, id: 2)
            expectEqual(try await ben.get("\(url)?text").string("state"), Self.base64("state"))

            let viewing = try await ben.link(file).string("url")
            #expect(try await !ben.get("\(viewing)?text").text.contains(Self.base64("state")))
            try await ben.saveText(405, "no", at: "\(viewing)?text&", over: etag, id: 3)
            let limited = try await ben.link(file, ["role": "editor", "max_downloads": 1])
            try await ben.expect(403, "GET \(limited.string("url"))?text")
        }
    }

    @Test func `a visitor's calls follow the item, but never out of the link`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/docs/a.txt", "old")
            let link = try await ben.link(try await ben.id("ben/docs"), ["role": "editor"])
            let (root, visitor) = (link.string("path"), ben.anonymous)
            let item = try await visitor.get("\(root)/a.txt?text").string("item")
            expectEqual("ben:\(item)", file)
            try await ben.expect(200, "PATCH files/\(file)", ["name": "b.txt"])
            _ = try await ben.create("ben/docs/a.txt", "new")
            let url = "\(root)?text&item=\(item)"
            let etag = try await visitor.get(url).string("etag")
            try await visitor.saveText(200, "typed", at: url + "&", over: etag, id: 1)
            expectEqual(try await ben.get("content/ben/docs/b.txt").text, "typed")
            expectEqual(try await ben.get("content/ben/docs/a.txt").text, "new")

            try await ben.expect(200, "PATCH files/\(file)", ["path": "ben/private.txt"])
            try await visitor.saveText(404, "no", at: url + "&", over: etag, id: 2)
            for other in [item, "1", "zzz", "", "%2F"] {
                try await visitor.expect(404, "GET \(root)/a.txt?text&item=\(other)")
            }
        }
    }

    @Test func `a conflict copy is refused where a reader couldn't see its state`() throws {
        try APIClient.run { _, ben in
            var count = 0
            func copy(_ status: Int, of etag: String, to folder: String) async throws {
                count += 1
                let base = etag.filter { $0 != "\"" }
                try await ben.expect(
                    status, "PUT content/ben/\(folder)/\(count)?conflict_of=\(base)", text: "c")
            }
            /// Replaces a file's text, and returns the ETag from before.
            func replace(_ file: String) async throws -> String {
                count += 1
                let etag = try await ben.get("files/\(file)/text").string("etag")
                try await ben.expect(200, "PUT content/\(file)", text: "version \(count)")
                return etag
            }
            let file = try await ben.create("ben/docs/a.txt", "price")
            let folder = try await ben.id("ben/docs")
            let secret = try await replace(file)
            for etag in [secret, "unknown"] { try await copy(201, of: etag, to: "docs") }
            try await ben.grant("viewer", on: folder, to: "ada")
            for etag in [secret, "unknown"] { try await copy(409, of: etag, to: "docs") }
            let seen = try await replace(file)
            try await copy(201, of: seen, to: "docs")

            let moved = try await ben.create("ben/private/b.txt", "price")
            let hidden = try await replace(moved)
            try await copy(409, of: hidden, to: "docs")
            try await ben.expect(200, "PATCH files/\(moved)", ["parent_id": "\(folder)"])
            try await copy(409, of: hidden, to: "docs")
            try await copy(201, of: hidden, to: "private")

            // The next save replaces this one, so no version says when it ended.
            let url = "files/\(try await ben.create("ben/notes/c.txt"))/text"
            let opened = try await ben.get(url).string("etag")
            let saved = try await ben.saveText(200, "price", at: url + "?", over: opened, id: 1)
                .string("etag")
            try await ben.saveText(200, "clean", at: url + "?", over: saved, id: 2)
            try await ben.grant("viewer", on: try await ben.id("ben/notes"), to: "ada")
            try await ben.expect(200, "PUT content/ben/notes/c.txt", text: "outside")
            try await copy(409, of: saved, to: "notes")

            _ = try await ben.link(folder)
            try await copy(409, of: seen, to: "docs")
            let current = try await ben.get("files/\(file)/text").string("etag")
            try await copy(201, of: current, to: "docs")
        }
    }

    @Test func `a chosen encoding survives saves`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.expect(201, "PUT content/ben/a.txt?encoding=koi8-r", text: "a")
            let url = "files/\(file.string("id"))/text"
            let etag = try await ben.get(url).string("etag")
            try await ben.saveText(200, "é", at: url + "?", over: etag, id: 1)
            try await ben.get(url).value("encoding").has(["name": "koi8-r", "source": "chosen"])
        }
    }

    @Test func `sync recognizes replaced saves, in their order`() throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt", "0"))/text"
            var etag = try await ben.get(url).string("etag")
            for id in 1...3 as ClosedRange<UInt8> {
                etag = try await ben.saveText(200, "\(id)", at: url + "?", over: etag, id: id)
                    .string(
                        "etag")
            }
            let hashes = (0...4).compactMap { Hex.decode(Array("\($0)".utf8).contentHash) }
            try await ben.withFolder("ben") { root in
                var numbers: [UInt64] = []
                _ = try await root.items(below: root.number) { numbers += $0.map(\.number) }
                let file = try #require(numbers.min())
                let answers = try await root.has(hashes.map { (file: file, hash: $0) })
                expectEqual(answers, [true, true, true, true, false])
                let history = try await root.history(of: file, ours: hashes[2], base: hashes[1])
                expectEqual(history.map { $0.hash ?? [] }, Array(hashes[...3].reversed()))
                // The server has forgotten this base, so the local file may be an edit.
                let unordered = try await root.history(of: file, ours: hashes[1], base: hashes[4])
                expectEqual(unordered.map { $0.hash ?? [] }, [hashes[3], hashes[0]])
            }
        }
    }

    @Test func `search finds the last save once the typing has stopped`() throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt"))/text"
            var etag = try await ben.get(url).string("etag")
            for (id, word) in ["seal", "walrus"].enumerated() {
                etag = try await ben.saveText(200, word, at: url + "?", over: etag, id: UInt8(id))
                    .string("etag")
                try await ben.wait(.seconds(30))
            }
            try await ben.wait(.seconds(60))
            try await ben.eventually {
                try await ben.get("search?content=true&q=walrus").rows("files", "name") == ["a.txt"]
            }
        }
    }
}
