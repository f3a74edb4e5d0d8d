import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct BasicScenarioTests {
    @Test func `acknowledged writes survive a leader crash and a power cut of all nodes`() throws {
        try Testbed().run { testbed in
            var objects: [ObjectKey: [UInt8]] = [:]
            objects[try key("small")] = bytes(3000)
            objects[try key("empty")] = []
            // Three chunks, the last of them partial.
            objects[try key("large")] = bytes(700_000)
            for (number, object) in objects.sorted(by: { $0.key < $1.key }).enumerated() {
                try await testbed.retry {
                    await $0.put(object.key, object.value, through: testbed[number])
                }
            }
            try await testbed.expect(objects)

            let leader = try await testbed.leader()
            leader.crash()
            let late = try key("late")
            let edge = testbed.others(than: leader)[0]
            let killed = testbed.simulator.now
            try await testbed.retry { await $0.put(late, bytes(500, 2), through: edge) }
            // P4 in virtual time: the first write after a leader's crash.
            #expect(testbed.simulator.now - killed < .seconds(1))
            objects[late] = bytes(500, 2)

            for machine in testbed.cluster.machines { machine.powerCut() }
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            for machine in testbed.cluster.machines { testbed.cluster.restart(machine) }
            try await testbed.wait("all nodes join again") { $0.cluster.running.count == 5 }
            try await testbed.expect(objects)
        }
    }

    @Test func `an acknowledged write survives the loss of two of five nodes`() throws {
        try Testbed(seed: 2).run { testbed in
            let large = try key("large")
            try await testbed.retry { await $0.put(large, bytes(600_000), through: testbed[2]) }
            testbed[2].crash()
            testbed[3].powerCut()
            for index in [0, 1, 4] {
                let found = try await testbed.retry { await $0.get(large, through: testbed[index]) }
                expectEqual(found.body, bytes(600_000))
            }
            let more = try key("more")
            try await testbed.retry { await $0.put(more, bytes(300_000, 3), through: testbed[4]) }
            let found = try await testbed.retry { await $0.get(more, through: testbed[0]) }
            expectEqual(found.body, bytes(300_000, 3))
        }
    }

    @Test func `ranges are correct across chunk and frame boundaries`() throws {
        try Testbed(seed: 3).run { testbed in
            let large = try key("large")
            let body = bytes(700_000)
            try await testbed.retry { await $0.put(large, body, through: testbed[0]) }
            for range in [0..<1, 65_535..<65_537, 262_143..<262_145, 100_000..<650_000] {
                let wanted = UInt64(range.lowerBound)..<UInt64(range.upperBound)
                let found = try await testbed.retry {
                    await $0.get(large, range: wanted, through: testbed[1])
                }
                expectEqual(found.body, Array(body[range]))
            }
        }
    }

    @Test func `an S3 request to any edge sees what another edge acknowledged`() throws {
        try Testbed(seed: 4).run { testbed in
            let large = try key("folder/large file")
            try await testbed.retry { await $0.s3Put(large, bytes(400_000), through: testbed[0]) }
            for machine in testbed.cluster.machines {
                let found = try await testbed.retry { await $0.s3Get(large, through: machine) }
                expectEqual(found, bytes(400_000))
            }
            let absent = try key("absent")
            let found = try await testbed.retry { await $0.s3Get(absent, through: testbed[3]) }
            expectNil(found)
        }
    }
}
