import Catalog
import ClusterClient
import Node
import Primitives
import Signing
import Simulation
import Testing

extension Testbed {
    /// Adds a cache node, and waits until it is ready and every running edge knows that.
    ///
    /// - Parameter networks: The clients whose download URLs name it. `clientMachine` is 10.0.1.1.
    package func addCache(
        networks: [String] = [], maxStaleness: Duration = CacheSite.defaultStaleness,
        allowsForwarding: Bool = false
    ) async throws -> SimulatedCache {
        let site = CacheSite(
            url: "", networks: try networks.map { try #require(IPNetwork($0)) },
            maxStaleness: maxStaleness, allowsForwarding: allowsForwarding)
        let cache = try await self.cluster.addCache(site, by: self.cluster.makeOperator())
        try await self.wait("the cache node is up") { testbed in
            cache.isReady
                && testbed.cluster.running.compactMap(testbed.cluster.node).allSatisfy { node in
                    !node.identity.configuration.roles.contains(.edge)
                        || node.cluster.isCacheNodeUp(cache.id)
                }
        }
        return cache
    }
}
