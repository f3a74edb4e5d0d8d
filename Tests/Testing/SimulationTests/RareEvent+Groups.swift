import Catalog
import ClusterClient
import Formats
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing
import Wire

// MARK: Replicas far behind

extension RareEvent {
    static let streamReset = RareEvent(
        "an edge clears its cache when its invalidation stream is reset",
        "holdfast_stream_resets_total", on: { try Testbed.withShortLogs(seed: 19) }
    ) { testbed in
        let early = try key("early")
        try await testbed.retry { await $0.put(early, bytes(100), through: testbed[0]) }
        let away = try await testbed.leaveBehind { machine in
            // The edge's cache and stream position survive the partition.
            try await testbed.retry { await $0.get(early, through: machine) }
            testbed.simulator.network.isolate(machine)
            // Messages to it are only delayed until its connections time out.
            try await testbed.simulator.loop.sleep(for: .seconds(5))
        }
        try await testbed.retry { await $0.put(early, bytes(100, 2), through: testbed[0]) }
        testbed.simulator.network.heal()
        try await testbed.wait("a snapshot is installed") {
            $0.sum(of: "holdfast_snapshots_installed_total") > 0
        }
        let found = try await testbed.retry { await $0.get(early, through: away) }
        expectEqual(found.body, bytes(100, 2))
        try await testbed.wait("the edge resets its stream") {
            $0.sum(of: "holdfast_stream_resets_total") > 0
        }
    }
}

extension Testbed {
    /// Returns a cluster whose logs retain very little for a slow voter.
    fileprivate static func withShortLogs(seed: UInt64) throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.log.entriesKeptForSlow = 8
        settings.log.bytesKeptForSlow = 4 << 10
        return try Testbed(seed: seed, settings)
    }

    /// Takes a follower away, writes until it can no longer catch up from the log, and returns it.
    fileprivate func leaveBehind(
        _ takeAway: (SimulatedNode) async throws -> Void
    ) async throws -> SimulatedNode {
        let leader = try await self.leader()
        let away = try #require(self.others(than: leader).last)
        let edge = try #require(self.others(than: leader).first)
        try await takeAway(away)
        for number in 0..<80 {
            let name = try key("object \(number)")
            try await self.retry {
                await $0.put(name, bytes(2_000, UInt64(number)), through: edge)
            }
        }
        return away
    }
}

// MARK: Clocks

extension RareEvent {
    static let clockHandover = RareEvent(
        "a leader with a wrong clock transfers leadership",
        "holdfast_clock_leadership_transfers_total", on: { try Testbed(seed: 22) }
    ) { testbed in
        try await testbed.wait("all clocks are synchronized") { testbed in
            testbed.cluster.machines.allSatisfy {
                testbed.cluster.node(on: $0)?.cluster.clock.knownClocks == 5
            }
        }
        try await testbed.leader().jumpWallClock(by: .seconds(3_600))
        try await testbed.wait("leadership is transferred") {
            $0.sum(of: "holdfast_clock_leadership_transfers_total") > 0
        }
    }
}

// MARK: Stale caches and routing

extension RareEvent {
    static let fillRefused = RareEvent(
        "a read that races with an invalidation is not cached",
        "holdfast_fills_refused_total", on: { try Testbed(seed: 26) }
    ) { testbed in
        // A reply must be able to take longer than the invalidation of the next change.
        testbed.simulator.network.conditions.delay = .microseconds(50)...(.milliseconds(5))
        let contended = try key("contended")
        try await testbed.retry { await $0.put(contended, bytes(100), through: testbed[0]) }
        let client = testbed.client
        let loop = testbed.simulator.loop
        for _ in 0..<10 where testbed.sum(of: "holdfast_fills_refused_total") == 0 {
            await withDiscardingTaskGroup { group in
                for number in 0..<120 {
                    group.addTask {
                        do { try await loop.sleep(for: .milliseconds(5 * number)) } catch { return }
                        _ = await client.put(
                            contended, bytes(100, UInt64(number)), through: testbed[number % 2])
                    }
                }
                // Each of three edges gets a read every 0.2 ms.
                for number in 0..<9_000 {
                    group.addTask {
                        do { try await loop.sleep(for: .microseconds(67 * number)) } catch {
                            return
                        }
                        _ = await client.get(contended, through: testbed[2 + number % 3])
                    }
                }
            }
        }
        // Every edge sees the last write.
        try await testbed.retry { await $0.put(contended, bytes(100, 999), through: testbed[0]) }
        try await testbed.expect([contended: bytes(100, 999)])
    }
}

