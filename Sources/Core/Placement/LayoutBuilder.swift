internal import Primitives

/// Makes a layout for a set of nodes. It is exactly balanced, and has few distinct sets of homes.
///
/// The method is systematic sampling (Madow 1949). The nodes lie on a line, zone by zone. Each is
/// as long as the number of partitions that it should keep. With P partitions, the line has the
/// length `replicaCount` * P. The homes of partition k are the nodes at the points k, k + P, k + 2P
/// and so on. No node is longer than P, so the homes differ. If there are enough zones, no zone is
/// longer than P, so the homes are in different zones. Each node keeps exactly as many partitions
/// as its length.
///
/// One line makes at most (nodes + replicas) different sets of homes. There are several lines with
/// different orders of the nodes, each for some of the partitions. So more nodes share the repair
/// of a lost node (Cidon et al., "Copysets", 2013).
package enum LayoutBuilder {
    /// The number of lines. Each has another order of the nodes.
    package static let lineCount = 8
    /// The limit of distinct sets of homes, after any number of rebuilds, is this number times
    /// (nodes + 3). The 3 matters only in the smallest clusters.
    ///
    /// If three nodes are lost at once, data is lost if they are one of the sets. So the odds are
    /// at most the number of sets divided by the number of possible triples. With 1,000 nodes that
    /// is 1 in 14,000. If each of 65,536 partitions had random homes, it would be 1 in 2,500. Fewer
    /// sets would improve the odds, but slow down the repair of a node, because each of its sets
    /// provides two sources. A new table uses two thirds of the limit, so that a rebuild rarely has
    /// to merge sets.
    package static let homeSetsPerNodeLimit = 12
    /// With this many nodes, one line fills the table of sets.
    private static let activeNodeLimit = Layout.homeSetLimit - 3
    /// A table with fewer partitions per line than this gets fewer lines, because rounding would
    /// unbalance it.
    private static let partitionsPerLineMinimum = 64

    /// Makes a layout of the active nodes. A partition has three homes, or one if there is only one
    /// node.
    package static func build(
        version: LayoutVersion, nodes: [NodeDescriptor], partitionBits: Int = 16
    ) throws(LayoutError) -> Layout {
        guard Layout.partitionBitsRange.contains(partitionBits) else {
            throw .partitionBitsOutOfRange(partitionBits)
        }
        let active = nodes.filter { $0.state == .active }.sorted { $0.id < $1.id }
        let replicaCount = try Self.replicaCount(of: active)

        let partitionCount = 1 << partitionBits
        let lineCount = max(
            1,
            min(
                Self.lineCount, partitionCount / Self.partitionsPerLineMinimum,
                Layout.homeSetLimit / (active.count + replicaCount)))
        let lineLength = partitionCount / lineCount
        var sets = HomeSets()
        var assignment = [UInt16](repeating: 0, count: partitionCount)
        for line in 0..<lineCount {
            let owners = Self.line(
                number: line, of: active, replicaCount: replicaCount, length: lineLength)
            var position: UInt16 = 0
            for point in 0..<lineLength {
                let met = (0..<replicaCount).lazy.map { point + $0 * lineLength }
                // Each node covers many neighbouring points, so most points have the same homes as
                // the one before.
                if point == 0 || met.contains(where: { owners[$0] != owners[$0 - 1] }) {
                    position = sets.position(of: met.map { owners[$0] }.sorted())
                }
                assignment[point * lineCount + line] = position
            }
        }
        return try Layout(
            version: version, replicaCount: replicaCount, partitionBits: partitionBits,
            nodes: nodes, homeSets: sets.all, assignment: assignment)
    }

    /// Makes the layout that follows `old` for these nodes. It brings every node near its share,
    /// and moves few copies (`LayoutChange.minMoves` is the lower bound).
    ///
    /// If the number of homes changes, between a cluster of one node and one of three or more, this
    /// builds a new table. That moves no more copies than necessary, because all copies are on one
    /// node.
    package static func rebuild(
        from old: Layout, nodes: [NodeDescriptor]
    ) throws(LayoutError) -> Layout {
        let active = nodes.filter { $0.state == .active }
        let replicaCount = try Self.replicaCount(of: active)
        guard replicaCount == old.replicaCount else {
            return try Self.build(
                version: old.version.next, nodes: nodes, partitionBits: old.partitionBits)
        }
        var known: Set<NodeID> = []
        for node in nodes where !known.insert(node.id).inserted { throw .duplicateNode(node.id) }
        var rebuild = LayoutRebuild(old: old, active: active, replicaCount: replicaCount)
        rebuild.run()
        let (homeSets, assignment) = rebuild.assignment()
        return try Layout(
            version: old.version.next, replicaCount: replicaCount,
            partitionBits: old.partitionBits, nodes: nodes, homeSets: homeSets,
            assignment: assignment)
    }

    static func replicaCount(of active: [NodeDescriptor]) throws(LayoutError) -> Int {
        guard active.count <= Self.activeNodeLimit else { throw .tooManyNodes(active.count) }
        for node in active where !(1...NodeDescriptor.weightLimit).contains(node.weight) {
            throw .weightOutOfRange(node.id)
        }
        switch active.count {
        case 0: throw .noNodes
        case 1: return 1
        case 2: throw .twoNodes
        default: return 3
        }
    }

    /// The node at each of the `replicaCount * length` points of a line.
    private static func line(
        number: Int, of active: [NodeDescriptor], replicaCount: Int, length: Int
    ) -> [NodeID] {
        func rank(_ seed: UInt64) -> UInt64 {
            StableHash.mix(StableHash.mix(seed) &+ UInt64(number))
        }
        var members: [String: [NodeDescriptor]] = [:]
        for node in active { members[node.zone, default: []].append(node) }
        let zones = members.keys.sorted {
            let (a, b) = (rank(StableHash.of($0.utf8)), rank(StableHash.of($1.utf8)))
            return (a, $0) < (b, $1)
        }.map { zone in
            (members[zone] ?? []).sorted {
                let (a, b) = (rank(UInt64($0.id.rawValue)), rank(UInt64($1.id.rawValue)))
                return (a, $0.id) < (b, $1.id)
            }
        }

        let shares = NodeShares.split(over: zones, replicaCount: replicaCount, length: length)
        var owners: [NodeID] = []
        owners.reserveCapacity(replicaCount * length)
        for (zone, zoneShares) in zip(zones, shares) {
            for (node, share) in zip(zone, zoneShares) {
                owners.append(contentsOf: repeatElement(node.id, count: share))
            }
        }
        invariant(owners.count == replicaCount * length, "a line has a node at every point")
        return owners
    }
}

/// The distinct sets of homes, in the order they were first met.
struct HomeSets {
    private(set) var all: [[NodeID]] = []
    private var positions: [[NodeID]: UInt16] = [:]

    mutating func position(of homes: [NodeID]) -> UInt16 {
        if let known = self.positions[homes] { return known }
        let position = UInt16(self.all.count)
        self.all.append(homes)
        self.positions[homes] = position
        return position
    }
}
