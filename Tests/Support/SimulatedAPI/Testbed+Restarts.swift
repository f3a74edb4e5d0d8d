import SimulatedRuntime
import Simulation

extension Testbed {
    /// Kills and restarts every node, one at a time, so that no edge remembers anything.
    package func restartEveryNode() async throws {
        for machine in self.cluster.machines {
            machine.crash()
            self.cluster.restart(machine)
            try await self.wait("\(machine.name) joins") { testbed in
                testbed.cluster.running.count == testbed.cluster.machines.count
            }
        }
    }
}
