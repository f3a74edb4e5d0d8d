public import Primitives

/// The difference between two layouts, which an operator can review before any data moves.
public struct LayoutChange: Equatable, Sendable {
    public let from: LayoutVersion
    public let to: LayoutVersion
    /// The gains and losses of each affected node, sorted by ID.
    public let nodes: [NodeChange]
    /// The number of partition copies to create.
    public let copiesMoved: Int
    /// The minimum number of copies that must be created to balance the nodes as well as a rebuild
    /// does.
    public let minMoves: Int
    /// `copiesMoved` as a fraction of all copies.
    public let fractionMoved: Double
    public let before: LayoutStatistics
    public let after: LayoutStatistics

    /// Compares two layouts.
    ///
    /// - Throws: `LayoutError.differentPartitionBits` if their partition counts differ.
    public init(from old: Layout, to new: Layout) throws(LayoutError) {
        guard old.partitionBits == new.partitionBits else {
            throw .differentPartitionBits(old.partitionBits, new.partitionBits)
        }
        var gained: [NodeID: Int] = [:]
        var lost: [NodeID: Int] = [:]
        for partition in 0..<old.partitionCount {
            let partition = Partition(UInt32(partition))
            let (before, after) = (old.homes(of: partition), new.homes(of: partition))
            for node in after where !before.contains(node) { gained[node, default: 0] += 1 }
            for node in before where !after.contains(node) { lost[node, default: 0] += 1 }
        }
        self.from = old.version
        self.to = new.version
        self.nodes = Set(gained.keys).union(lost.keys).sorted().map {
            NodeChange(node: $0, copiesGained: gained[$0] ?? 0, copiesLost: lost[$0] ?? 0)
        }
        self.copiesMoved = gained.values.reduce(0, +)
        self.minMoves =
            LayoutRebuild(
                old: old.table, active: new.nodes.filter { $0.state == .active },
                replicaCount: new.replicaCount
            ).minMoves
        self.fractionMoved =
            Double(self.copiesMoved) / Double(new.replicaCount * new.partitionCount)
        self.before = old.statistics
        self.after = new.statistics
    }
}

/// The number of partition copies that a node gains and loses in a layout change.
@Memberwise public struct NodeChange: Hashable, Sendable {
    public let node: NodeID
    public let copiesGained: Int
    public let copiesLost: Int
}
