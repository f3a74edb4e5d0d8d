import Consensus
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedRuntime
import Telemetry

/// The groups' states on the machines of a cluster, and how they come together.
extension SimulatedCluster {
    private static let statePause: Duration = .milliseconds(50)
    private static let stateDirectory = "\(dataDirectory)/meta/state/"
    private static let copyDirectories = ["incoming", "outgoing"].map {
        "\(dataDirectory)/meta/\($0)/"
    }

    /// How many states a machine's process was given by others.
    func installedStateCount(on machine: SimulatedNode) -> UInt64 {
        self.node(on: machine)?.meta?.counters.snapshots.installed.value ?? 0
    }

    /// Whether within the limit all replicas of every group have applied the same.
    func replicasAreLevel(within limit: Duration) async -> Bool {
        let end = self.simulator.now + limit
        while self.simulator.now < end {
            if await self.replicasAreLevel() { return true }
            do { try await self.simulator.loop.sleep(for: Self.statePause) } catch { return false }
        }
        return false
    }

    private func replicasAreLevel() async -> Bool {
        var applied: [GroupID: Set<LogIndex>] = [:]
        for machine in self.machines {
            guard let meta = self.node(on: machine)?.meta,
                let statuses = await self.ask(machine, { await meta.groupStatuses() })
            else { return false }
            for (group, status) in statuses { applied[group, default: []].insert(status.applied) }
        }
        return applied.values.allSatisfy { $0.count == 1 }
    }

    /// The directories on running machines that hold a copy of a state, or a state beside the one
    /// that its group has there; waits for them to go until the limit.
    func statesLeftOver(within limit: Duration) async -> [String] {
        let end = self.simulator.now + limit
        while true {
            let found = self.running.flatMap { machine in
                Self.statesLeftOver(among: machine.disk.filePaths).map { "\(machine.name):\($0)" }
            }
            if found.isEmpty || self.simulator.now >= end { return found }
            do { try await self.simulator.loop.sleep(for: Self.statePause) } catch { return found }
        }
    }

    private static func statesLeftOver(among paths: [String]) -> [String] {
        func directories(in parent: String) -> [String] {
            let names = paths.filter { $0.hasPrefix(parent) }
                .compactMap { $0.dropFirst(parent.count).splitBytes(separator: "/").first }
            return Set(names).sorted().map { parent + $0 }
        }
        let states = directories(in: Self.stateDirectory)
        // Named by group and generation.
        let byGroup = Dictionary(grouping: states) { $0.prefix { $0 != "-" } }
        return Self.copyDirectories.flatMap(directories)
            + byGroup.values.filter { $0.count > 1 }.flatMap { $0.dropLast() }.sorted()
    }
}
