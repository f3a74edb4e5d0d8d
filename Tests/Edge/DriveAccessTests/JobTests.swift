import Catalog
import ClusterClient
import Formats
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Copies and moves that continue in the background (`Prefer: respond-async`).
@Suite(.short) struct JobTests {
    private static let respondAsync = ["Prefer": "respond-async"]
    private static let longPath =
        String(repeating: String(repeating: "ä", count: 90) + "/", count: 2) + "a"

    /// Creates a folder that is large enough for a test to act while it is copied.
    private static func folder(_ path: String, _ user: APIClient) async throws -> APIResponse {
        let files = (0..<100).map { "\($0 % 20)/\($0)" } + [self.longPath]
        try await user.create(files, in: path)
        try await user.expect(201, "POST folders", ["path": "\(path)/empty"])
        let link: JSONValue = [
            "changes": [["action": "put", "path": "\(path)/link", "size": 3, "symlink": true]]
        ]
        try await user.expect(
            200, "POST batch", body: link.line + Array("big".utf8),
            headers: ["Content-Type": "application/octet-stream"]
        ).has(["results": [["file": ["kind": "link"]]]])
        try await user.expect(201, "PUT content/\(path)/big", body: bytes(300_000))
        return try await user.get("files?path=\(path)")
    }

    private static let (slow, fast) = (Duration.milliseconds(1_500), Duration.microseconds(20))

