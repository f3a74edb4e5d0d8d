import Backup
import Catalog
import ClusterClient
import Cryptography
import EdgeNode
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Mail
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Each test backs up one simulated cluster, and restores it into another.
@Suite struct RestoreTests {
    /// What the old cluster's users saw.
    private struct Past: Sendable {
        let fixture: RestoreFixture
        let responses: [String: String]
        let token: String
        let restoreGeneration: (token: String, fingerprint: String?)
        let auditLog: [String]
        /// The files that the writer had stored before the backup began.
        let acknowledged: Int
        /// A file that was created after the backup.
        let lost: JSONValue
    }

    @Test(.long)
    func `a backup under load restores every feature into a cluster of another size`() throws {
        let store = BackupStore()
        let past = try Self.cluster(nodes: 3, seed: 1, hasAllSlots: true) { testbed in
            try await Self.useAndBackUp(testbed, to: store)
        }
        try Self.cluster(nodes: 5, seed: 2, hasAllSlots: true) { testbed in
            _ = try await store.restore(into: testbed).get()
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            let ada = try await APIClient(testbed, "ada", token: "").signIn()
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            let responses = try await past.fixture.read(ada: ada, ben: ben)
            expectEqual(responses.count, past.responses.count)
            for (request, response) in past.responses {
                expectEqual(responses[request], response, request)
            }
            expectTrue(Set(past.auditLog).isSubset(of: try await ben.auditLog("ben")))
            try await Self.expectCredentials(of: past, ben)
            try await Self.expectNewGeneration(after: past, ben)

            // The writer's files are those of one moment.
            let writer = try await APIClient(testbed, "writer", token: "").signIn().at(4)
            let count = try await writer.names(in: "writer:1").count
            expectTrue(count >= past.acknowledged)
            for number in 0..<count {
                expectEqual(
                    try await writer.get("content/writer/\(number)").body, Self.body(number))
            }
        }
    }

    @Test func `a restored cluster rebuilds its global index`() throws {
        let store = BackupStore()
        try Self.cluster(nodes: 1, seed: 1) { testbed in
            _ = try await APIClient(testbed, "ben")
            try await store.backUp(testbed)
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            func violations() async throws -> [String] {
                try await IndexChecker.violations(of: testbed.cluster, through: [testbed[0]])
            }
            expectEqual(try await violations(), [])
            _ = try await store.restore(into: testbed).get()
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            expectEqual(try await ben.get("directory?q=be").rows("results", "name"), ["ben"])
            expectEqual(try await violations(), [])
        }
    }

