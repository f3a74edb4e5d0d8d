import CacheNode
import Catalog
import Cryptography
import IORuntime
import Node
import Primitives
import SimulatedRuntime
import Synchronization

/// A cache node of a simulated cluster. Its machine isn't among the cluster's `machines`.
package final class SimulatedCache: Sendable {
    package let machine: SimulatedNode
    private let cluster: SimulatedCluster
    private let identity: NodeIdentity
    private let started = Mutex<(SimulatedEnvironment, CacheNodeProcess)?>(nil)

    init(_ machine: SimulatedNode, as identity: NodeIdentity, in cluster: SimulatedCluster) {
        self.machine = machine
        self.identity = identity
        self.cluster = cluster
    }

    package var id: NodeID { self.identity.configuration.node }
    package var url: String { "http://\(self.identity.configuration.edge)" }

    /// The node's peer identity, as a thief would have it.
    package var security: any ChannelSecurity { self.cluster.security(of: self.identity).peers }

    /// The node's process, or `nil` if it is down or still starting.
    package var process: CacheNodeProcess? {
        guard let (environment, process) = self.started.withLock({ $0 }) else { return nil }
        return environment.isAlive ? process : nil
    }

    /// Whether the node serves clients.
    package var isReady: Bool { self.process.map { $0.node.notReadyReason == nil } ?? false }

    /// The machine of the edge that the node uses.
    package var edge: SimulatedNode? {
        guard let edge = self.process?.origin.edge else { return nil }
        return self.cluster.machines.first { self.cluster.nodeID(of: $0) == edge }
    }

    /// Starts the node in the machine's new process.
    package func start() {
        let environment = self.machine.environment
        environment.simulatedLoops[0].spawn {
            do {
                let process = try await CacheNodeProcess(
                    self.identity, self.cluster.settings.nodeOptions,
                    security: self.cluster.security(of: self.identity), in: environment,
                    stores: SimulatedStoreFactory(self.machine))
                self.started.withLock { $0 = (environment, process) }
            } catch {
                environment.log("failed to start: \(error)")
            }
        }
    }
}
