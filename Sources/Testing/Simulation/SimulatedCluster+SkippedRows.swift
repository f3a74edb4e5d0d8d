import Catalog
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedRuntime

extension SimulatedCluster {
    /// Makes a machine's states leave the later half of their heads and manifests out of the scans
    /// of background work, including what is written there from now on.
    func skipRows(on index: Int, after delay: Duration, until end: Instant) async throws {
        let machine = self.machines[index]
        try await self.simulator.loop.sleep(for: delay)
        while self.node(on: machine)?.meta == nil, self.simulator.now < end {
            try await self.simulator.loop.sleep(for: .seconds(1))
        }
        self.simulator.note(machine.name, "scans skip rows")
        for state in self.node(on: machine)?.meta?.states.all ?? [] {
            guard let store = state.store.base as? SimulatedStore else { continue }
            try store.inspect { rows in
                for family in [CatalogFamilies.heads, CatalogFamilies.manifests] {
                    var keys: [[UInt8]] = []
                    let cursor = rows.scan(family, .all)
                    while let row = try cursor.next() { keys.append(row.key) }
                    let later = KeyRange(
                        start: keys.dropFirst(keys.count / 2).first ?? [], end: nil)
                    store.skip(
                        SkippedRows(family: family, keys: later, sparesRequests: true, until: end))
                }
            }
        }
    }
}