    /// Runs a test on a cluster whose chunks are on disks of their own, which it can slow down.
    private static func runWithChunkDisks(
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.chunkDisks) = (3, [1 << 30])
        settings.buckets += ["ada", "ben", "crew"].compactMap { BucketName($0) }
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            try await test(APIClient(testbed, "ada"), APIClient(testbed, "ben"))
        }
    }

    /// Creates a file whose old version needs the disks. A move copies that after the current
    /// files, which leaves time to act while the disks are slow.
    private static func createSlowFile(in folder: String, _ user: APIClient) async throws {
        for size in [20_000, 1] {
            _ = try await user.request("PUT content/\(folder)/slow?parents=true", body: bytes(size))
        }
    }

    private static func totals(_ folder: APIResponse) -> JSONValue {
        [
            "status": "uploaded", "files": folder.value("files"),
            "folders": folder.value("folders"),
            "size": folder.value("size"),
        ]
    }

    private static func start(_ line: String, to path: String, _ user: APIClient) async throws
        -> APIResponse
    {
        try await user.expect(202, line, ["path": "\(path)"], headers: self.respondAsync)
    }

    /// Waits until a job has finished or failed, and returns its state.
    private static func end(of job: APIResponse, _ user: APIClient) async throws -> APIResponse {
        let target = "jobs/\(job.string("id"))"
        try await user.eventually { try await user.get(target).string("status") != "running" }
        return try await user.get(target)
    }

    /// Waits until a job has finished, and returns the folder that it created.
    private static func result(of job: APIResponse, _ user: APIClient) async throws -> APIResponse {
        let end = try await self.end(of: job, user)
        end.has([
            "status": "finished", "items": end.value("total_items"),
            "bytes": end.value("total_bytes"),
        ])
        return try await user.get("files/\(end.string("file_id"))")
    }

    @Test func `a copy continues after its response, and every edge reports it`() throws {
        try APIClient.run { _, ben in
            let source = try await Self.folder("ben/a", ben)
            let line = "POST files/\(source.string("id"))/copy"
            let job = try await Self.start(line, to: "ben/b", ben).has(["kind": "copy"])
            expectEqual(job.requiredHeader("location"), "/v1/jobs/\(job.string("id"))")
            try await ben.at(1).get("jobs").has(["jobs": [["id": job.value("id")]]])
            let copy = try await Self.result(of: job, ben.at(2))
            copy.has(Self.totals(source)).has(["path": "ben/b"])
            expectTrue(copy.string("id") != source.string("id"))
            for path in ["ben/b", "ben/a/0/inside"] {
                try await ben.expect(409, line, ["path": "\(path)"], headers: Self.respondAsync)
            }
        }
    }

    @Test func `a move to another drive deletes its source when it finishes`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let source = try await Self.folder("ben/a", ben)
            let job = try await Self.start("PATCH files/\(source.string("id"))", to: "crew/a", ben)
            try await Self.result(of: job, ben.at(1)).has(Self.totals(source)).has([
                "path": "crew/a"
            ])
            try await ben.expect(404, "GET files?path=ben/a")
            expectEqual(try await ben.at(2).content("crew/a/7/7"), "7/7")
        }
    }

    @Test(arguments: [false, true])
    func `a move that loses access to its source loses no files`(regainsAccess: Bool) throws {
        try APIClient.run { ada, ben in
            let source = try await Self.folder("ada/lent/a", ada)
            let (id, lent) = (source.string("id"), source.string("parent_id"))
            try await ada.grant("manager", on: lent, to: "ben")
            let job = try await Self.start("PATCH files/\(id)", to: "ben/a", ben)
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            if regainsAccess { try await ada.grant("manager", on: lent, to: "ben") }
            if try await Self.end(of: job, ben).string("status") == "finished", regainsAccess {
                try await Self.result(of: job, ben).has(Self.totals(source))
            } else {
                try await ada.get("files/\(id)").has(Self.totals(source))
            }
        }
    }

    @Test func `a move that loses access to its destination leaves nothing there`() throws {
        try Self.runWithChunkDisks { ada, ben in
            let lent = try await ada.expect(201, "POST folders", ["path": "ada/lent"]).string("id")
            try await ada.grant("editor", on: lent, to: "ben")
            try await Self.createSlowFile(in: "ben/a", ben)
            let source = try await Self.folder("ben/a", ben)
            ben.testbed.slowDownChunkDisks(to: Self.slow)
            let job = try await Self.start(
                "PATCH files/\(source.string("id"))", to: "\(lent)/a", ben)
            try await ada.eventually { try await ada.get("files/\(lent)").value("files") != 0 }
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            ben.testbed.slowDownChunkDisks(to: Self.fast)
            expectTrue(
                try await Self.end(of: job, ben).has(["status": "failed"]).string("detail") != "")
            try await ben.get("files/\(source.string("id"))").has(Self.totals(source))
            try await ada.expect(404, "GET files?path=ada/lent/a")
            try await ada.get("trash").has(["files": []])
        }
    }

    @Test(arguments: ["nothing", "version", "trash"])
    func `a failed move leaves its copy only if somebody else has changed it`(added: String) throws
    {
        try Self.runWithChunkDisks { ada, ben in
            let lent = try await ada.expect(201, "POST folders", ["path": "ada/lent"]).string("id")
            try await ada.grant("editor", on: lent, to: "ben")
            try await ben.create(["plan"], in: "ben/a")
            try await Self.createSlowFile(in: "ben/a", ben)
            let source = try await ben.get("files?path=ben/a").string("id")
            ben.testbed.slowDownChunkDisks(to: Self.slow)
            let job = try await Self.start("PATCH files/\(source)", to: "\(lent)/a", ben)
            try await ada.eventually {
                try await ada.request("GET files?path=ada/lent/a/plan").statusCode == 200
            }
            if added == "version" {
                for text in ["only here", "plan"] {
                    _ = try await ada.request("PUT content/ada/lent/a/plan", body: Array(text.utf8))
                }
            } else if added == "trash" {
                let notes = try await ada.expect(201, "PUT content/ada/lent/a/notes", text: "notes")
                _ = try await ada.request("DELETE files/\(notes.string("id"))")
            }
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            ben.testbed.slowDownChunkDisks(to: Self.fast)
            try await Self.end(of: job, ben).has(["status": "failed"])
            try await ada.expect(added == "nothing" ? 404 : 200, "GET files?path=ada/lent/a")
            try await expectEqual(
                ada.get("trash").rows("files", "name"), added == "trash" ? ["notes"] : [])
        }
    }

    @Test(.ci) func `a job that spends long on one file doesn't look stalled`() throws {
        try Self.runWithChunkDisks { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let file = try await ben.expect(201, "PUT content/ben/a", body: bytes(70_000))
            // Versions of this size are read eight at a time.
            for extra in 1...17 {
                _ = try await ben.request("PUT content/ben/a", body: bytes(70_000 + extra))
            }
            ben.testbed.slowDownChunkDisks(to: Self.slow)
            let job = try await Self.start("PATCH files/\(file.string("id"))", to: "crew/a", ben)
            try await ben.wait(.seconds(6))
            let later = try await ben.get("jobs/\(job.string("id"))").has(["status": "running"])
            expectTrue(later.string("updated_at") != job.string("updated_at"))
            ben.testbed.slowDownChunkDisks(to: Self.fast)
            try await Self.result(of: job, ben).has(["path": "crew/a"])
        }
    }

    @Test(.ci) func `another edge finishes the copy of a crashed one without being asked`() throws {
        try APIClient.run(nodeCount: 5) { _, ben in
            let source = try await Self.folder("ben/a", ben)
            let job = try await Self.start(
                "POST files/\(source.string("id"))/copy", to: "ben/b", ben.at(4))
            ben.testbed[4].crash()
            try await ben.get("jobs/\(job.string("id"))").has(["status": "running"])
            // Reading the job would resume it, so this watches the folder.
            try await ben.eventually {
                try await ben.request("GET files?path=ben/b").json["files"] == source.value("files")
            }
            try await Self.result(of: job, ben).has(Self.totals(source)).has(["path": "ben/b"])
            expectTrue(try await ben.at(2).get("content/ben/b/big").body == bytes(300_000))
            expectEqual(try await ben.content("ben/b/\(Self.longPath)"), Self.longPath)
        }
    }

    @Test(.full, arguments: ["COPY", "MOVE"])
    func `a WebDAV request is finished if its edge crashes during the first files`(method: String)
        throws
    {
        try APIClient.run(nodeCount: 5) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ben.create((0..<30).map { "\($0)" }, in: "ben/a")
            let address = SimulatedClient.edge(of: ben.testbed[4])
            async let lost = ben.exchange(
                method, "/dav/ben/a", headers: [("Destination", "/dav/crew/b")], with: address)
            for _ in 0..<1_000 {
                if try await ben.request("GET files?path=crew/b").statusCode == 200 { break }
            }
            ben.testbed[4].crash()
            _ = try? await lost
            try await ben.eventually { try await ben.get("files?path=crew/b").value("files") == 30 }
            let status = method == "COPY" ? 200 : 404
            try await ben.eventually {
                try await ben.request("GET files?path=ben/a").statusCode == status
            }
        }
    }

    @Test(.ci, arguments: [ClusterVersion.release03, .release04])
    func `a failed copy's clean-up spares a folder that was given its name`(release: ClusterVersion)
        throws
    {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (3, release)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            try await ada.create(["deed"], in: "ada/lent/contracts")
            let (lent, own) = (try await ada.id("ada/lent"), try await ada.id("ada/lent/contracts"))
            try await ada.grant("editor", on: lent, to: "ben")
            // Each folder takes a query, which leaves time to act during the copy.
            try await ben.create(["deed"] + (0..<200).map { "\($0)/x" }, in: "ben/a")
            let job = try await Self.start(
                "POST files/\(ben.id("ben/a"))/copy", to: "\(lent)/copy", ben)
            while try await ada.request("GET files?path=ada/lent/copy").statusCode == 404 {}
            let copy = try await ada.id("ada/lent/copy")
            try await ben.expect(200, "PATCH files/\(copy)", ["name": "aside"])
            try await ben.expect(200, "PATCH files/\(own)", ["name": "copy"])
            try await ben.expect(200, "DELETE files/\(copy)")
            try await Self.end(of: job, ben).has(["status": "failed"])
            try await expectEqual(ada.content("ada/lent/copy/deed"), "deed")
        }
    }

    private static func select(
        _ names: [String], in folder: String, _ kind: String, into target: String, _ user: APIClient
    ) async throws -> APIResponse {
        let children = try await user.get("files/\(user.id(folder))/children").list("files")
        let ids = names.compactMap { name in children.first { $0["name"]?.text == name }?["id"] }
        let parent = try await user.id(target)
        return try await user.expect(
            202, "POST jobs",
            ["kind": .text(kind), "items": .array(ids), "parent_id": .text(parent)])
    }

    @Test func `a selection is one job, which goes on after a name that is taken`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let files = (0..<10).map { "\($0)" }
            try await ben.create(files + ["sub/x"], in: "ben/a")
            try await ben.create(["3"], in: "crew/b")
            let job = try await Self.select(
                files + ["sub"], in: "ben/a", "move", into: "crew/b", ben)
            let end = try await Self.end(of: job, ben).has(["status": "failed", "selected": 11])
            expectTrue(end.string("detail").hasPrefix("Moved 10 of 11 selected items"))
            expectTrue(end.string("detail").contains("“3”"))
            try await expectEqual(ben.names(in: ben.id("ben/a")), ["3"])
            try await expectEqual(ben.content("crew/b/sub/x"), "sub/x")
            try await expectEqual(ben.get("jobs").list("jobs").count, 1)
            let own = try await ben.id("ben/a")
            let lists: [JSONValue] = [[], [.text(own), .text(own)], [.text(own), "crew:1"]]
            for ids in lists {
                try await ben.expect(
                    400, "POST jobs", ["kind": "copy", "items": ids, "parent_id": "crew:1"])
            }
            try await ben.expect(
                409, "POST jobs", ["kind": "copy", "items": [.text(own)], "parent_id": .text(own)])
            let twins: JSONValue = try await [.text(own), .text(ben.create("ben/other/A"))]
            try await ben.expect(
                409, "POST jobs", ["kind": "move", "items": twins, "parent_id": "crew:1"])
        }
    }

    @Test(.full) func `another edge finishes a selection, and moves each item once`() throws {
        try APIClient.run(nodeCount: 5) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let files = (0..<120).map { "\($0)" }
            try await ben.create(files + ["sub/x"], in: "ben/a")
            let job = try await Self.select(
                files + ["sub"], in: "ben/a", "move", into: "crew", ben.at(4))
            while try await ben.get("files?path=crew").value("files") == 0 {}
            ben.testbed[4].crash()
            try await Self.end(of: job, ben).has(["status": "finished"])
            try await ben.get("files?path=crew").has(["files": 121])
            try await expectEqual(ben.names(in: ben.id("ben/a")), [])
        }
    }

    @Test(.ci) func `a resumed selection that fails leaves no empty folders`() throws {
        try Self.runWithChunkDisks { ada, ben in
            try await ada.createTeam((ben, "editor"))
            for name in ["a", "b", "c"] {
                try await ben.expect(
                    201, "PUT content/crew/all/\(name)/x?parents=true", body: bytes(100_000))
            }
            ben.testbed.slowDownChunkDisks(to: Self.slow)
            let job = try await Self.select(
                ["a", "b", "c"], in: "crew/all", "move", into: "ben", ben.at(2))
            while try await ben.get("files?path=ben").value("folders") != 3 {}
            ben.testbed[2].crash()
            ben.testbed.slowDownChunkDisks(to: Self.fast)
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            let detail = try await Self.end(of: job, ben).has(["status": "failed"]).string("detail")
            expectTrue(detail.hasSuffix("the originals of “a” are still in place"), detail)
            try await expectEqual(ben.names(in: "ben:1"), [])
            try await ben.get("files?path=crew/all").has(["files": 3])
        }
    }

    @Test func `moving files to a team blocks no write, and evicts no original`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            var originals: [String] = []
            for name in ["a", "b"] {
                let file = try await ben.expect(
                    201, "PUT content/ben/\(name)/x?parents=true", body: bytes(800))
                originals.append(file.string("parent_id"))
                try await ben.expect(
                    200, "PATCH files/\(file.string("parent_id"))", ["path": .text("crew/\(name)")])
            }
            try await ben.expect(201, "PUT content/ben/new", body: bytes(100))
            try await ben.expect(200, "PUT content/ben/new", body: bytes(50))
            try await ben.expect(200, "POST trash/\(originals[0])/restore")
        }
    }

    @Test func `a move to another drive ends the shares of its source`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ada, "editor"))
            try await ada.create(["x"], in: "ada/a/inner")
            let (top, inner) = (try await ada.id("ada/a"), try await ada.id("ada/a/inner"))
            try await ada.grant("viewer", on: inner, to: "ben")
            try await ada.expect(200, "PATCH files/\(top)", ["path": "crew/a"])
            try await ada.expect(200, "POST trash/\(top)/restore")
            try await ben.expect(404, "GET files/\(inner)/children")
        }
    }

    @Test func `no copy runs beside a hundred jobs, where it couldn't be canceled`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create(["x"], in: "ben/a")
            let (id, user) = (try await ben.id("ben/a"), try #require(UserName("ben")))
            let (testbed, cluster) = (ben.testbed, try ben.testbed.node(0).cluster)
            let (root, time) = (DriveItem(.root, in: user.drive), Timestamp(milliseconds: 0))
            for number in 0..<UInt64(CatalogLimits.jobsPerUser) {
                let job = DriveJob(
                    number, of: user, started: time, source: root,
                    sourceChange: VersionID(rawValue: 1), target: root,
                    name: try #require(ItemName("c")), isMove: false, totalItems: 1, totalBytes: 0)
                let outcome = await testbed.client.withAccess(on: testbed[0]) { _, _, deadline in
                    try await cluster.submit(RecordJob(job, known: time), deadline: deadline)
                }
                _ = try #require(outcome).get()
            }
            let refusal = try await ben.expect(409, "POST files/\(id)/copy", ["path": "ben/b"])
            expectTrue(refusal.string("detail").contains("100 copies"))
        }
    }

    @Test func `a quick copy leaves no job behind`() throws {
        try APIClient.run { _, ben in
            try await ben.create(["x"], in: "ben/a")
            try await ben.expect(201, "COPY /dav/ben/a", headers: ["Destination": "/dav/ben/b"])
            expectEqual(try await ben.get("jobs").list("jobs"), [])
        }
    }
}
