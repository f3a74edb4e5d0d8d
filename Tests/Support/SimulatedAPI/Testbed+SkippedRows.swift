import Catalog
import ClusterClient
import Health
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedRuntime
import Simulation
import Testing

extension Testbed {
    /// The group that owns the client's bucket.
    package func dataGroup() throws -> GroupID {
        try #require(try self.node(0).cluster.group(owning: self.client.bucket.slot))
    }

    /// Returns a machine's store of the client's bucket.
    package func store(on machine: SimulatedNode) throws -> SimulatedStore {
        let state = try #require(self.cluster.node(on: machine)?.meta?.states[try self.dataGroup()])
        return try #require(state.store.base as? SimulatedStore)
    }

    /// Returns the keys of a family in a machine's state.
    package func keys(of family: Family, on machine: SimulatedNode) throws -> [[UInt8]] {
        var keys: [[UInt8]] = []
        try self.store(on: machine).inspect { rows in
            let cursor = rows.scan(family, .all)
            while let row = try cursor.next() { keys.append(row.key) }
        }
        return keys
    }

    /// Makes all of a machine's scans leave out the later half of a family, as RocksDB's did after
    /// a flipped bit.
    package func skipHalf(of family: Family, on machine: SimulatedNode) async throws {
        // A follower applies entries in batches.
        try await self.simulator.loop.sleep(for: .milliseconds(200))
        let keys = try self.keys(of: family, on: machine)
        try #require(keys.count >= 2)
        let later = KeyRange(start: keys[keys.count / 2], end: nil)
        try self.store(on: machine).skip(SkippedRows(family: family, keys: later))
    }

    /// Returns the details of `replica_damaged` that all running nodes report.
    package func replicaDamage() async -> [String] {
        var details: [String] = []
        for machine in self.cluster.running {
            guard let meta = self.cluster.node(on: machine)?.meta else { continue }
            let reports = await self.cluster.run(on: machine) { await meta.replicaReports() }
            details += (reports ?? []).compactMap(\.damage)
        }
        return details
    }
}
