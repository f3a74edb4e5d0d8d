import Catalog
import Cryptography
import Delta
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Every way to read a drive's content, under every verdict. No scanner answers, so the tests
/// record the verdicts themselves.
@Suite(.short) struct QuarantineTests {
    private static let secret = "zebracorn"
    private static let virus = ScanVerdict.infected(signature: "Test.Virus")
    private static let cases: [(verdict: ScanVerdict, isFromStranger: Bool, mayRead: Bool)] = [
        (.pending, false, true), (.pending, true, false),
        (.clean, false, true), (.clean, true, true),
        (.notScanned(.tooLarge), false, true), (.notScanned(.tooLarge), true, false),
        (Self.virus, false, false), (Self.virus, true, false),
    ]

    /// A folder with the files `a.txt` and `b.gif`, which have the verdict, and with `other`.
    private struct Folder {
        let ada: APIClient
        let name: String
        let link: String
        let text: String
        let image: String
        let version: String

        var path: String { "ada/\(self.name)" }

        init(_ name: String, _ ada: APIClient, isFromStranger: Bool) async throws {
            (self.ada, self.name) = (ada, name)
            let other = try await ada.expect(
                201, "PUT content/ada/\(name)/other?parents=true", text: "harmless")
            let link = try await ada.link(other.string("parent_id"), ["role": "editor"]).string(
                "path")
            self.link = link
            for (file, content) in [
                ("a.txt", "\(QuarantineTests.secret) \(name)"), ("b.gif", "GIF89a\(name)"),
            ] {
                if isFromStranger {
                    try await ada.anonymous.expect(
                        200, "POST \(link)", body: Form.file(file, content), headers: Form.headers)
                } else {
                    _ = try await ada.create("ada/\(name)/\(file)", content)
                }
            }
            let text = try await ada.id("ada/\(name)/a.txt")
            self.text = text
            self.image = try await ada.id("ada/\(name)/b.gif")
            self.version = try await ada.get("files/\(text)").string("version_id")
        }
    }

    @Test func `each way to read obeys each verdict`() throws {
        try APIClient.run(hasAllSlots: true) { ada, _ in
            try await ada.createTeam((ada, "manager"))
            try await Self.turnOn(ada)
            for (number, row) in Self.cases.enumerated() {
                let folder = try await Folder("f\(number)", ada, isFromStranger: row.isFromStranger)
                for id in [folder.text, folder.image] {
                    try await Self.record(row.verdict, of: id, ada)
                }
                try await ada.waitForRevocation()
                let scan: JSONValue = [
                    "verdict": .text(row.verdict.name), "readable": .bool(row.mayRead),
                ]
                try await ada.get("files/\(folder.text)").has(["scan": scan])
                try await Self.checkRequests(folder, mayRead: row.mayRead)
                try await Self.checkCollections(folder, mayRead: row.mayRead)
                try await Self.checkCopies(folder, mayRead: row.mayRead)
            }
        }
    }

    private static func checkRequests(_ folder: Folder, mayRead: Bool) async throws {
        let (ada, file) = (folder.ada, "\(folder.path)/a.txt")
        let basic = ["Authorization": "Basic " + Base64.encode(Array("ada:\(ada.token)".utf8))]
        let copy = ["x-amz-copy-source": file]
        let ways: [(status: Int, client: APIClient, line: String, headers: [String: String])] = [
            (200, ada, "GET content/\(file)", [:]),
            (200, ada, "HEAD content/\(file)", [:]),
            (206, ada, "GET content/\(file)", ["Range": "bytes=0-3"]),
            (304, ada, "GET content/\(file)", ["If-None-Match": "*"]),
            (200, ada, "GET files/\(folder.text)/sums", [:]),
            (200, ada, "GET files/\(folder.text)/encoding", [:]),
            (404, ada, "GET files/\(folder.text)/pages/text", [:]),
            (404, ada, "GET files/\(folder.text)/pages/grid", [:]),
            (200, ada, "GET /files/\(folder.text)/presigned-url", [:]),
            (200, ada, "GET /files/download/\(folder.text)", [:]),
            (200, ada.anonymous, "GET /dav/\(file)", basic),
            (200, ada.anonymous, "GET /remote.php/dav/files/\(file)", basic),
            (200, ada, "GET /\(file)", [:]),
            (200, ada, "PUT /crew/\(folder.name)-object", copy),
            (200, ada.anonymous, "GET \(folder.link)/a.txt", [:]),
            (200, ada.anonymous, "GET \(folder.link)/a.txt?download", [:]),
            (200, ada.anonymous, "GET \(folder.link)/a.txt?show", [:]),
            (200, ada.anonymous, "GET \(folder.link)/a.txt?detect", [:]),
        ]
        for way in ways {
            try await way.client.expect(mayRead ? way.status : 403, way.line, headers: way.headers)
        }
        let thumbnails = [
            (ada, "GET files/\(folder.image)/thumbnail"),
            (ada.anonymous, "GET \(folder.link)/b.gif?thumbnail"),
        ]
        for (client, line) in thumbnails {
            // The simulated thumbnail process fails at random.
            if mayRead {
                try await ada.eventually { try await client.request(line).status == .ok }
            } else {
                try await client.expect(403, line)
            }
        }
        let page = try await ShareLinkFixture.page("\(folder.link)/a.txt", ada.anonymous)
        expectEqual([page.contains(Self.secret), page.contains("?download")], [mayRead, mayRead])
    }