extension RareEvent {
    static let staleSlot = RareEvent(
        "a group refuses requests for a slot that it does not own",
        "holdfast_cluster_stale_slots_total", on: { try Testbed(seed: 21) }
    ) { testbed in
        let made = SimulatedClient(testbed.cluster, bucket: try #require(BucketName("simulated")))
        let right = try await testbed.groupTable()
        let wrong = right.slots.map { assignment in
            let isWrong = assignment.slots.contains(made.bucket.slot)
            let stranger = right.slots.first { $0.group != assignment.group }?.group
            return SlotAssignment(
                slots: assignment.slots,
                group: isWrong ? stranger ?? assignment.group : assignment.group)
        }
        try await testbed.setGroupTable(
            GroupTable(version: right.version + 1, groups: right.groups, slots: wrong))
        let edge = testbed[1]
        let misled = try testbed.node(1).cluster
        try await testbed.wait("the edge has the wrong table") { _ in
            misled.group(owning: made.bucket.slot) != right.group(owning: made.bucket.slot)
        }
        testbed.simulator.loop.spawn {
            do {
                try await testbed.wait("a refusal") {
                    $0.sum(of: "holdfast_cluster_stale_slots_total") > 0
                }
                try await testbed.setGroupTable(
                    GroupTable(
                        version: right.version + 2, groups: right.groups, slots: right.slots))
            } catch { Issue.record(error) }
        }
        // A single request is redirected to the right group, and is neither lost nor misapplied.
        guard case .success = await made.createBucket(through: edge) else {
            Issue.record("the bucket was not created")
            return
        }
        let name = try key("there")
        try await testbed.retry { _ in await made.put(name, bytes(100), through: edge) }
    }
}

extension Testbed {
    fileprivate func groupTable() async throws -> GroupTable {
        let node = try self.node(0)
        let environment = self[0].environment
        let answer: CatalogAnswer?? = await self.cluster.run(on: self[0]) {
            do throws(ClusterError) {
                return try await node.cluster.query(
                    AnyQuery(GroupTableQuery()), in: .system, freshness: .linearizable,
                    deadline: environment.now + .seconds(10))
            } catch { return nil }
        }
        guard let table = (answer ?? nil)?.found(by: GroupTableQuery.self) else {
            throw Timeout(reason: "no table")
        }
        return table
    }

    /// Proposes a group table on the leader of group 0.
    fileprivate func setGroupTable(_ table: GroupTable) async throws {
        let leader = try #require(await self.cluster.leader(of: .system))
        let meta = try #require(self.cluster.node(on: leader)?.meta)
        let set = SetGroupTable(expected: table.version - 1, table: table)
        let answer: ProposeResponse?? = await self.cluster.run(on: leader) {
            await meta.propose(
                ProposeRequest(group: .system, encoded: [CatalogCommand(set).encoded]))
        }
        guard
            (answer ?? nil)?.results == [
                CommandResult(SetGroupTable.Outcome.groupTableSet(version: table.version))
            ]
        else {
            throw Timeout(reason: "\(answer as Any)")
        }
    }
}

// MARK: Editing together

extension RareEvent {
    static let relayEviction = RareEvent(
        "a user who fills a file's channel loses an editor to another user",
        "holdfast_relay_evictions_total",
        on: {
            var settings = SimulatedClusterSettings()
            settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
            return try Testbed(seed: 27, settings)
        }
    ) { testbed in
        let ada = try await APIClient(testbed, "ada")
        let ben = try await APIClient(testbed, "ben")
        let file = try await ada.expect(201, "PUT content/ada/notes.md", text: "x").string("id")
        try await ada.expect(
            201, "POST files/\(file)/grants", ["username": "ben", "role": "editor"])
        let line = "GET files/\(file)/relay"
        // Releasing a request would close its socket.
        var editors: [OpenRequest] = []
        defer { withExtendedLifetime(editors) {} }
        for _ in 0..<RelayMember.maxCount {
            editors.append(try await OpenRequest(ada, line, headers: OpenRequest.upgrade))
            let count = UInt64(editors.count)
            try await testbed.wait("an editor joins") {
                $0.sum(of: "holdfast_relay_members") == count
            }
        }
        expectEqual(testbed.sum(of: "holdfast_relay_evictions_total"), 0)
        editors.append(try await OpenRequest(ben, line, headers: OpenRequest.upgrade))
        try await testbed.wait("an editor is evicted") {
            $0.sum(of: "holdfast_relay_evictions_total") == 1
        }
        expectEqual(testbed.sum(of: "holdfast_relay_members"), UInt64(RelayMember.maxCount))
    }
}
