public import Primitives

/// The nodes to which the copies of a chunk are written.
@Memberwise public struct WriteSet: Equatable, Sendable {
    /// The initial targets: the live homes, followed by stand-ins for the others. The write is
    /// acknowledged once all of them, or spares in their place, have stored the chunk durably.
    public let nodes: [NodeID]
}

/// The result of `Layout.chooseWriteSet(for:isLive:)`.
public enum WriteChoice: Equatable, Sendable {
    case write(WriteSet)
    /// Too few nodes are live. The client gets status 503.
    case refused(liveCount: Int, neededCount: Int)
}

extension Layout {
    /// The minimum number of copies with which a write is acknowledged. Two suffice in a three-node
    /// cluster, so that writes continue while a node is down or removed. Larger clusters need all
    /// three.
    public var minCopies: Int {
        let isSmall = self.nodes.lazy.filter { $0.state != .removed }.dropFirst(3).isEmpty
        return isSmall ? min(2, self.replicaCount) : self.replicaCount
    }

    /// Chooses the nodes for a write to `partition`: its live homes, plus the next stand-in from
    /// `handoffOrder` for each home that is down. They span as many zones as possible without
    /// omitting a live home.
    public func chooseWriteSet(
        for partition: Partition, isLive: (NodeID) -> Bool
    ) -> WriteChoice {
        let homes = self.homes(of: partition).filter(isLive)
        let missing = self.replicaCount - homes.count
        let order = missing == 0 ? [] : self.handoffOrder(for: partition, isLive: isLive)
        let nodes = homes + order.prefix(missing)
        guard nodes.count >= self.minCopies else {
            return .refused(liveCount: nodes.count, neededCount: self.minCopies)
        }
        return .write(WriteSet(nodes: nodes))
    }

    /// Returns the stand-ins for `partition`, best first: the live, active nodes that are not its
    /// homes.
    ///
    /// Nodes in zones with fewer live homes and earlier stand-ins come first. Ties are broken by
    /// rendezvous hashing (Thaler and Ravishankar 1998), so all nodes compute the same order.
    public func handoffOrder(
        for partition: Partition, isLive: (NodeID) -> Bool
    ) -> [NodeID] {
        let homes = self.homes(of: partition)
        var usesOfZone: [String: Int] = [:]
        for home in homes where isLive(home) { usesOfZone[self.zone(of: home), default: 0] += 1 }
        let candidates =
            self.nodes
            .filter { $0.state == .active && !homes.contains($0.id) && isLive($0.id) }
            .map { (node: $0, weight: Self.handoffWeight(of: $0.id, for: partition)) }
            .sorted { ($0.weight, $0.node.id) > ($1.weight, $1.node.id) }
        var rounds: [(uses: Int, place: Int)] = []
        for (place, candidate) in candidates.enumerated() {
            let uses = usesOfZone[candidate.node.zone] ?? 0
            usesOfZone[candidate.node.zone] = uses + 1
            rounds.append((uses, place))
        }
        return rounds.sorted { $0 < $1 }.map { candidates[$0.place].node.id }
    }

    private static func handoffWeight(of node: NodeID, for partition: Partition) -> UInt64 {
        StableHash.mix(StableHash.mix(UInt64(node.rawValue)) &+ UInt64(partition.rawValue))
    }

    /// Returns the zones of those of the nodes that are in the layout.
    public func zones(of nodes: [NodeID]) -> Set<String> {
        Set(nodes.compactMap { self.descriptor(of: $0)?.zone })
    }

    private func zone(of node: NodeID) -> String {
        guard let descriptor = self.descriptor(of: node) else {
            brokenInvariant("the layout has no descriptor for node \(node)")
        }
        return descriptor.zone
    }
}
