public import Primitives

/// The difference between two layouts, which an operator can review before any data moves.
public struct LayoutChange: Equatable, Sendable {
    public let from: LayoutVersion
    public let to: LayoutVersion
    /// The partitions whose homes change, in ascending order.
    public let moves: [PartitionMove]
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
        var moves: [PartitionMove] = []
        for partition in 0..<old.partitionCount {
            let partition = Partition(UInt32(partition))
            let (before, after) = (old.homes(of: partition), new.homes(of: partition))
            guard before != after else { continue }
            moves.append(
                PartitionMove(
                    partition: partition, leaving: before.filter { !after.contains($0) },
                    joining: after.filter { !before.contains($0) }))
        }
        var gained: [NodeID: Int] = [:]
        var lost: [NodeID: Int] = [:]
        for move in moves {
            for node in move.joining { gained[node, default: 0] += 1 }
            for node in move.leaving { lost[node, default: 0] += 1 }
        }
        self.from = old.version
        self.to = new.version
        self.moves = moves
        self.nodes = Set(gained.keys).union(lost.keys).sorted().map {
            NodeChange(node: $0, copiesGained: gained[$0] ?? 0, copiesLost: lost[$0] ?? 0)
        }
        self.copiesMoved = moves.reduce(0) { $0 + $1.joining.count }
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

/// A partition whose homes change.
@Memberwise public struct PartitionMove: Hashable, Sendable {
    public let partition: Partition
    /// The homes that the partition loses, sorted by ID.
    public let leaving: [NodeID]
    /// The homes that the partition gains, sorted by ID.
    public let joining: [NodeID]
}

/// The number of partition copies that a node gains and loses in a layout change.
@Memberwise public struct NodeChange: Hashable, Sendable {
    public let node: NodeID
    public let copiesGained: Int
    public let copiesLost: Int
}
