import Catalog
import FileClient
import Formats
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import Synchronization
import TestSupport
import Testing

/// Counts a node's commands on items, and the queries of its users.
private final class ItemWork: Sendable {
    private static let tags = [
        ChangeItems.rules, PutFiles.rules, PutFile.rules, CopyFile.rules, MoveItem.rules,
        DeleteItem.rules, CreateFolder.rules, RevokeNestedShareLinks.rules, RecordAudit.rules,
    ].map(\.tag)

    private let counts = Mutex((commands: 0, queries: 0))

    init(of user: APIClient) throws {
        try #require(try user.testbed.node(0).meta).costs.observe { work, tenant, _ in
            self.counts.withLock { counts in
                switch work {
                case .command(let tag): if Self.tags.contains(tag) { counts.commands += 1 }
                case .query: if tenant != .system { counts.queries += 1 }
                }
            }
        }
    }

    /// Expects that an operation takes a few commands and queries for each batch of its files.
    ///
    /// - Parameter walks: The number of folders that are walked, with three queries each.
    func expectBatches(
        _ name: String, of count: Int, walks: Int = 0, _ work: () async throws -> Void
    ) async throws {
        self.counts.withLock { $0 = (0, 0) }
        try await work()
        let (commands, queries) = self.counts.withLock { $0 }
        let batches = count / CatalogLimits.filesPerCommand + 1
        expectTrue((1...4 + 5 * batches).contains(commands), "\(name): \(commands) commands")
        expectTrue(queries <= 24 + 8 * batches + 3 * walks, "\(name): \(queries) queries")
    }
}

extension APIClient {
    fileprivate func ids(in folder: String) async throws -> [JSONValue] {
        try await self.get("files/\(self.id(folder))/children?limit=1000").list("files")
            .compactMap { $0["id"] }
    }

    /// Applies one action to items in one request, and returns the status for each.
    fileprivate func apply(_ action: String, to ids: [JSONValue]) async throws -> [Int] {
        let changes = ids.map { id -> JSONValue in ["action": .text(action), "id": id] }
        return try await self.expect(200, "POST batch", ["changes": .array(changes)])
            .list("results").map { $0["problem"]?["status"]?.integer(as: Int.self) ?? 200 }
    }

    /// Returns the sizes of a file's old versions, newest first.
    fileprivate func versionSizes(_ path: String) async throws -> [Int] {
        try await self.get("files/\(self.id(path))/versions").list("versions")
            .compactMap { $0["size"]?.integer(as: Int.self) }
    }

    /// Returns what a drive has stored about a file's content.
    fileprivate func head(_ path: String) async throws -> ObjectHead {
        let names = path.splitBytes(separator: "/").map { String($0) }
        let owner = try #require(UserName(names[0]))
        let query = ItemQuery(
            ItemPath(names.dropFirst().compactMap { ItemName($0) }), in: owner.drive, for: owner)
        let result = try await self.testbed.retry {
            await $0.withAccess(on: self.testbed[0]) { access, _, deadline in
                try await access.metadata.query(query, deadline: deadline)
            }
        }
        return try #require(result.found?.item.file?.head)
    }

    /// Copies or moves a selection, and returns its job once that has ended.
    fileprivate func run(_ kind: String, _ ids: [JSONValue], into folder: String) async throws
        -> APIResponse
    {
        let selection: JSONValue = [
            "kind": .text(kind), "items": .array(ids), "parent_id": .text(folder),
        ]
        let job = "jobs/\(try await self.expect(202, "POST jobs", selection).string("id"))"
        try await self.eventually {
            try await self.wait(.seconds(1))
            return try await self.get(job).string("status") != "running"
        }
        return try await self.get(job)
    }
}

/// Copies, moves, deletions and restorations of many items.
@Suite struct ManyItemsTests {
    private static func names(_ count: Int) -> [String] { (0..<count).map { "\($0).bin" } }