    /// Checks that a blocked file fails only its own entry, and visibly.
    private static func checkCollections(_ folder: Folder, mayRead: Bool) async throws {
        let ada = folder.ada
        let other = try await ada.id("\(folder.path)/other")
        let files: JSONValue = ["files": [["id": .text(folder.text)], ["id": .text(other)]]]
        let responses = [
            (try await ada.expect(200, "POST fetch", files), "problem"),
            (
                try await ada.expect(200, "GET archive/\(folder.path)?format=zip"),
                "a.txt.blocked.txt"
            ),
            (
                try await ada.expect(200, "GET archive/\(folder.path)?format=tar"),
                "a.txt.blocked.txt"
            ),
            (
                try await ada.anonymous.expect(200, "GET \(folder.link)?archive"),
                "a.txt.blocked.txt"
            ),
        ]
        for (response, notice) in responses {
            let found = [Self.secret, notice, "harmless"].map {
                response.body.firstRange(of: Array($0.utf8)) != nil
            }
            expectEqual(found, [mayRead, !mayRead, true])
        }
        let search = "search?content=true&q=\(Self.secret)"
        try await ada.eventually {
            try await ada.get(search).value("content.unindexed") == .integer(0)
        }
        expectEqual(try await ada.get(search).rows("files", "id").contains(folder.text), mayRead)
    }

    private static func checkCopies(_ folder: Folder, mayRead: Bool) async throws {
        let (ada, status) = (folder.ada, mayRead ? 200 : 403)
        let copy = "POST files/\(folder.text)/copy"
        try await ada.expect(mayRead ? 201 : 403, copy, ["path": .text("crew/\(folder.name)")])
        try await ada.expect(201, copy, ["path": .text("\(folder.path)/copy")])
        try await ada.expect(status, "GET content/\(folder.path)/copy")
        // An upload that only names the content doesn't get it. A file this small is found by its
        // fingerprint, but not by its content hash.
        let content = Array("\(Self.secret) \(folder.name)".utf8)
        try await ada.expect(
            201, "POST uploads",
            [
                "path": .text("\(folder.path)/named"), "size": .integer(content.count),
                "fingerprint": .text(Hex.encode(SHA256.hash(content))),
            ])
        try await ada.expect(mayRead ? 200 : 404, "GET content/\(folder.path)/named")
        // A new version can be read, and the old one keeps its verdict.
        let file = "content/\(folder.path)/a.txt"
        try await ada.expect(200, "PUT \(file)", text: "replaced")
        try await ada.expect(200, "GET \(file)")
        try await ada.expect(status, "GET \(file)?version_id=\(folder.version)")
        try await ada.get("files/\(folder.text)/versions").has([
            "versions": [["scan": ["readable": .bool(mayRead)]]]
        ])
    }

