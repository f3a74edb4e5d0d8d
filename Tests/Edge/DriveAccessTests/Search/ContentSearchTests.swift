import Catalog
import EdgeNode
import Formats
import HTTPTransport
import IORuntime
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

extension APIClient {
    /// Waits until the user's files are indexed, and returns the names of a search's results.
    fileprivate func hits(_ query: String) async throws -> [String] {
        let target = "search?content=true&q=\(query)"
        try await self.eventually {
            let content = try await self.get(target).value("content")
            return content["searched"] == true && content["unindexed"] == 0
        }
        return try await self.pages(target).flatMap { $0.rows("files", "name") }
    }
}

@Suite struct ContentSearchTests {
    @Test func `words and phrases are found after names, with snippets`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/invoice.txt")
            try await ben.create("ben/a.txt", "Two <Invoices> are due")
            try await ben.create("ben/b.txt", "user1 will invoice two")
            expectEqual(try await ben.hits("invoice&limit=1"), ["invoice.txt", "b.txt", "a.txt"])
            expectEqual(try await ben.hits("%22two%20invoices%22&limit=1"), ["a.txt"])
            expectEqual(try await ben.hits("will%20user1"), ["b.txt"])
            let page = try await ben.get("search?content=true&q=invoice").has(["total": 1])
            page.value("files.2.snippet").has([
                ["text": "Two <", "match": false], ["text": "Invoices", "match": true],
                ["text": "> are due", "match": false],
            ])
            try await ben.get("search?q=due").has(["files": []])
        }
    }

    @Test func `beginnings and forms of words are found`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create("ben/a.txt", "Die Rechnungsnummer und das Buch")
            try await ben.create("ben/b.txt", "Les chevaux sont dans la cour")
            expectEqual(try await ben.hits("Rechnung%20B%C3%BCcher"), ["a.txt"])
            expectEqual(try await ben.hits("cheval"), ["b.txt"])
            expectEqual(try await ben.hits("%22Rechnung%22"), [])
        }
    }

    @Test func `copies, restored versions and files that became text are found`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a.txt", "walrus")
            let other = try await ben.create("ben/c.bin", "a walrus")
            let version = try await ben.get("files/\(file)").string("version_id")
            try await ben.expect(201, "POST files/\(file)/copy", ["path": "ben/b.txt"])
            try await ben.put(file, "seal")
            expectEqual(try await ben.hits("walrus"), ["b.txt"])
            try await ben.expect(200, "POST files/\(file)/versions/\(version)/restore")
            try await ben.expect(200, "PATCH files/\(other)", ["name": "c.txt"])
            expectEqual(try await ben.hits("walrus").sorted(), ["a.txt", "b.txt", "c.txt"])
        }
    }

    @Test(arguments: [
        ("a.xlsx", Array("PK\u{3}\u{4}".utf8)), ("a.rtf", Array("{\\rtf".utf8)),
        ("a.doc", [0xd0, 0xcf, 0x11, 0xe0]),
    ])
    func `a document that was saved under a temporary name is found`(name: String, start: [UInt8])
        throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            ben.testbed[0].durations.isolated = .milliseconds(1)
            let body = start + Array("\0\0 walrus".utf8)
            let file = try await ben.send("PUT", "/v1/content/ben/4F2A1000", body: body).string(
                "id")
            expectEqual(try await ben.hits("seal"), [])
            try await ben.expect(200, "PATCH files/\(file)", ["name": .text(name)])
            expectEqual(try await ben.hits("walrus"), [name])
        }
    }

    @Test func `a mail in base64 is found and shown as text, also through a link`() throws {
        try ShareLinkFixture.run { ben, _, visitor, _ in
            let body = Base64.encode(Array("<p>Two <b>wal</b>ruses &amp; a seal</p>".utf8))
            let head = "Content-Type: text/html\nContent-Transfer-Encoding: base64"
            let id = try await ben.create("ben/a.eml", "\(head)\n\n\(body)")
            expectEqual(try await ben.hits("walruses"), ["a.eml"])
            try await ben.get("search?content=true&q=walruses").value("files.0.snippet").has([
                ["text": "Two ", "match": false], ["text": "walruses", "match": true],
                ["text": " & a seal", "match": false],
            ])
            let page = try await ben.get("files/\(id)/pages/text")
            expectEqual(page.text, "Two walruses & a seal\n")
            expectEqual(page.requiredHeader("content-type"), "text/plain; charset=utf-8")
            let query = "?thumbnail&page=text"
            let open = try await ben.link(id, [:]).string("url")
            expectEqual(try await visitor.expect(200, "GET \(open)\(query)").text, page.text)
            let limited = try await ben.link(id, ["max_downloads": 1]).string("url")
            try await visitor.expect(404, "GET \(limited)\(query)")
            let other = try await ben.create("ben/a.txt", "words")
            try await ben.expect(404, "GET files/\(other)/pages/text")
        }
    }

    @Test func `a corrected encoding is indexed, and lasts until the file is converted`() throws {
        try APIClient.run { _, ben in
            // "мир" in KOI8-R, which is too short for a guess, and "НЙТ" in Windows-1251.
            let (body, target): ([UInt8], String) = ([0xcd, 0xc9, 0xd2], "/v1/content/ben/a.txt")
            let (right, wrong) = ("%D0%BC%D0%B8%D1%80", "%D0%9D%D0%99%D0%A2")
            let file = try await ben.send("PUT", target + "?encoding=cp1251", body: body)
                .string("id")
            expectEqual(try await ben.hits(wrong), ["a.txt"])
            let change: JSONValue = [
                "action": "set-attributes", "id": .text(file), "encoding": "koi8-r",
            ]
            try await ben.expect(200, "POST batch", ["changes": [change]])
            try await ben.eventually { try await ben.hits(right) == ["a.txt"] }
            expectEqual(try await ben.hits(wrong), [])

            _ = try await ben.send("PUT", target, body: body + [0x21])
            try await ben.get("files/\(file)/encoding").has(["name": "koi8-r", "source": "chosen"])
            expectEqual(try await ben.hits(right), ["a.txt"])
            try await ben.put(file, "мир")
            try await ben.get("files/\(file)/encoding").has(["name": "utf-8", "source": "guessed"])
            try await ben.expect(400, "GET files/\(file)/encoding?encoding=ebcdic")

            let page = Array("<html><meta charset=cp1251><p>".utf8) + body
            let other = try await ben.send("PUT", "/v1/content/ben/b.html", body: page).string("id")
            expectEqual(try await ben.hits(wrong), ["b.html"])
            try await ben.expect(201, "POST files/\(other)/copy", ["path": "ben/c.html"])
            let second: JSONValue = [
                "action": "set-attributes", "id": .text(other), "encoding": "koi8-r",
            ]
            try await ben.expect(200, "POST batch", ["changes": [second]])
            try await ben.eventually {
                try await ben.hits(right).sorted().starts(with: ["a.txt", "b.html"])
            }
            // The copy still reads as it declares.
            expectTrue(try await ben.hits(wrong).contains("c.html"))
        }
    }

    @Test func `choosing an encoding for a document under a plain name leaves no work`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            ben.testbed[0].durations.isolated = .milliseconds(1)
            let file = try await ben.create("ben/a.txt", "%PDF- walrus")
            expectEqual(try await ben.hits("walrus"), ["a.txt"])
            let change: JSONValue = [
                "action": "set-attributes", "id": .text(file), "encoding": "koi8-r",
            ]
            try await ben.expect(200, "POST batch", ["changes": [change]])
            try await ben.eventually { try await WorkRateTests.backlog(ben.testbed)[0] == 0 }
            expectEqual(try await ben.hits("walrus"), ["a.txt"])
        }
    }

    @Test(arguments: ["", "%PDF- "])
    func `indexing waits for its owner's memory, and then returns it`(start: String) throws {
        var settings = SimulatedClusterSettings()
        let pools = MemoryPools(MemoryPools.Sizes())
        (settings.nodeCount, settings.edge.http.pools) = (1, pools)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            testbed[0].durations.isolated = .milliseconds(1)
            let ben = try await APIClient(testbed, "ben")
            let other = RequestMemory(pools, on: testbed[0].environment.loops[0])
            let owner = TenantContext(.user("ben"))
            expectTrue(other.reserveNow(.max, for: .buffers, as: owner))
            // Under its final name, a small text would be indexed by its upload.
            let text = start + String(repeating: "walrus ", count: 1_000)
            let file = try await ben.create("ben/a.bin", text)
            try await ben.expect(200, "PATCH files/\(file)", ["name": "a.txt"])
            try await ben.wait(.seconds(20))
            expectTrue(try await WorkRateTests.backlog(testbed)[0] > 0)
            other.releaseAll()
            expectEqual(try await ben.hits("walrus"), ["a.txt"])
            expectTrue(other.reserveNow(.max, for: .buffers, as: owner))
        }
    }

    @Test func `a snippet needs the right to read, and is audited`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/open/a.txt", "walrus")
            try await ada.create("ada/b.txt", "walrus")
            expectEqual(try await ada.hits("walrus"), ["b.txt", "a.txt"])
            let share = try await ada.id("ada/open")
            try await ada.grant("viewer", on: share, to: "ben")
            try await ben.accept(share)
            expectEqual(try await ben.hits("walrus"), ["a.txt"])
            try await ada.eventually { try await ada.auditLog("ada").contains("read ben a.txt") }
            try await ada.expect(204, "DELETE files/\(share)/grants/ben")
            expectEqual(try await ben.hits("walrus"), [])
        }
    }

    @Test func `files that arrived while it was turned off are indexed afterwards`() throws {
        try APIClient.run { ada, ben in
            let target = "search?content=true&q=TL072"
            try await ben.create("ben/a.txt", "TL072")
            expectEqual(try await ben.hits("TL072"), ["a.txt"])
            try await ada.expect(200, "PATCH config/search", ["contents": "off"])
            try await ben.eventually {
                try await ben.get(target).value("content.searched") == false
            }
            try await ben.create("ben/b.txt", "a TL072")
            try await ben.get(target).has(["files": []])
            try await ada.expect(200, "PATCH config/search", ["contents": "on"])
            expectEqual(try await ben.hits("TL072"), ["b.txt", "a.txt"])
        }
    }

    @Test func `long texts end a page early, and the next one continues`() throws {
        try APIClient.run { _, ben in
            let text = "walrus" + String(repeating: " ", count: PlainText.maxBytes)
            let file = try await ben.create("ben/0.txt", text)
            for number in 1..<6 {
                try await ben.expect(201, "POST files/\(file)/copy", ["path": "ben/\(number).txt"])
            }
            expectEqual(try await ben.hits("walrus").sorted(), (0..<6).map { "\($0).txt" })
            let page = try await ben.get("search?content=true&q=walrus")
            expectTrue(page.has(["content": ["truncated": 6]]).list("files").count <= 4)
        }
    }

    @Test func `no disk has a word of an indexed file`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/zebra.txt", "narwhal")
            try await ben.create("ben/b.pdf", "%PDF-1.4 narwhal")
            expectEqual(try await ben.hits("narwhal"), ["b.pdf", "zebra.txt"])
            let disks = ben.testbed.cluster.machines.flatMap(\.disks)
            var pages: [[UInt8]] = []
            for file in disks.flatMap({ $0.durableFiles(suffix: "") }) {
                pages += stride(from: 0, to: file.sizeBytes, by: 4_096).compactMap(file.page)
            }
            // A simulated store keeps its rows outside files.
            let slot = try #require(UserName("ben")).slot
            let group = try #require(await ben.testbed.cluster.groupTable()?.group(owning: slot))
            let store = try ben.testbed.node(0).meta?.states[group]?.store.base as? SimulatedStore
            try store?.inspect { rows in
                for family in CatalogFamilies.all {
                    let cursor = rows.scan(family, .all)
                    while let pair = try cursor.next() { pages += [pair.key, pair.value] }
                }
            }
            // Names aren't encrypted, which shows that the scan covers the metadata.
            let found = ["zebra", "narwhal"].filter { word in
                pages.contains { $0[...].containsBytes(Array(word.utf8)[...]) }
            }
            expectEqual(found, ["zebra"])
        }
    }
}
