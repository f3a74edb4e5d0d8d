package import Primitives

/// The nodes to which the copies of a chunk are written.
package struct WriteSet: Equatable, Sendable {
    /// The nodes to write to first: the live homes, and then the stand-ins for the others. The
    /// write is acknowledged when all of them, or spares in their place, have the chunk durably.
    package let nodes: [NodeID]
    /// The nodes to try next, in order, if one of `nodes` refuses the chunk, resets the connection
    /// or is late.
    package let spares: [NodeID]
    /// How many different zones `nodes` are in.
    package let zoneCount: Int
    /// Whether there are too few live nodes for the full number of copies, such as in a cluster of
    /// three nodes with one down. The chunk then survives fewer failures, and is repaired later.
    package let isReduced: Bool

    package init(nodes: [NodeID], spares: [NodeID], zoneCount: Int, isReduced: Bool) {
        self.nodes = nodes
        self.spares = spares
        self.zoneCount = zoneCount
        self.isReduced = isReduced
    }
}

package enum WriteChoice: Equatable, Sendable {
    case write(WriteSet)
    /// Fewer nodes are live than copies are needed. The client gets 503.
    case refused(liveCount: Int, neededCount: Int)
}

extension Layout {
    /// The fewest copies with which a write is acknowledged. In a cluster of three nodes, two
    /// copies are enough, so that writes continue while one node is down or after it was removed.
    /// From four nodes on, all three are needed.
    package var fewestCopies: Int {
        let clusterSize = self.nodes.count { $0.state != .removed }
        return clusterSize <= 3 ? min(2, self.replicaCount) : self.replicaCount
    }

    /// Chooses the nodes for a write to `partition`: the live homes, and for each home that is down
    /// the next stand-in of `handoffOrder`. They are in as many zones as possible without leaving
    /// out a live home.
    package func chooseWriteSet(
        for partition: Partition, isLive: (NodeID) -> Bool
    ) -> WriteChoice {
        let homes = self.homes(of: partition).filter(isLive)
        let order = self.handoffOrder(for: partition, isLive: isLive)
        let liveCount = homes.count + order.count
        guard liveCount >= self.fewestCopies else {
            return .refused(liveCount: liveCount, neededCount: self.fewestCopies)
        }
        let handoffCount = min(self.replicaCount - homes.count, order.count)
        let nodes = homes + order.prefix(handoffCount)
        return .write(
            WriteSet(
                nodes: nodes, spares: Array(order.dropFirst(handoffCount)),
                zoneCount: Set(nodes.map { self.zone(of: $0) }).count,
                isReduced: nodes.count < self.replicaCount))
    }

    /// The stand-ins for homes of `partition`: the live active nodes that are not its homes, best
    /// first. A node is better if fewer live homes and earlier stand-ins are in its zone. Among
    /// equals, the highest random weight decides (Thaler and Ravishankar 1998), so that all nodes
    /// compute the same order.
    package func handoffOrder(
        for partition: Partition, isLive: (NodeID) -> Bool
    ) -> [NodeID] {
        let homes = self.homes(of: partition)
        var usesOfZone: [String: Int] = [:]
        for home in homes where isLive(home) { usesOfZone[self.zone(of: home), default: 0] += 1 }
        var candidates =
            self.nodes
            .filter { $0.state == .active && !homes.contains($0.id) && isLive($0.id) }
            .map { (node: $0, weight: Self.handoffWeight(of: $0.id, for: partition)) }
            .sorted { ($0.weight, $0.node.id) > ($1.weight, $1.node.id) }
        var order: [NodeID] = []
        while let first = candidates.indices.min(by: {
            let (a, b) = (candidates[$0].node.zone, candidates[$1].node.zone)
            return (usesOfZone[a] ?? 0, $0) < (usesOfZone[b] ?? 0, $1)
        }) {
            let chosen = candidates.remove(at: first).node
            usesOfZone[chosen.zone, default: 0] += 1
            order.append(chosen.id)
        }
        return order
    }

    private static func handoffWeight(of node: NodeID, for partition: Partition) -> UInt64 {
        StableHash.mix(StableHash.mix(UInt64(node.rawValue)) &+ UInt64(partition.rawValue))
    }

    private func zone(of node: NodeID) -> String {
        guard let descriptor = self.descriptor(of: node) else {
            brokenInvariant("a layout describes every node it names; node \(node) is not")
        }
        return descriptor.zone
    }
}
