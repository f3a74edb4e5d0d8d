import ChunkStore
import IORuntime
import Node
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

@Suite(.short) struct RefillTests {
    @Test func `small chunks share their syncs, and a corrupt source is passed over`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Testbed(settings).run { testbed in
            for number in 0..<80 {
                let (name, body) = (try key("\(number)"), bytes(9_000, UInt64(number)))
                try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            }
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            let source = try #require(StoredSegment.path(on: testbed[0]))
            for record in 0..<UInt64(8) {
                #expect(testbed[0].disk.flipBits(1, in: source, at: record * 12_288 + 500))
            }
            testbed[2].crash()
            for path in testbed[2].disk.filePaths where path.hasSuffix(".segment") {
                testbed[2].disk.loseFile(path)
            }

            testbed.cluster.restart(testbed[2])

            try await testbed.wait("the store is refilled") {
                $0.cluster.node(on: $0[2])?.maintenance?.counters.copiesMade.value == 80
            }
            #expect(try #require(try testbed.node(2).store).counters.syncs.value <= 20)
        }
    }

    @Test func `a node that lost its chunk directory gets its copies back`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.maintenance.firstHoldingsCheck = .seconds(3600)
        try Testbed(settings).run { testbed in
            let name = try key("three chunks")
            try await testbed.retry { await $0.put(name, bytes(700_000), through: testbed[0]) }
            try await testbed.simulator.loop.sleep(for: .seconds(10))
            let machine = testbed[2]
            machine.crash()
            let environment = machine.restart()
            _ = await testbed.cluster.run(on: machine) {
                await environment.blocking(.disk) {
                    Result { try environment.files.removeTree("/data/chunks") }
                }
            }

            testbed.cluster.start(machine)

            try await testbed.wait("the store is refilled") {
                $0.cluster.node(on: machine)?.maintenance?.counters.copiesMade.value == 3
            }
        }
    }
}
