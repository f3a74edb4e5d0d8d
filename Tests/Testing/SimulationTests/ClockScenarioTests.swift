import Catalog
import ClusterClient
import HTTPSyntax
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

/// Tests wrong clocks (P8): one node is an hour ahead, one an hour behind, and the leader's clock
/// jumps.
@Suite(.short) struct ClockScenarioTests {
    @Test func `edges with wrong clocks reject signed requests, and nothing else is affected`()
        throws
    {
        try Testbed(seed: 21).run { testbed in
            let leader = try await testbed.leader()
            let others = testbed.others(than: leader)
            let (ahead, behind, right) = (others[0], others[1], others[3])
            try await testbed.wait("all clocks are synchronized") { testbed in
                (0..<5).allSatisfy { place in
                    testbed.cluster.node(on: testbed[place])?.cluster.clock.knownClocks == 5
                }
            }
            ahead.jumpWallClock(by: .seconds(3_600))
            behind.jumpWallClock(by: .seconds(-3_600))
            leader.jumpWallClock(by: .seconds(7 * 3_600))

            // Only edges with a wrong clock reject signed requests.
            let signed = try key("signed")
            for machine in [ahead, behind, leader] {
                let refused = await testbed.client.s3Put(signed, bytes(3000), through: machine)
                guard case .failure = refused else {
                    Issue.record("\(machine.name) accepted a signed request")
                    continue
                }
            }
            try await testbed.retry { await $0.s3Put(signed, bytes(3000), through: right) }

            // Chunks from nodes with wrong clocks are accepted, because their times use the
            // cluster's median.
            var objects: [ObjectKey: [UInt8]] = [signed: bytes(3000)]
            for (number, machine) in testbed.cluster.machines.enumerated() {
                let large = try key("large-\(number)")
                objects[large] = bytes(600_000, UInt64(number))
                try await testbed.retry {
                    await $0.put(large, bytes(600_000, UInt64(number)), through: machine)
                }
            }
            try await testbed.expect(objects)

            // The leader has transferred its leadership, and no session was lost.
            let end = testbed.simulator.now + .seconds(30)
            while try await testbed.cluster.leader(of: testbed.group()) === leader {
                try #require(testbed.simulator.now < end, "leadership was not transferred")
                try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            }
            let meta = try #require(testbed.cluster.node(on: leader)?.meta)
            #expect(meta.counters.clockHandovers.value > 0)
            for machine in testbed.cluster.machines {
                let node = try #require(testbed.cluster.node(on: machine))
                expectEqual(node.cluster.counters.outcomesUnknown.value, 0)
            }

            // Once the clocks are corrected, everything works again without a restart.
            for machine in [ahead, behind, leader] { machine.correctWallClock() }
            for machine in testbed.cluster.machines {
                let found = try await testbed.retry { await $0.s3Get(signed, through: machine) }
                expectEqual(found, bytes(3000))
            }
        }
    }
}

extension ClockScenarioTests {
    /// Node 6 has no meta role, so it polls the voters for the time instead of getting heartbeats.
    @Test func `an edge with a wrong clock neither serves nor signs URLs`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 6
        try Testbed(seed: 22, settings).run { testbed in
            let (voter, edge, right) = (testbed[1], testbed[5], testbed[2])
            try #require(try testbed.node(5).meta == nil)
            try await testbed.wait("all clocks are synchronized") { testbed in
                testbed.cluster.machines.allSatisfy { machine in
                    testbed.cluster.node(on: machine)?.cluster.clock.isSynchronized == true
                }
            }
            let shown = try key("shown")
            let body = bytes(3_000)
            try await testbed.retry { await $0.put(shown, body, through: right) }
            let link = try await testbed.retry { await $0.createLink(to: shown, at: edge) }
            for machine in testbed.cluster.machines {
                let response = try #require(await testbed.client.follow(link, at: machine))
                #expect(response.status == .ok && response.body == body, "\(machine.name)")
            }

            // By the wrong clocks, the link would be valid for another hour, or already expired.
            for span in [Duration.seconds(-3_600), .seconds(3_600), .seconds(6)] {
                for machine in [voter, edge] {
                    machine.jumpWallClock(by: span)
                    let response = try #require(await testbed.client.follow(link, at: machine))
                    expectEqual(response.status.rawValue, 503, "\(machine.name), \(span) off")
                    let made = await testbed.client.createLink(to: shown, at: machine)
                    guard case .failure(let error) = made else {
                        Issue.record("\(machine.name) created a link with its clock \(span) off")
                        continue
                    }
                    expectEqual(error.classification, .notApplied)
                    machine.correctWallClock()
                }
                let response = try #require(await testbed.client.follow(link, at: right))
                #expect(response.status == .ok && response.body == body)
            }

            // Four seconds are within the tolerance of links and signatures.
            for machine in [voter, edge] {
                machine.jumpWallClock(by: .seconds(4))
                let response = try #require(await testbed.client.follow(link, at: machine))
                #expect(response.status == .ok && response.body == body, "\(machine.name)")
            }
        }
    }
}

extension Testbed {
    /// Returns the group that owns the bucket.
    fileprivate func group() throws -> GroupID {
        try #require(try self.node(0).cluster.group(owning: self.client.bucket.slot))
    }
}
