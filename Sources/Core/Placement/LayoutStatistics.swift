public import Primitives

/// Measures of a layout's balance and durability.
public struct LayoutStatistics: Equatable, Sendable {
    /// The number of nodes that store partitions.
    public let nodeCount: Int
    public let homeSetCount: Int
    /// The highest number of copies per unit of weight on any node, relative to the mean. The
    /// excess over 1 is disk space that is wasted because copies don't follow the weights exactly,
    /// for example due to the zone constraint.
    public let maxLoadByWeight: Double
    /// The highest ratio of a node's copies to its share. Shares already account for the zone
    /// constraint, so this measures the quality of the builder.
    public let maxLoadByShare: Double
    /// The probability that losing two random nodes at once loses data.
    public let twoNodeLossProbability: Double
    /// The probability that losing three random nodes at once loses data.
    public let threeNodeLossProbability: Double
}

extension HomeTable {
    /// The number of partitions on each node that has any.
    public var partitionCounts: [NodeID: Int] {
        var counts: [NodeID: Int] = [:]
        for (homes, count) in zip(self.homeSets, self.partitionsOfHomeSets) where count > 0 {
            for home in homes { counts[home, default: 0] += count }
        }
        return counts
    }

    private var partitionsOfHomeSets: [Int] {
        var counts = [Int](repeating: 0, count: self.homeSets.count)
        for position in self.assignment { counts[Int(position)] += 1 }
        return counts
    }

    fileprivate var homeSetsInUse: Set<[NodeID]> {
        Set(zip(self.homeSets, self.partitionsOfHomeSets).filter { $1 > 0 }.map(\.0))
    }

    /// Returns every choice of `count` nodes that share a partition.
    fileprivate func subsets(of count: Int) -> [[NodeID]] {
        let masks = (0..<1 << self.replicaCount).filter { $0.nonzeroBitCount == count }
        return self.homeSetsInUse.flatMap { homes in
            masks.map { (mask: Int) in
                homes.indices.filter { mask >> $0 & 1 == 1 }.map { homes[$0] }
            }
        }
    }
}

extension Layout {
    /// The number of partitions of which each node has a copy, sorted by ID.
    public var copies: [(node: NodeID, partitionCount: Int)] {
        self.table.partitionCounts.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    public var statistics: LayoutStatistics {
        let copies = self.copies
        let active = self.nodes.filter { $0.state == .active }
        let shares = NodeShares.shares(
            of: active, replicaCount: self.replicaCount, partitionCount: self.partitionCount)
        let totalWeight = active.reduce(0) { $0 + Int($1.weight) }
        let copiesOfWeight =
            Double(self.replicaCount * self.partitionCount) / Double(max(1, totalWeight))
        var maxLoadByWeight = 0.0
        var maxLoadByShare = 0.0
        for (node, count) in copies {
            guard let weight = self.descriptor(of: node)?.weight else { continue }
            maxLoadByWeight = max(maxLoadByWeight, Double(count) / Double(weight) / copiesOfWeight)
            if let share = shares[node], share > 0 {
                maxLoadByShare = max(maxLoadByShare, Double(count) / Double(share))
            }
        }
        return LayoutStatistics(
            nodeCount: copies.count, homeSetCount: self.table.homeSetsInUse.count,
            maxLoadByWeight: maxLoadByWeight, maxLoadByShare: maxLoadByShare,
            twoNodeLossProbability: self.lossProbability(ofNodes: 2),
            threeNodeLossProbability: self.lossProbability(ofNodes: 3))
    }

    /// Returns the probability that `count` random nodes hold every copy of some partition, or
    /// too many of its fragments. Only nodes that store partitions are counted.
    ///
    /// The result is exact: the fraction of all `count`-node sets that contain a home set. The
    /// running time is proportional to the number of home sets, multiplied by the number of nodes
    /// for each step that `count` exceeds `replicaCount`.
    public func lossProbability(ofNodes count: Int) -> Double {
        var fatal = self.table.homeSetsInUse
        let nodes = Set(fatal.union(self.coding?.table.homeSetsInUse ?? []).joined()).sorted()
        func addFragmentLosses(ofNodes size: Int) {
            guard let coding = self.coding, coding.policy.code.parityCount + 1 == size else {
                return
            }
            fatal.formUnion(coding.table.subsets(of: size))
        }
        guard count >= self.replicaCount else { return 0 }
        guard count < nodes.count else { return 1 }
        addFragmentLosses(ofNodes: self.replicaCount)
        for size in self.replicaCount..<count {
            // The iteration order is irrelevant, because only the final count is used.
            var wider: Set<[NodeID]> = []
            for set in fatal {
                for node in nodes where !set.contains(node) {
                    wider.insert((set + [node]).sorted())
                }
            }
            fatal = wider
            addFragmentLosses(ofNodes: size + 1)
        }
        var possible = 1.0
        for step in 0..<count { possible *= Double(nodes.count - step) / Double(step + 1) }
        return Double(fatal.count) / possible
    }
}
