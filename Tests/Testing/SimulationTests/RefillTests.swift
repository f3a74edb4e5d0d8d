import IORuntime
import Node
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import Testing

struct RefillTests {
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
