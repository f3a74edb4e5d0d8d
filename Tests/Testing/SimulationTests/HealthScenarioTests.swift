import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import Health
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// Tests that outages reach the status and the files API in time.
struct HealthScenarioTests {
    /// Five nodes, with a slot for the administrator.
    private static var settings: SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.buckets += ["ada"].compactMap { BucketName($0) }
        return settings
    }

    private static func failing(_ testbed: Testbed) throws -> [HealthCheck] {
        try #require(HealthMonitor(try testbed.node(0).cluster).latest).problems.map(\.check)
    }

    @Test(.full, arguments: [CrashKind.killed, .powerCut])
    func `losing three of five nodes shows within seven seconds, and so does their return`(
        kind: CrashKind
    ) throws {
        try Testbed(Self.settings).run { testbed in
            let token = try await testbed.signIn(try #require(UserName("ada")))
            try await testbed.simulator.loop.sleep(for: .seconds(10))
            try expectEqual(Self.failing(testbed), [])

            for index in 2...4 {
                if kind == .powerCut { testbed[index].powerCut() } else { testbed[index].crash() }
            }
            try await testbed.simulator.loop.sleep(for: .seconds(7))
            try expectEqual(Self.failing(testbed), [.noQuorum, .nodeDown])
            let response = await testbed.send(.get, "/v1/cluster", [], token: token, at: testbed[0])
            expectEqual(response?.text.contains("no-quorum"), true)
            expectEqual(response?.text.contains("no answer from metadata groups 0,1"), true)
            let status = try await testbed.status()
            expectEqual(
                status.nodes.map { $0.staleSeconds != nil }, [false, false, true, true, true])

            for index in 2...4 { testbed.cluster.restart(testbed[index]) }
            try await testbed.simulator.loop.sleep(for: .seconds(7))
            try expectEqual(Self.failing(testbed).filter { $0 != .copiesMissing }, [])
            // The restarted stores also check their holdings.
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            try expectEqual(Self.failing(testbed), [])
        }
    }

    @Test(.ci) func `the status doubts a restored store until it has reported its loss`() throws {
        var settings = Self.settings
        settings.maintenance.pullPeriod = .seconds(5)
        try Testbed(settings).run { testbed in
            let (ada, machine) = (try await APIClient(testbed, "ada"), testbed[4])
            let snapshot = machine.snapshotDisk()
            for name in 1...8 {
                try await ada.put("ada/\(name)", String(repeating: "\(name)", count: 100_000))
            }
            try await ada.wait(.seconds(3))
            let chunks = try #require(try await testbed.status().nodes[4].report?.store?.chunks)
            machine.crash()
            try await ada.wait(.seconds(7))
            machine.restoreDisk(snapshot)
            testbed.cluster.restart(machine)

            let monitor = HealthMonitor(try testbed.node(0).cluster)
            while monitor.latest?.isDegraded == true {
                try await ada.wait(.milliseconds(100))
            }
            #expect(chunks > 0)
            try expectEqual(testbed.node(4).maintenance?.counters.lost.value, chunks)
        }
    }

    @Test(.ci) func `after writes while one of five nodes is down, another may still fail`() throws
    {
        try Testbed(Self.settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            testbed[4].crash()
            try await ada.wait(.seconds(7))
            for name in 1...8 {
                try await ada.put("ada/\(name)", String(repeating: "\(name)", count: 100_000))
            }
            while try await testbed.status().repairs.copiesPending == 0 {
                try await ada.wait(.seconds(1))
            }
            expectEqual(try await testbed.status().toleratedLosses, 1)
        }
    }

    @Test(.ci) func `missing copies remain a problem while a new leader counts them`() throws {
        var settings = Self.settings
        // With three stores, none can take over the copies of one that is down.
        settings.nodeCount = 3
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            testbed[2].crash()
            try await ada.wait(.seconds(7))
            try await ada.put("ada/file", String(repeating: "x", count: 100_000))
            while try await testbed.status().repairs.copiesPending == 0 {
                try await ada.wait(.seconds(1))
            }
            try await ada.wait(ReportTable.period * 2)
            testbed[1].crash()
            try await ada.wait(.seconds(7))
            testbed.cluster.restart(testbed[1])
            let monitor = HealthMonitor(try testbed.node(0).cluster)
            try #require(monitor.latest?.hasCountedCopies == false)
            while monitor.latest?.hasCountedCopies == false {
                try #require(try Self.failing(testbed).contains(.copiesMissing))
                try await ada.wait(.milliseconds(100))
            }
            testbed.cluster.restart(testbed[2])
            try await ada.wait(.seconds(30))
            try expectEqual(Self.failing(testbed), [])
        }
    }

    @Test(.full) func `the API calls no group counted while a store checks its holdings`() throws {
        var settings = Self.settings
        settings.maintenance.pullPeriod = .seconds(5)
        try Testbed(settings).run { testbed in
            let token = try await testbed.signIn(try #require(UserName("ada")))
            for isChecking in [true, false] {
                try await testbed.simulator.loop.sleep(for: .seconds(40))
                if isChecking { try testbed.node(4).maintenance?.checkHoldingsSoon() }
                let sent = await testbed.send(.get, "/v1/cluster", [], token: token, at: testbed[0])
                expectEqual(sent?.text.contains(#""uncounted_groups":0"#), !isChecking)
            }
        }
    }

    @Test(.full) func `the status is degraded for as long as a removed node is a voter`() throws {
        try Testbed(SimulatedClusterSettings()).run { testbed in
            let (cluster, loop) = (testbed.cluster, testbed.simulator.loop)
            let lost = cluster.nodeID(of: testbed[4])
            cluster.lose(testbed[4])
            try await loop.sleep(for: .seconds(6))
            try await cluster.remove(lost, isLost: true, by: cluster.makeOperator())

            let detail = "node \(lost) was removed, and its votes are still being reassigned"
            var (status, warnings) = (try await testbed.status(), 0)
            while status.groups.contains(where: { $0.voters.contains(lost.rawValue) }) {
                if !status.nodes.contains(where: { $0.id == lost.rawValue }) {
                    try #require(status.problems.flatMap(\.details).contains(detail))
                    warnings += 1
                }
                try await loop.sleep(for: .milliseconds(50))
                status = try await testbed.status()
            }
            #expect(warnings > 0)
            #expect(!status.problems.flatMap(\.details).contains(detail))
        }
    }

    @Test func `a node that has recorded its own removal doesn't start again`() throws {
        try Testbed(SimulatedClusterSettings()).run { testbed in
            let line = "\(testbed.cluster.nodeID(of: testbed[0])) removed\n"
            let environment = testbed[0].environment
            let isWritten = await testbed.cluster.run(on: testbed[0]) {
                await environment.blocking(.disk) {
                    (try? environment.files.replace("/identity/nodes", with: Array(line.utf8)))
                        != nil
                }
            }
            try #require(isWritten == true)
            testbed[0].crash()
            testbed.cluster.restart(testbed[0])
            try await testbed.wait("it refuses") { $0.cluster.startError(on: $0[0]) != nil }
            let error = try #require(testbed.cluster.startError(on: testbed[0]))
            #expect(error.description.contains("node 1 was removed"))
        }
    }

    @Test func `a store whose free space is all reserved has none to show, and says so`() throws {
        var settings = Self.settings
        (settings.nodeCount, settings.reserveBytes) = (1, settings.diskBytes)
        try Testbed(settings).run { testbed in
            let token = try await testbed.signIn(try #require(UserName("ada")))
            let response = await testbed.send(.get, "/v1/cluster", [], token: token, at: testbed[0])
            expectEqual(response?.text.contains("node 1 is full, and refuses uploads"), true)
            expectEqual(response?.text.contains(#""free":0,"#), true)
        }
    }

    @Test func `a deleted object's space is counted while it awaits deletion`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.sweep.grace) = (1, .seconds(3_600))
        try Testbed(settings).run { testbed in
            let (kept, deleted) = (try key("kept"), try key("deleted"))
            try await testbed.retry { await $0.put(kept, bytes(200_000, 1), through: testbed[0]) }
            try await testbed.retry {
                await $0.put(deleted, bytes(100_000, 2), through: testbed[0])
            }
            try await testbed.retry { await $0.delete(deleted, through: testbed[0]) }
            try await testbed.simulator.loop.sleep(for: .seconds(61))
            let gauge = try testbed.node(0).registry.gauge(
                "holdfast_deletion_pending_bytes", help: "")
            #expect((100_000..<101_000).contains(gauge.value))
        }
    }

    @Test func `a wrong clock is named, and a node is not ok to stop right after another`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Testbed(settings).run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            try await expectEqual(testbed.status().reasonsNotToStop(2), [])
            testbed[2].jumpWallClock(by: .seconds(3))
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            try expectEqual(Self.failing(testbed), [.clockSkew])
            testbed[2].powerCut()
            #expect(try await testbed.status().reasonsNotToStop(2) != [])
        }
    }
}
