import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedRuntime
import Telemetry

/// Checks on the replicas' states.
extension SimulatedCluster {
    private static let statePollInterval: Duration = .milliseconds(50)
    private static let stateDirectory = "\(dataDirectory)/meta/state/"
    private static let copyDirectories = ["incoming", "outgoing"].map {
        "\(dataDirectory)/meta/\($0)/"
    }

    /// The groups in the newest table that a node has.
    var groups: [GroupID] {
        let tables = self.machines.compactMap { self.node(on: $0)?.cluster.groupTable }
        return tables.max { $0.version < $1.version }?.groups.map(\.id) ?? NewCluster.groups()
    }

    /// Returns the number of snapshots that a machine's current process has installed.
    func installedSnapshotCount(on machine: SimulatedNode) -> UInt64 {
        self.node(on: machine)?.meta?.counters.snapshots.installed.value ?? 0
    }

    /// Waits until all replicas of each group have the same applied index. Returns `false` on a
    /// timeout.
    func replicasConverge(within limit: Duration) async -> Bool {
        await self.simulator.poll(every: Self.statePollInterval, within: limit) {
            await self.replicasConverge()
        }
    }

    private func replicasConverge() async -> Bool {
        var applied: [GroupID: Set<LogIndex>] = [:]
        for machine in self.machines {
            guard let meta = self.node(on: machine)?.meta,
                let statuses = await self.run(on: machine, { await meta.groupStatuses() })
            else { return false }
            for (group, status) in statuses { applied[group, default: []].insert(status.applied) }
        }
        return applied.values.allSatisfy { $0.count == 1 }
    }

    /// Waits for snapshot directories and superseded states to be removed from running machines,
    /// and returns those that remain at the limit.
    func leftoverStateDirectories(within limit: Duration) async -> [String] {
        var found: [String] = []
        await self.simulator.poll(every: Self.statePollInterval, within: limit) {
            found = self.running.flatMap { machine in
                Self.leftoverStateDirectories(among: machine.disk.filePaths).map {
                    "\(machine.name):\($0)"
                }
            }
            return found.isEmpty
        }
        return found
    }

    private static func leftoverStateDirectories(among paths: [String]) -> [String] {
        func directories(in parent: String) -> [String] {
            let names = paths.filter { $0.hasPrefix(parent) }
                .compactMap { $0.dropFirst(parent.count).splitBytes(separator: "/").first }
            return Set(names).sorted().map { parent + $0 }
        }
        let states = directories(in: Self.stateDirectory)
        // The directories are named `<group>-<generation>`.
        let byGroup = Dictionary(grouping: states) { $0.prefix { $0 != "-" } }
        return Self.copyDirectories.flatMap(directories)
            + byGroup.values.filter { $0.count > 1 }.flatMap { $0.dropLast() }.sorted()
    }
}
