import SimulatedRuntime
import Simulation

extension Testbed {
    /// Makes each read or write of a chunk take this long. The cluster must have `chunkDisks`.
    package func slowDownChunkDisks(to time: Duration) {
        for disk in self.cluster.machines.flatMap(\.chunkDisks) {
            disk.conditions.accessTime = time...time
            disk.conditions.evictionProbability = 1
        }
    }
}