    @Test func `the drives of an earlier release are migrated within seconds of a restore`() throws
    {
        @Sendable func isMigrated(in testbed: Testbed) throws -> Bool? {
            let (node, drive) = (try testbed.node(0), try #require(BucketName("ben")))
            let group = try #require(node.cluster.group(owning: drive.slot))
            let store = try #require(node.meta?.states[group]?.store.base as? SimulatedStore)
            var row: Drive?
            try store.inspect { row = try CatalogView($0).drive(drive).row() }
            return row?.isMigrated
        }
        let store = BackupStore()
        try Self.cluster(nodes: 1, seed: 1, release: .release03) { testbed in
            _ = try await APIClient(testbed, "ben")
            try await store.backUp(testbed)
            expectEqual(try isMigrated(in: testbed), false)
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            // The leaders finish their first pass before the restore.
            try await testbed.simulator.loop.sleep(for: .seconds(11))
            _ = try await store.restore(into: testbed).get()
            try await testbed.simulator.loop.sleep(for: .seconds(7))
            expectEqual(try isMigrated(in: testbed), true)
        }
    }

    @Test func `a restored cluster reports its usage, and keeps counting`() throws {
        let store = BackupStore()
        try Self.cluster(nodes: 1, seed: 1) { testbed in
            try await APIClient(testbed, "ben").create("ben/a.pdf", "12345")
            try await store.backUp(testbed)
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            _ = try await store.restore(into: testbed).get()
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            try await ben.create("ben/b.zip")
            expectEqual(
                try await UsageChecker.violations(of: testbed.cluster, through: [testbed[0]]), [])
            expectEqual(
                try await ben.get("drives/ben/usage").rows("types", "type"), ["pdf", "archive"])
        }
    }

    @Test(arguments: [5, 200_000])
    func `a restored file has its editing state, and knows its saves`(stateBytes: Int) throws {
        let (store, state) = (BackupStore(), String(repeating: "s", count: stateBytes))
        let (url, lost) = try Self.cluster(nodes: 1, seed: 1) { testbed -> (String, String) in
            let ben = try await APIClient(testbed, "ben")
            let url = "files/\(try await ben.create("ben/a.txt"))/text?"
            var etag = try await ben.get(url).string("etag")
            etag = try await ben.saveText(200, "a", state, at: url, over: etag, id: 1).string(
                "etag")
            try await store.backUp(testbed)
            return (
                url, try await ben.saveText(200, "b", at: url, over: etag, id: 2).string("etag")
            )
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            _ = try await store.restore(into: testbed).get()
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            let opened = try await ben.get(url)
            expectEqual(opened.string("state"), Base64.encode(Array(state.utf8)))
            opened.has(["content": "YQ==", "save_ids": ["0000000000000001"]])
            try await ben.saveText(412, "c", at: url, over: lost, id: 3)
            try await ben.saveText(200, "c", at: url, over: opened.string("etag"), id: 3)
        }
    }

    @Test func `a restored cluster sends no old mail, and accepts no old link`() throws {
        let store = BackupStore()
        let token = try Self.cluster(nodes: 1, seed: 1) { testbed in
            let world = try await MailFixture(testbed)
            try await world.askForReset()
            let token = try await world.mail("Reset your password").token
            world.server.set(.fail(.unreachable))
            try await world.askForReset()
            try await store.backUp(testbed)
            return token
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            testbed.simulator.network.names["smtp.example.com"] = ["93.184.216.99"]
            _ = try await store.restore(into: testbed).get()
            let client = APIClient(testbed, "ben", token: "").anonymous
            try await client.wait(.seconds(12))
            expectEqual(testbed.cluster.mailServer.received.count, 0)
            try await client.expect(
                410, "PUT password-reset",
                ["username": "ben", "token": token, "password": "brand new"])
            try await client.expect(204, "POST password-reset", ["username": "ben"])
            try await client.eventually { testbed.cluster.mailServer.received.count == 1 }
        }
    }

    private static func useAndBackUp(_ testbed: Testbed, to store: BackupStore) async throws -> Past
    {
        let (ada, ben) = (try await APIClient(testbed, "ada"), try await APIClient(testbed, "ben"))
        let writer = try await ada.addUser("writer").at(1)
        let fixture = try await RestoreFixture(ada: ada, ben: ben)
        let responses = try await fixture.read(ada: ada, ben: ben)
        let auditLog = try await ben.auditLog("ben")
        final class Counter: Sendable { let value = Mutex(0) }
        let written = Counter()
        let acknowledged = try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                for number in 0..<40 {
                    let line = "PUT content/writer/\(number)"
                    try await writer.expect(201, line, body: Self.body(number))
                    written.value.withLock { $0 += 1 }
                }
            }
            let slot = try #require(UserName("ben")).slot
            let owner = try #require(try testbed.node(0).cluster.group(owning: slot))
            let other = GroupID(owner.rawValue % 4 + 1)
            _ = await testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: other)
            try await testbed.wait("the writer is busy") { _ in written.value.withLock { $0 >= 5 } }
            let acknowledged = written.value.withLock { $0 }
            try await store.backUp(testbed)
            try await group.waitForAll()
            return acknowledged
        }
        return try await Past(
            fixture: fixture, responses: responses, token: ben.token,
            restoreGeneration: Self.restoreGeneration(ben),
            auditLog: auditLog, acknowledged: acknowledged, lost: ben.put("ben/lost", "lost"))
    }

    private static func expectCredentials(of past: Past, _ ben: APIClient) async throws {
        let (testbed, fixture) = (ben.testbed, past.fixture)
        try await APIClient(testbed, "ben", token: past.token).expect(401, "GET me")
        try await ben.anonymous.expect(403, "GET \(fixture.signedURL)")
        for name in ["cleo", "dan", "gone"] {
            let account: JSONValue = ["username": "\(name)", "password": "\(APIClient.password)"]
            try await ben.anonymous.expect(401, "POST sessions", account)
        }
        try await APIClient(testbed, "cleo", token: "").signIn(["code": fixture.code(ben)])
        try await ben.anonymous.call(
            "POST", "/v1/invitations",
            ["username": "eve", "token": "\(fixture.invitation)", "password": "battery staple"])
        try await ben.expect(
            200, "PUT uploads/\(fixture.upload)/chunks/1", body: RestoreFixture.uploaded.parts()[0]
        )
        expectTrue(try await ben.get("content/ben/late").body == RestoreFixture.uploaded)
    }

    private static func expectNewGeneration(after past: Past, _ ben: APIClient) async throws {
        let restoreGeneration = try await Self.restoreGeneration(ben)
        expectTrue(
            restoreGeneration.fingerprint != nil
                && restoreGeneration.fingerprint != past.restoreGeneration.fingerprint)
        try await ben.expect(409, "GET changes?restore_generation=\(past.restoreGeneration.token)")
            .hasCode("drive-restored")
        try await ben.get("changes?restore_generation=\(restoreGeneration.token)")
        let next = try await ben.put("ben/next", "next")
        try await ben.expect(404, "GET files/\(past.lost.string("id"))")
        let changes = [past.lost, next].compactMap { UInt128($0.string("change")) }
        expectTrue(changes.count == 2 && changes[0] < changes[1])
    }

    private static func restoreGeneration(_ ben: APIClient) async throws -> (
        token: String, fingerprint: String?
    ) {
        let dav = DAVClient(ben, root: "/remote.php/dav/files/ben/").with(password: ben.token)
        let fingerprint = try await dav.item("", "oc:data-fingerprint")["oc:data-fingerprint"]
        let token = try await ben.get("changes").string("restore_generation")
        return (token, fingerprint)
    }

    @Test(.full) func `an interrupted restore serves nothing, and the next run continues it`()
        throws
    {
        let store = try Self.backUpFiles(count: 80)
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            let ben = APIClient(testbed, "ben", token: "")
            let first = try await store.restore(into: testbed, failsAfterFirstBatch: true)
            expectEqual(first, .failure(.storage("unplugged")))
            let account: JSONValue = ["username": "ben", "password": "\(APIClient.password)"]
            try await ben.expect(503, "POST sessions", account)
            // By now the stores would have deleted the first chunks, had they been orphans.
            try await ben.wait(.seconds(40))
            expectTrue(try testbed.node(0).cluster.isRestoring)

            let second = try #require(try await store.restore(into: testbed).get())
            expectTrue((1..<40).contains(second.chunks), "\(second)")
            expectEqual(try await store.restore(into: testbed), .success(nil))
            let user = try await ben.signIn()
            for number in 0..<80 {
                expectEqual(try await user.get("content/ben/\(number)").body, Self.body(number))
            }
        }
    }

    @Test(.long) func `a lost store is removed only after the restore has finished`() throws {
        let store = try Self.backUpFiles(count: 80)
        try Self.cluster(nodes: 5, seed: 2) { testbed in
            let first = try await store.restore(into: testbed, failsAfterFirstBatch: true)
            expectEqual(first, .failure(.storage("unplugged")))
            let cluster = testbed.cluster
            let node = cluster.nodeID(of: testbed[4])
            cluster.lose(testbed[4])
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            var refusal = ""
            do { try await cluster.remove(node, isLost: true, by: cluster.makeOperator()) } catch {
                refusal = "\(error)"
            }
            expectTrue(refusal.contains("during a restore"))

            _ = try await store.restore(into: testbed).get()
            try await cluster.remove(node, isLost: true, by: cluster.makeOperator())
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            for number in 0..<80 {
                expectEqual(try await ben.get("content/ben/\(number)").body, Self.body(number))
            }
        }
    }

    @Test(.long) func `a restore that has too few stores left finishes with a new one`() throws {
        let store = try Self.backUpFiles(count: 80)
        try Self.cluster(nodes: 4, seed: 2) { testbed in
            let first = try await store.restore(into: testbed, failsAfterFirstBatch: true)
            expectEqual(first, .failure(.storage("unplugged")))
            // Lost stores count until their removal, so each write still needs three copies.
            let cluster = testbed.cluster
            for machine in [testbed[2], testbed[3]] { cluster.lose(machine) }
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            try await cluster.addNode(.store, zone: "c", by: cluster.makeOperator())
            try await testbed.simulator.loop.sleep(for: .seconds(20))

            _ = try await store.restore(into: testbed).get()
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            for number in 0..<80 {
                expectEqual(try await ben.get("content/ben/\(number)").body, Self.body(number))
            }
        }
    }

    @Test func `the configuration's secrets are restored under the new master key`() throws {
        let store = BackupStore()
        try Self.cluster(nodes: 1, seed: 1) { testbed in
            try await testbed.configure(.mail, ["password": "hunter2"])
            try await store.backUp(testbed)
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            _ = try await store.restore(into: testbed).get()
            expectEqual(try await MailFixture.secret(testbed), "hunter2")
        }
    }

    @Test func `a chunk that is garbled only once is restored`() throws {
        let store = try Self.backUpFiles(count: 1)
        store.garblesNextChunk.withLock { $0 = true }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            let totals = try #require(try await store.restore(into: testbed).get())
            expectEqual([totals.damagedChunks, totals.omittedFiles], [1, 0])
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            expectEqual(try await ben.get("content/ben/0").body, Self.body(0))
        }
    }

    @Test func `another backup replaces the rows of an interrupted restore`() throws {
        let (first, second) = (try Self.backUpFiles(count: 80), try Self.backUpFiles(count: 2))
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            let outcome = try await first.restore(into: testbed, failsAfterFirstBatch: true)
            expectEqual(outcome, .failure(.storage("unplugged")))
            expectEqual(try await second.restore(into: testbed).get()?.chunks, 2)
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            expectEqual(try await ben.names(in: "ben:1"), ["0", "1"])
            expectEqual(try await ben.get("content/ben/1").body, Self.body(1))
        }
    }

    @Test func `a cluster in use refuses a restore, and keeps working`() throws {
        let store = try Self.backUpFiles(count: 1)
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            let ben = try await APIClient(testbed, "ben")
            expectEqual(
                try await store.restore(into: testbed), .failure(.restoreRefused(.notEmpty)))
            try await ben.create("ben/file")
            _ = try await testbed.retry { await $0.createBucket(through: testbed[0]) }
        }
    }

    @Test func `a cluster of an earlier version refuses a restore, and keeps working`() throws {
        let store = try Self.backUpFiles(count: 1)
        try Self.cluster(nodes: 1, seed: 2, release: .release03) { testbed in
            expectEqual(
                try await store.restore(into: testbed),
                .failure(.restoreRefused(.upgradeRequired(ClusterVersion.supported.upperBound))))
            try await APIClient(testbed, "ben").create("ben/file")
        }
    }

    // MARK: Clusters

    private static func body(_ number: Int) -> [UInt8] { bytes(5_000, UInt64(number)) }

    @Test func `a restored webhook keeps its secret, and sends nothing old`() throws {
        let store = BackupStore()
        let secret = try Self.cluster(nodes: 1, seed: 1) { testbed in
            let ben = try await APIClient(testbed, "ben")
            let secret = try await ben.addWebhook(on: "ben:1").string("secret")
            try await ben.create("ben/in a message")
            try await ben.wait(.seconds(2))
            try await ben.create("ben/after the cursor")
            try await store.backUp(testbed)
            return secret
        }
        try Self.cluster(nodes: 1, seed: 2) { testbed in
            let receiver = try await APIClient(testbed, "ben", token: "").receiver()
            _ = try await store.restore(into: testbed).get()
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            let ben = try await APIClient(testbed, "ben", token: "").signIn()
            try await ben.create("ben/new")
            try await ben.wait(.seconds(2))
            expectEqual(receiver.paths, ["new"])
            receiver.expectSigned(with: secret)
        }
    }

    private static func backUpFiles(count: Int) throws -> BackupStore {
        let store = BackupStore()
        try Self.cluster(nodes: 1, seed: 1) { testbed in
            let ben = try await APIClient(testbed, "ben")
            for number in 0..<count {
                try await ben.expect(201, "PUT content/ben/\(number)", body: Self.body(number))
            }
            try await store.backUp(testbed)
        }
        return store
    }

    /// Runs a scenario on an empty cluster, whose clocks start ten minutes later with each seed.
    private static func cluster<Value: Sendable>(
        nodes: Int, seed: UInt64, hasAllSlots: Bool = false,
        release: ClusterVersion = ClusterVersion.supported.upperBound,
        _ scenario: @escaping @Sendable (Testbed) async throws -> Value
    ) throws -> Value {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodes
        settings.release = release
        settings.hasAllSlots = hasAllSlots
        settings.buckets += ["ada", "ben", "root"].compactMap { BucketName($0) }
        if !hasAllSlots { MailFixture.setSite(in: &settings) }
        settings.sweep.uploadTimeout = .seconds(86_400)
        let testbed = try Testbed(seed: seed, settings)
        for machine in testbed.cluster.machines + [testbed.cluster.clientMachine] {
            machine.jumpWallClock(by: .seconds(600 * seed))
        }
        let result = Shared<Value?>(nil)
        testbed.run(within: .seconds(900), createsBucket: false) { testbed in
            let value = try await scenario(testbed)
            result.value.withLock { $0 = value }
        }
        return try #require(result.value.withLock { $0 })
    }
}

private final class Shared<Value: Sendable>: Sendable {
    let value: Mutex<Value>
    init(_ value: Value) { self.value = Mutex(value) }
}