    @Test(.ci, arguments: [40, 400])
    func `folders and selections take a few commands and queries per batch`(count: Int) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ben.create(Self.names(count), in: "ben/a")
            let (work, folder) = (try ItemWork(of: ben), try await ben.id("ben/a"))
            let ids = try await ben.ids(in: "ben/a")
            for action in ["delete", "restore"] {
                try await work.expectBatches(action, of: count) {
                    expectEqual(try await ben.apply(action, to: ids), ids.map { _ in 200 })
                }
            }
            try await work.expectBatches("copy", of: count) {
                try await ben.expect(201, "POST files/\(folder)/copy", ["path": "ben/b"])
            }
            let copy = try await ben.id("ben/b")
            try await work.expectBatches("move", of: count) {
                try await ben.expect(200, "PATCH files/\(copy)", ["path": "crew/b"])
            }
            try await work.expectBatches("selection", of: count) {
                try await ben.run("move", ids, into: "crew:1").has(["status": "finished"])
            }
            try await ben.get("files?path=crew").has(["files": .integer(2 * count)])
            try await ben.get("files?path=ben").has(["files": 0])
            for path in ["crew/39.bin", "crew/b/39.bin"] {
                expectEqual(try await ben.content(path), "39.bin")
            }
        }
    }

    @Test(.ci) func `selected folders share their commands`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let count = 40
            try await ben.create((0..<count).map { "\($0)/x.bin" }, in: "ben/a")
            let copy = try await ben.expect(201, "POST folders", ["path": "ben/b"]).string("id")
            let (work, ids) = (try ItemWork(of: ben), try await ben.ids(in: "ben/a"))
            for action in ["delete", "restore"] {
                try await work.expectBatches(action, of: count) {
                    expectEqual(try await ben.apply(action, to: ids), ids.map { _ in 200 })
                }
            }
            for (kind, target) in [("copy", copy), ("move", "crew:1")] {
                try await work.expectBatches(kind, of: 2 * count, walks: count) {
                    try await ben.run(kind, ids, into: target)
                        .has(["status": "finished", "items": .integer(2 * count)])
                }
            }
            try await ben.get("files?path=ben/a").has(["files": 0, "folders": 0])
            for folder in ["ben/b", "crew"] {
                try await ben.get("files?path=\(folder)").has(["files": .integer(count)])
                expectEqual(try await ben.content("\(folder)/39/x.bin"), "39/x.bin")
            }
        }
    }

    @Test func `each of the selected folders moves whole or stays, and loses its links`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            try await ada.createTeam((ada, "manager"))
            let files = ["a", "b", "c", "d", "e"].flatMap { ["\($0)/1.bin", "\($0)/2.bin"] }
            try await ada.create(files, in: "crew/all") { _ in "0123456789" }
            let (top, linked) = (
                try await ada.id("crew/all/a"), try await ada.id("crew/all/a/1.bin")
            )
            _ = try await ada.link(linked)
            try await ada.expect(201, "POST folders", ["path": "ada/b"])
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 55])
            let job = try await ada.run("move", ada.ids(in: "crew/all"), into: "ada:1")
            expectTrue(job.string("detail").hasPrefix("Moved 2 of 5"), job.string("detail"))
            try await expectEqual(ada.names(in: "ada:1"), ["a", "b", "c"])
            try await ada.get("files?path=ada").has(["files": 4])
            try await expectEqual(ada.names(in: ada.id("crew/all")), ["b", "d", "e"])
            try await ada.expect(200, "POST trash/\(top)/restore")
            try await ada.get("files/\(linked)/links").has(["links": []])
        }
    }

    @Test func `a selected folder moves out of another selected one`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ben.create(["x.bin", "inner/y.bin"], in: "ben/outer")
            let (inner, outer) = (
                try await ben.id("ben/outer/inner"), try await ben.id("ben/outer")
            )
            try await ben.run("move", [.text(inner), .text(outer)], into: "crew:1")
                .has(["status": "finished"])
            try await expectEqual(ben.names(in: "crew:1"), ["inner", "outer"])
            try await ben.get("files?path=crew").has(["files": 2])
        }
    }

    @Test(.ci, arguments: [(100_000, 0), (100_000, 1), (5_000, 3), (10, 5)])
    func `large files and old versions share their commands and queries`(size: Int, versions: Int)
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let names = Self.names(16)
            func text(_ name: String, age: Int) -> String {
                name + String(repeating: "x", count: size + age - name.utf8.count)
            }
            for age in (0...versions).reversed() {
                try await ben.create(names, in: "ben/a") { text($0, age: age) }
            }
            let (work, folder) = (try ItemWork(of: ben), try await ben.id("ben/a"))
            try await work.expectBatches("copy", of: names.count) {
                try await ben.expect(201, "POST files/\(folder)/copy", ["path": "crew/copy"])
            }
            try await work.expectBatches("move", of: names.count) {
                try await ben.expect(200, "PATCH files/\(folder)", ["path": "crew/a"])
            }
            let ids = try await ben.ids(in: "crew/a")
            try await work.expectBatches("selection", of: names.count) {
                try await ben.run("move", ids, into: "ben:1").has(["status": "finished"])
            }
            for name in ["0.bin", "15.bin"] {
                for path in ["crew/copy/\(name)", "ben/\(name)"] {
                    expectTrue(try await ben.content(path) == text(name, age: 0), path)
                }
                try await expectEqual(
                    ben.versionSizes("ben/\(name)"), (0..<versions).map { size + $0 + 1 })
            }
        }
    }

    @Test(.ci) func `a long history moves whole among many files`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            // A full batch lists four versions of each file at first.
            try await ben.create(Self.names(CatalogLimits.filesPerCommand), in: "ben/a")
            for size in 6...14 {
                try await ben.expect(200, "PUT content/ben/a/7.bin", body: bytes(size))
            }
            try await ben.expect(200, "PATCH files/\(ben.id("ben/a"))", ["path": "crew/a"])
            try await expectEqual(ben.versionSizes("crew/a/7.bin"), (5...13).reversed())
        }
    }

    @Test func `a move takes the newest versions that fit into the target's allowance`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            try await ada.createTeam((ada, "editor"))
            for size in [10, 11, 12, 13, 1] {
                _ = try await ada.request("PUT content/crew/a.bin", body: bytes(size))
            }
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 30])
            try await ada.expect(200, "PATCH files/\(ada.id("crew/a.bin"))", ["path": "ada/a.bin"])
            try await expectEqual(ada.versionSizes("ada/a.bin"), [13, 12])
        }
    }

    @Test(.ci, arguments: [ClusterVersion.release03, .release04])
    func `files of every size move before and after the upgrade`(release: ClusterVersion) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release, settings.access.chunkBytes) = (1, release, 16 << 10)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let lent = try await ada.expect(201, "POST folders", ["path": "ada/lent"]).string("id")
            try await ada.grant("editor", on: lent, to: "ben")
            // The last has more chunks than one row.
            let sizes = [0, 100, 10_000, 100_000, 1_100_000]
            try await ben.create(sizes.map { "\($0).bin" }, in: "ben/a") { _ in "old" }
            for size in sizes {
                try await ben.expect(200, "PUT content/ben/a/\(size).bin", body: bytes(size))
            }
            let isBatched = Mutex(false)
            try #require(try testbed.node(0).meta).costs.observe { work, _, _ in
                if case .command(ChangeItems.rules.tag) = work { isBatched.withLock { $0 = true } }
            }
            try await ben.expect(200, "PATCH files/\(ben.id("ben/a"))", ["path": "\(lent)/a"])
            expectEqual(isBatched.withLock { $0 }, release == .release04)
            for size in sizes {
                let path = "ada/lent/a/\(size).bin"
                expectTrue(try await ada.get("content/\(path)").body == bytes(size), path)
                try await expectEqual(ben.versionSizes("\(lent)/a/\(size).bin"), [3])
            }
        }
    }

    @Test func `a copy in another drive keeps its checksums, and an MD5 if it may be compared`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let text = "123456789"
            try await ben.create("ben/a/plain", text)
            try await ben.expect(
                200, "PUT /ben/a/object", text: text,
                headers: ["x-amz-checksum-crc32c": "4waSgw=="])
            let begun = try await ben.expect(200, "POST /ben/a/parts?uploads")
            let id = try #require(try XMLElement.read(begun.body).first("UploadId")?.text)
            let upload = "/ben/a/parts?uploadId=\(id)"
            let etag = try await ben.expect(200, "PUT \(upload)&partNumber=1", text: text)
                .requiredHeader("etag")
            let part = "<Part><PartNumber>1</PartNumber><ETag>\(etag)</ETag></Part>"
            try await ben.expect(
                200, "POST \(upload)",
                text: "<CompleteMultipartUpload>\(part)</CompleteMultipartUpload>")
            try await ben.expect(201, "POST files/\(ben.id("ben/a"))/copy", ["path": "crew/a"])
            for (copy, like) in [("plain", "plain"), ("object", "object"), ("parts", "object")] {
                let head = try await ben.head("crew/a/\(copy)")
                expectEqual(head.etag, try await ben.head("ben/a/\(like)").etag, copy)
                expectEqual(head.etag.isMD5, like == "object", copy)
                let algorithms = head.checksums.map(\.algorithm)
                expectEqual(algorithms, copy == "object" ? [.crc32, .crc32c] : [.crc32], copy)
            }
        }
    }

    @Test func `after a transfer, cp looks at its target again and keeps errors apart`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create(["a/x", "b/x", "b/d/y", "t/other"], in: "ben")
            try await ben.withClient { client in
                let drives = try #require(client.drives)
                func operand(_ key: String) async throws -> DriveOperand {
                    try await DriveOperand(
                        RemotePath(bucket: "ben", key: key), typedAs: key, drives)
                }
                // For so many sources, it lists the target once.
                var copy = try await DriveCopy(
                    drives, to: RemotePath(bucket: "ben", key: "t/"), sourceCount: 32,
                    removing: false, isFiltered: false)
                _ = try await copy.run(operand("a/x"))
                try await ben.expect(200, "DELETE files/\(ben.id("ben/a/x"))")
                try await ben.create("ben/t/d/z")
                // The first `x` must go before the second, and fails.
                _ = try await copy.run(operand("b/x"))
                expectEqual(copy.failures.count, 1)
                let merge = try await copy.run(operand("b/d"))
                expectTrue(merge != nil, "the folder isn't merged into the new one")
            }
        }
    }

    @Test(.ci, arguments: [40, 400])
    func `the command line copies and moves named files in batches`(count: Int) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create(Self.names(count), in: "ben/a")
            let work = try ItemWork(of: ben)
            for (target, isMove) in [("b/", false), ("c/", true)] {
                try await work.expectBatches(target, of: count) {
                    try await ben.withClient { client in
                        let drives = try #require(client.drives)
                        let paths = Self.names(count).map {
                            RemotePath(bucket: "ben", key: "a/\($0)")
                        }
                        var lookup = try await DriveLookup(paths, drives)
                        var copy = try await DriveCopy(
                            drives, to: RemotePath(bucket: "ben", key: target), sourceCount: count,
                            removing: isMove, isFiltered: false)
                        for path in paths {
                            _ = try await copy.run(lookup.operand(path, typedAs: path.key))
                        }
                        try await copy.finish()
                        expectEqual(copy.rest.count, 0)
                    }
                }
            }
            for (folder, files) in [("a", 0), ("b", count), ("c", count)] {
                try await ben.get("files?path=ben/\(folder)").has(["files": .integer(files)])
            }
        }
    }

    @Test func `a refusal in the middle of a batch fails only its own item`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create(Self.names(4), in: "ben/a")
            let ids = try await ben.ids(in: "ben/a")
            try await ben.expect(200, "LOCK /dav/ben/a/1.bin", text: DAVClient.lockInfo)
            expectEqual(try await ben.apply("delete", to: ids), [200, 423, 200, 200])
            try await ben.create(["2.bin"], in: "ben/a")
            expectEqual(try await ben.apply("restore", to: ids), [200, 200, 200, 200])
            try await expectEqual(
                ben.names(in: ben.id("ben/a")).sorted(),
                ["0.bin", "1.bin", "2 (restored).bin", "2.bin", "3.bin"])
        }
    }

    @Test func `a moved selection keeps versions, ends links, and leaves what it can't move`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ben.create(Self.names(6), in: "ben/a")
            let ids = try await ben.ids(in: "ben/a")
            try await ben.expect(200, "PUT content/ben/a/1.bin", text: "newer")
            let linked = try await ben.id("ben/a/2.bin")
            _ = try await ben.link(linked)
            try await ben.expect(200, "LOCK /dav/ben/a/3.bin", text: DAVClient.lockInfo)
            // It is equal to ben's file in every way, but isn't the job's copy.
            try await ben.create(["4.bin"], in: "crew")
            let job = try await ben.run("move", ids, into: "crew:1").has(["status": "failed"])
            expectTrue(job.string("detail").hasPrefix("Moved 4 of 6"), job.string("detail"))
            try await expectEqual(ben.names(in: ben.id("ben/a")), ["3.bin", "4.bin"])
            try await expectEqual(ben.names(in: "crew:1"), Self.names(6).filter { $0 != "3.bin" })
            let versions = try await ben.get("files/\(ben.id("crew/1.bin"))/versions")
            expectEqual(versions.list("versions").count, 1)
            try await ben.expect(200, "POST trash/\(linked)/restore")
            try await ben.get("files/\(linked)/links").has(["links": []])
            let reads = try await ben.auditLog("ben").filter { $0.hasPrefix("read ben ") }
            expectEqual(reads.sorted(), [0, 1, 2, 4, 5].map { "read ben \($0).bin" })
        }
    }

    @Test func `a move into a drive that fills up deletes only what has arrived`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            try await ada.createTeam((ada, "editor"))
            try await ada.create(Self.names(6), in: "crew/a") { _ in "0123456789" }
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 35])
            let job = try await ada.run("move", ada.ids(in: "crew/a"), into: "ada:1")
            expectTrue(job.string("detail").hasPrefix("Moved 3 of 6"), job.string("detail"))
            try await expectEqual(ada.names(in: "ada:1"), ["0.bin", "1.bin", "2.bin"])
            try await expectEqual(ada.names(in: ada.id("crew/a")), ["3.bin", "4.bin", "5.bin"])
        }
    }
}
