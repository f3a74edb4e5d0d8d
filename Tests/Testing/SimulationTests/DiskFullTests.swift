import Catalog
import ClusterClient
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

/// Tests full disks (P8): writes fail with a clear error, nothing is lost, and deletes still work.
struct DiskFullTests {
    private static func isFull<Value>(_ result: SimulatedClient.Reply<Value>) -> Bool {
        guard case .failure(.diskFull) = result else { return false }
        return true
    }

    @Test(.full) func `full disks reject writes until deletes free space`() throws {
        var settings = SimulatedClusterSettings()
        settings.diskBytes = 5 << 20
        try Testbed(seed: 11, settings).run { testbed in
            let (stored, bodies) = try await Self.fill(testbed)
            #expect(stored.count > 20)
            let released = try (0..<5).count {
                try #require(testbed.node($0).meta).counters.ballastsReleased.value > 0
            }
            #expect(released >= 3, "a majority of full disks must have released their ballast")

            // Reads and listings still work, and the S3 API reports the full disk.
            for key in [stored[0], stored[stored.count - 1]] {
                let found = try await testbed.retry { await $0.get(key, through: testbed[2]) }
                expectEqual(found.body, bodies[key])
            }
            _ = try await testbed.retry { await $0.list(through: testbed[3]) }
            let refused = await testbed.client.s3Put(
                try key("late"), bytes(3000), through: testbed[4])
            #expect(Self.isFull(refused), "\(refused as Any)")

            // Deletes succeed, and their space is reclaimed automatically.
            let deleted = stored.prefix(stored.count * 3 / 4)
            for (number, key) in deleted.enumerated() {
                try await testbed.retry {
                    await $0.delete(key, through: testbed[number % 5])
                }
            }
            let later = try key("later")
            try await testbed.retry { await $0.put(later, bytes(3000, 99), through: testbed[1]) }
            for machine in testbed.cluster.machines {
                let meta = try #require(testbed.cluster.node(on: machine)?.meta)
                try await testbed.wait("\(machine.name) has its ballast again") { _ in
                    meta.counters.diskSpace.value == Int64(DiskSpace.ample.rawValue)
                }
            }

            var expected = bodies
            for key in deleted { expected[key] = nil }
            expected[later] = bytes(3000, 99)
            try await testbed.expect(expected)
            for machine in testbed.cluster.machines { expectEqual(machine.terminations, []) }
        }
    }

    /// Puts inline objects until writes have been refused for a second.
    private static func fill(
        _ testbed: Testbed
    ) async throws -> (stored: [ObjectKey], bodies: [ObjectKey: [UInt8]]) {
        var stored: [ObjectKey] = []
        var bodies: [ObjectKey: [UInt8]] = [:]
        var refusedInARow = 0
        for number in 0..<5_000 where refusedInARow < 20 {
            let key = try key("object-\(number)")
            let body = bytes(4000, UInt64(number))
            switch await testbed.client.put(key, body, through: testbed[number % 5]) {
            case .success:
                stored.append(key)
                bodies[key] = body
                refusedInARow = 0
            case .failure(.diskFull):
                refusedInARow += 1
                try await testbed.simulator.loop.sleep(for: .milliseconds(50))
            case let other: Issue.record("unexpected result of a put: \(other as Any)")
            }
        }
        expectEqual(refusedInARow, 20, "the disks never filled")
        return (stored, bodies)
    }

    @Test func `writes continue with one full disk, whose node gives up leadership`() throws {
        try Testbed(seed: 12).run { testbed in
            let leader = try await testbed.leader()
            // Below the low-space mark of 512 KiB, but with the ballast released, above the floor
            // of 128 KiB.
            leader.disk.capacityBytes = leader.disk.usedBytes + 300 << 10
            for number in 0..<100 {
                let key = try key("object-\(number)")
                let edge = testbed[number % 5]
                try await testbed.retry { await $0.put(key, bytes(4000), through: edge) }
            }
            let meta = try #require(testbed.cluster.node(on: leader)?.meta)
            expectEqual(meta.counters.diskSpace.value, Int64(DiskSpace.exhausted.rawValue))
            let after = try await testbed.leader()
            #expect(after !== leader)
            expectEqual(leader.terminations, [])
            // With free space, the node catches up and serves reads again.
            leader.disk.capacityBytes = 64 << 30
            let last = try key("object-99")
            try await testbed.wait("the node catches up") { _ in
                testbed.cluster.running.count == 5
            }
            let found = try await testbed.retry { await $0.get(last, through: leader) }
            expectEqual(found.body, bytes(4000))
        }
    }

    @Test func `a put fails as disk full if too few stores have free space`() throws {
        try Testbed(seed: 13).run { testbed in
            let first = try key("first")
            try await testbed.retry { await $0.put(first, bytes(600_000), through: testbed[0]) }
            // Leave space for metadata, but not for another segment.
            for machine in testbed.cluster.machines.prefix(3) {
                machine.disk.capacityBytes = machine.disk.usedBytes + 900 << 10
            }
            let large = try key("large")
            let refused = await testbed.client.put(large, bytes(600_000), through: testbed[4])
            #expect(Self.isFull(refused), "\(refused as Any)")
            #expect(try testbed.node(4).access.counters.stores.refusedFull.value > 0)
            let small = try key("small")
            try await testbed.retry { await $0.put(small, bytes(3000), through: testbed[4]) }
            let found = try await testbed.retry { await $0.get(first, through: testbed[2]) }
            expectEqual(found.body, bytes(600_000))
            for machine in testbed.cluster.machines { machine.disk.capacityBytes = 64 << 30 }
            try await testbed.retry { await $0.put(large, bytes(600_000), through: testbed[4]) }
        }
    }
}