    @Test(arguments: [false, true])
    func `a folder reaches another drive without its blocked file`(isMove: Bool) throws {
        try APIClient.run { ada, _ in
            try await ada.createTeam((ada, "manager"))
            try await Self.turnOn(ada)
            let others = ["a", "deep/b", "whole/c"]
            for path in others { _ = try await ada.create("ada/docs/\(path)", path) }
            let bad = try await ada.create("ada/docs/deep/bad", Self.secret)
            try await Self.record(Self.virus, of: bad, ada)
            try await ada.waitForRevocation()
            let folder = try await ada.id("ada/docs")
            let line = isMove ? "PATCH files/\(folder)" : "POST files/\(folder)/copy"
            try await ada.expect(403, line, ["path": "crew/docs"]).hasCode("quarantined")
            for path in others {
                expectEqual(try await ada.content("crew/docs/\(path)"), path)
                try await ada.expect(isMove ? 404 : 200, "GET content/ada/docs/\(path)")
            }
            try await ada.expect(404, "GET files?path=crew/docs/deep/bad")
            expectEqual(try await ada.id("ada/docs/deep/bad"), bad)

            let job = try await ada.expect(
                202, line, ["path": "crew/again"], headers: ["Prefer": "respond-async"])
            let status = "jobs/\(job.string("id"))"
            try await ada.eventually { try await ada.get(status).string("status") == "failed" }
            expectTrue(try await ada.get(status).string("detail").hasSuffix("it: deep/bad"))
            expectEqual(try await ada.id("ada/docs/deep/bad"), bad)
        }
    }

    @Test func `an upload takes neither a delta nor chunks from blocked content`() throws {
        try APIClient.run { ada, _ in
            try await Self.turnOn(ada)
            let content = [UInt8].large(2 * [UInt8].blockBytes)
            let hashes = content.parts().map { SHA256.hash($0) }
            let file = try await ada.expect(201, "PUT content/ada/a", body: content).json
            let base: JSONValue = [
                "file_id": file.value("id"), "version_id": file.value("version_id"),
            ]
            let plan: JSONValue = [
                "path": "ada/b", "size": .integer(content.count), "signed_urls": false,
                "base": base,
            ]
            // This upload begins while its base can still be read.
            let early = try await ada.expect(201, "POST uploads", plan).string("id")
            try await Self.record(Self.virus, of: ada.id("ada/a"), ada)
            try await ada.waitForRevocation()
            try await ada.expect(
                409, "PUT uploads/\(early)/chunks/1",
                body: Patch([.copy(0..<UInt64([UInt8].blockBytes))]).encoded,
                headers: ["Content-Type": "application/x-rdiff-delta"]
            ).hasCode("base-gone")
            let blocks = Base64.encode(hashes.flatMap { $0 })
            try await ada.expect(
                201, "POST uploads", plan.with(["path": "ada/c", "blocks": .text(blocks)])
            ).has(["missing": [[1, 2]], "file": .null])
            let parts = hashes.map { hash -> JSONValue in
                ["id": .text(Hex.encode(hash)), "size": .integer([UInt8].blockBytes)]
            }
            try await ada.expect(
                201, "POST /files/presigned-url",
                ["name": "a", "size": .integer(content.count), "chunks": .array(parts)]
            ).has(["chunks": [["status": "not-uploaded"], ["status": "not-uploaded"]]])
        }
    }

    @Test func `a verdict covers a document's pages, the trash, and restored content`() throws {
        try APIClient.run { ada, _ in
            try await Self.turnOn(ada)
            let id = try await ada.create("ada/a.xlsx", Self.secret)
            let version = try await ada.get("files/\(id)").string("version_id")
            try await Self.record(Self.virus, of: id, ada)
            try await ada.waitForRevocation()
            for page in ["1", "count", "all", "grid"] {
                try await ada.expect(403, "GET files/\(id)/pages/\(page)").hasCode("quarantined")
            }
            try await ada.expect(200, "DELETE files/\(id)")
            try await ada.expect(403, "GET files/\(id)/sums")
            try await ada.expect(200, "POST trash/\(id)/restore")
            try await ada.expect(403, "GET content/ada/a.xlsx")
            try await ada.expect(200, "PUT content/ada/a.xlsx", text: "replaced")
            try await ada.expect(200, "POST files/\(id)/versions/\(version)/restore")
            try await ada.expect(403, "GET content/ada/a.xlsx")
        }
    }

    @Test func `a search's cursor doesn't show that blocked content has a word`() throws {
        try APIClient.run { ada, _ in
            try await Self.turnOn(ada)
            let search = "search?content=true&limit=1&q=\(Self.secret)"
            let readable = try await ada.create("ada/a.txt", "\(Self.secret) a")
            for name in ["b", "c"] {
                let id = try await ada.create("ada/\(name).txt", "\(Self.secret) \(name)")
                try await Self.record(Self.virus, of: id, ada)
            }
            try await ada.eventually {
                try await ada.get(search).value("content.unindexed") == .integer(0)
            }
            let page = try await ada.get(search)
            expectEqual(page.rows("files", "id"), [readable])
            expectEqual(page.document?["next_cursor"] ?? .null, JSONValue.null)
        }
    }

