import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import SimulatedRuntime

/// Random voter changes during a run.
extension SimulatedCluster {
    private static let voterPause: Duration = .seconds(12)
    private static let pollInterval: Duration = .milliseconds(250)

    /// Drains and reactivates random nodes until `end`, and occasionally adds or removes an extra
    /// one.
    func changeVoters(until end: Instant, _ seed: SeededGenerator) async {
        var generator = seed
        let admin = self.makeOperator()
        var extraNode: SimulatedNode?
        while self.simulator.now < end {
            let pause = generator.duration(in: .zero...Self.voterPause)
            do { try await self.simulator.loop.sleep(for: pause) } catch { return }
            guard let nodes = await self.knownNodes() else { continue }
            if generator.chance(0.3) {
                if let machine = extraNode.take() {
                    await self.retire(machine, isDead: generator.chance(0.5), nodes)
                } else if let zone = generator.pick(self.settings.zones) {
                    // If this fails after registering the node, `knownNodes` removes the record.
                    do { extraNode = try await self.addNode(zone: zone, by: admin) } catch {}
                }
            } else if let drained = nodes.first(where: { $0.descriptor.state == .draining }) {
                _ = await self.submit(RegisterNode(drained.with(.active)))
            } else if let node = generator.pick(nodes) {
                _ = await self.submit(RegisterNode(node.with(.draining)))
            }
        }
    }

    /// Destroys a machine. Unless `isDead` is set, its node is marked as removed first.
    private func retire(_ machine: SimulatedNode, isDead: Bool, _ nodes: [NodeRecord]) async {
        let id = self.nodeID(of: machine)
        if !isDead, let record = nodes.first(where: { $0.id == id }) {
            _ = await self.submit(RegisterNode(record.with(.removed)))
        }
        self.lose(machine)
    }

    /// Marks nodes without a machine as removed, and returns the remaining ones. It ignores cache
    /// nodes.
    private func knownNodes() async -> [NodeRecord]? {
        guard let records = await self.nodeRecords() else { return nil }
        let there = Set(self.machines.map { self.nodeID(of: $0) })
        let nodes = records.filter { !$0.isRemoved && $0.roles != .cache }
        for node in nodes where !there.contains(node.id) {
            _ = await self.submit(RegisterNode(node.with(.removed)))
        }
        return nodes.filter { there.contains($0.id) }
    }

    /// Reactivates all drained nodes, and waits until each group's voters match the group table and
    /// no other node has a replica. Returns `false` on a timeout.
    package func awaitVoterChanges(within limit: Duration) async -> Bool {
        await self.simulator.poll(every: Self.pollInterval, within: limit) {
            guard await self.allNodesAreActive() else { return false }
            return await self.votersMatchTable()
        }
    }

    private func allNodesAreActive() async -> Bool {
        guard let nodes = await self.knownNodes() else { return false }
        let drained = nodes.filter { $0.descriptor.state == .draining }
        for node in drained { _ = await self.submit(RegisterNode(node.with(.active))) }
        return drained.isEmpty
    }

    private func votersMatchTable() async -> Bool {
        guard let table = await self.groupTable() else { return false }
        let wanted = Dictionary(
            table.groups.map { ($0.id, Configuration(voters: $0.voters)) },
            uniquingKeysWith: { first, _ in first })
        var led: Set<GroupID> = []
        for machine in self.running {
            guard let node = self.node(on: machine), let meta = node.meta else { continue }
            let id = node.identity.configuration.node
            guard let statuses = await self.run(on: machine, { await meta.groupStatuses() }) else {
                return false
            }
            for (group, status) in statuses {
                guard let members = wanted[group], members.voters.contains(id) else { return false }
                guard status.role == .leader else { continue }
                guard status.members == members else { return false }
                led.insert(group)
            }
        }
        return led.count == wanted.count
    }
}
