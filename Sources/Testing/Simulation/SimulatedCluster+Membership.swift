import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Node
import Placement
import Primitives
import SimulatedRuntime
import Synchronization

/// Membership changes, as `holdfast node add`, `drain` and `remove` make them.
extension SimulatedCluster {
    /// The timeout of an operator's command.
    private static let timeout: Duration = .seconds(240)

    /// Returns an operator on the client machine that knows the current nodes.
    package func makeOperator() -> ClusterOperator {
        let identities = self.identities
        guard var configuration = identities.first?.configuration else {
            brokenInvariant("the cluster has at least one machine")
        }
        configuration.peers = Dictionary(
            identities.map { ($0.configuration.node, $0.configuration.address) },
            uniquingKeysWith: { _, last in last })
        let identity = PeerIdentity.node(
            OperatorIdentity.node, cluster: configuration.cluster)
        return ClusterOperator(
            configuration,
            security: PlaintextChannelSecurity(identity: identity, requiresNode: true),
            in: self.clientMachine.environment)
    }

    /// Registers a node, and starts it on a new machine.
    @discardableResult
    package func addNode(
        _ roles: NodeRoles = .all, zone: String, by admin: ClusterOperator
    ) async throws -> SimulatedNode {
        let (machine, identity) = try await self.register(roles, zone: zone, site: nil, by: admin)
        self.add(machine, as: identity)
        return machine
    }

    /// Starts a new node under the host name of a stopped one, as a container with an empty volume
    /// does. The cluster must use names.
    package func addSuccessor(
        named host: String, zone: String, by admin: ClusterOperator
    ) async throws -> SimulatedNode {
        let (machine, identity) = try await self.register(
            .all, zone: zone, site: nil, host: host, by: admin)
        self.simulator.network.names[host] = [machine.host]
        self.add(machine, as: identity)
        return machine
    }

    /// Registers a cache node with its own address as `site.url`, and starts it on a new machine.
    package func addCache(
        _ site: CacheSite, by admin: ClusterOperator
    ) async throws -> SimulatedCache {
        let (machine, identity) = try await self.register(
            .cache, zone: "branch", site: site, by: admin)
        let cache = SimulatedCache(machine, as: identity, in: self)
        self.addedCaches.withLock { $0.append(cache) }
        cache.start()
        return cache
    }

    /// Changes a cache node's settings, as `holdfast cache set` does.
    package func changeCacheSite(
        of node: NodeID, by admin: ClusterOperator,
        _ change: @escaping @Sendable (inout CacheSite) -> Void
    ) async throws {
        _ = try await self.operate { try await admin.changeCacheSite(of: node, change) }
    }

    private func register(
        _ roles: NodeRoles, zone: String, site: CacheSite?, host: String? = nil,
        by admin: ClusterOperator
    ) async throws -> (SimulatedNode, NodeIdentity) {
        let record = try await self.operate {
            try await admin.allocate { node, _ in
                var plan = SimulatedIdentities.plan(
                    node, zone: zone, usesName: self.settings.usesNames)
                if let host { plan.address.host = host }
                var site = site
                site?.url = "http://\(plan.edge)"
                return NodeRecord(
                    descriptor: NodeDescriptor(id: node, zone: zone),
                    address: plan.address.description, roles: roles, cacheSite: site)
            }
        }
        let others = self.identities
        let peers = Set(others.map(\.configuration.node))
        let voters = Set((admin.cluster.groupTable?.groups ?? []).flatMap(\.voters))
        guard
            let identity = SimulatedIdentities.joining(
                as: record, among: others, voters: voters.filter(peers.contains).sorted())
        else { throw OperatorError.refused("no node is left to join") }
        let machine = self.simulator.makeNode(
            "n\(record.id)", host: SimulatedIdentities.host(of: record.id),
            capacityBytes: self.settings.diskBytes)
        let files = machine.environment.files
        do {
            try await machine.environment.blocking(.disk) {
                try files.makeDirectoryDurably(Self.identityDirectory)
            }
        } catch { throw OperatorError.refused("cannot prepare the new disk: \(error)") }
        return (machine, identity)
    }

    /// Drains a node, and waits until it is no longer a voter.
    package func drain(
        _ machine: SimulatedNode, by admin: ClusterOperator, force: Bool = false
    ) async throws {
        let node = self.nodeID(of: machine)
        // The deadline is on the operator's clock.
        let end = self.clientMachine.environment.now + Self.timeout
        let isDone = try await self.operate {
            try await admin.beginDrain(of: node, force: force)
            return try await admin.awaitDrain(of: node, by: end) { _ in }
        }
        guard isDone else {
            let memberships = try await self.operate { try await admin.memberships() }
            let groups = memberships.first { $0.record.id == node }?.votesIn ?? []
            throw OperatorError.refused("node \(node) is still a voter in groups \(groups)")
        }
    }

    /// Cancels a drain.
    package func undrain(_ machine: SimulatedNode, by admin: ClusterOperator) async throws {
        let node = self.nodeID(of: machine)
        try await self.operate { try await admin.undrain(node) }
    }

    /// Removes a node permanently.
    ///
    /// - Parameter isLost: Whether the machine is gone, in which case the node may still be a
    ///   voter.
    package func remove(
        _ node: NodeID, isLost: Bool, acceptedLoss: Int = 0, by admin: ClusterOperator
    ) async throws {
        try await self.operate {
            try await admin.remove(node, isLost: isLost, acceptedLoss: acceptedLoss)
        }
    }

    /// Waits until a node is a voter in every group.
    package func awaitVotes(of machine: SimulatedNode, by admin: ClusterOperator) async throws {
        let node = self.nodeID(of: machine)
        let groups = self.groups
        let end = self.simulator.now + Self.timeout
        while self.simulator.now < end {
            let memberships = try await self.operate { try await admin.memberships() }
            if memberships.first(where: { $0.record.id == node })?.votesIn == groups { return }
            do { try await self.simulator.loop.sleep(for: .milliseconds(250)) } catch { break }
        }
        throw OperatorError.refused("node \(node) is not a voter in every group")
    }

    /// Returns the ID of the node on a machine of the cluster.
    package func nodeID(of machine: SimulatedNode) -> NodeID {
        guard let index = self.machines.firstIndex(where: { $0 === machine }) else {
            brokenInvariant("\(machine.name) is not a machine of the cluster")
        }
        return self.identities[index].configuration.node
    }

    /// Runs an operator's command on the client machine.
    package func operate<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let result = await self.run(on: self.clientMachine, timeout: Self.timeout) {
            () -> Result<Value, any Error> in
            do { return .success(try await work()) } catch { return .failure(error) }
        }
        guard let result else { throw OperatorError.refused("the operator's command timed out") }
        return try result.get()
    }
}