    @Test func `the timeline has no details of a blocked photo`() throws {
        try APIClient.run { ada, _ in
            try await Self.turnOn(ada)
            let id = try await ada.create("ada/a.jpg", Self.secret)
            let (testbed, file) = (ada.testbed, try #require(DriveItem(id: id)))
            _ = try await testbed.retry {
                await $0.withAccess(on: testbed[0]) { access, _, deadline -> Bool in
                    let due = try await access.metadata.query(
                        DueContentQuery(of: file), deadline: deadline)
                    guard let content = due.found?.target?.content else { return false }
                    var details = MediaDetails()
                    (details.width, details.height, details.camera) = (1, 1, Self.secret)
                    let store = StoreThumbnail(
                        nil, details: details, of: content, in: file.drive,
                        derivation: Derivation(revision: .max, failure: nil, isProvisional: false))
                    _ = try await access.metadata.submit(store, deadline: deadline)
                    return true
                }
            }
            func showsCamera() async throws -> Bool {
                let page = try await ada.get("photos").has(["total": 1])
                return page.body.firstRange(of: Array(Self.secret.utf8)) != nil
            }
            expectEqual(try await showsCamera(), true)
            try await Self.record(Self.virus, of: id, ada)
            expectEqual(try await showsCamera(), false)
        }
    }

    @Test func `a verdict changes the ETag of a zip archive, so that it isn't resumed`() throws {
        try APIClient.run { ada, _ in
            try await Self.turnOn(ada)
            let id = try await ada.create("ada/docs/a")
            let line = "GET archive/ada/docs?format=zip"
            let tag = try await ada.expect(200, line).requiredHeader("etag")
            let resume = ["Range": "bytes=10-", "If-Range": tag]
            try await ada.expect(206, line, headers: resume)
            try await Self.record(Self.virus, of: id, ada)
            try await ada.expect(200, line, headers: resume)
        }
    }

    @Test(.ci) func `a finding ends downloads and leases, at edges and cache nodes`() throws {
        try RevocationMatrix.run([.disableUser]) { matrix in
            let (ada, ben) = (matrix.ada, matrix.account.ben)
            try await Self.turnOn(ada)
            var cells: [(probe: RevocationProbe, machine: SimulatedNode)] = []
            for probe in matrix.account.probes
            where probe.isDownload && probe.needsPermission && !probe.isThumbnail {
                cells.append((probe, ada.testbed[1]))
                if probe.isCacheableAtNode { cells.append((probe, matrix.cache)) }
            }
            var running: [OpenRequest] = []
            for (probe, machine) in cells {
                let first = try await probe.finish(probe.begin(ben, at: machine))
                expectEqual(first, .served, "\(probe.line)")
                running.append(try await probe.begin(ben, at: machine))
            }
            try await ada.wait(.milliseconds(300))
            try await Self.record(Self.virus, of: matrix.account.file, ada)
            try await ada.waitForRevocation()
            for ((probe, machine), request) in zip(cells, running) {
                let outcome = try await probe.finish(request)
                expectEqual(outcome, .stopped, "running \(probe.line)")
                guard probe.isFile else { continue }
                let next = try await probe.peek(ben, at: machine).outcome
                expectEqual(next, .stopped, "new \(probe.line)")
            }
        }
    }

    /// Names a scanner that doesn't exist, and waits until ada's drive is scanned.
    private static func turnOn(_ ada: APIClient) async throws {
        try await ada.testbed.configure(.scanning, ["clamd": "/run/no-clamd"])
        let id = try await ada.create("ada/first")
        try await ada.eventually { try await ada.get("files/\(id)").document?["scan"] != nil }
    }

    /// Records a verdict on a file's current content, as an edge does after a scan.
    private static func record(_ verdict: ScanVerdict, of id: String, _ ada: APIClient) async throws
    {
        guard verdict != .pending else { return }
        let (testbed, file) = (ada.testbed, try #require(DriveItem(id: id)))
        let isRecorded = try await testbed.retry {
            await $0.withAccess(on: testbed[0]) { access, _, deadline -> Bool in
                let due = try await access.metadata.query(
                    DueContentQuery(of: file), deadline: deadline)
                guard let target = due.found?.target else { return false }
                _ = try await access.metadata.submit(
                    RecordScan(verdict, of: target), deadline: deadline)
                return true
            }
        }
        expectTrue(isRecorded)
    }
}
