internal import Primitives

/// Builds exactly balanced layouts with few distinct home sets.
///
/// The method is systematic sampling (Madow 1949). The nodes are laid out on a line, zone by zone,
/// each as long as the number of partitions that it should store. With P partitions, the line is
/// `replicaCount` * P long, and the homes of partition k are the nodes at points k, k + P, k + 2P
/// and so on. No node is longer than P, so the homes are distinct. With enough zones, no zone is
/// longer than P either, so the homes are in different zones.
///
/// One line yields at most (nodes + replicas) home sets. The partitions are divided among several
/// lines with different node orders, so that more nodes share the repair of a lost one (Cidon et
/// al., "Copysets", 2013).
public enum LayoutBuilder {
    /// The number of lines, each with a different node order.
    public static let lineCount = 8
    /// The factor that limits the number of home sets, after any number of rebuilds, to this times
    /// (nodes + 3). The 3 matters only in the smallest clusters.
    ///
    /// Losing three nodes at once loses data only if they form a home set, so the probability is at
    /// most the number of sets divided by the number of possible triples. With 1,000 nodes that is
    /// 1 in 14,000, against 1 in 2,500 if each of 65,536 partitions had random homes. Fewer sets
    /// would lower it but slow down repair, since each of a node's sets provides two sources. A new
    /// table uses two thirds of the limit, so that a rebuild rarely has to merge sets.
    public static let homeSetsPerNodeLimit = 12
    /// The number of nodes at which a single line fills the table of home sets.
    private static let activeNodeLimit = Layout.homeSetLimit - 3
    /// Small tables use fewer lines to stay above this, because rounding would unbalance them.
    private static let minPartitionsPerLine = 64

    /// Builds a layout over the active nodes, with three homes per partition, or one in a
    /// single-node cluster.
    ///
    /// - Throws: `LayoutError` if there are zero, two or too many active nodes, a node is
    ///   duplicated, or a weight or `partitionBits` is out of range.
    public static func build(
        version: LayoutVersion, nodes: [NodeDescriptor], partitionBits: Int = 16
    ) throws(LayoutError) -> Layout {
        guard Layout.partitionBitsRange.contains(partitionBits) else {
            throw .partitionBitsOutOfRange(partitionBits)
        }
        let active = nodes.filter { $0.state == .active }
        let table = Self.table(
            on: active, replicaCount: try Self.replicaCount(of: active),
            partitionCount: 1 << partitionBits)
        return try Layout(
            version: version, replicaCount: table.replicaCount, partitionBits: partitionBits,
            nodes: nodes, homeSets: table.homeSets, assignment: table.assignment)
    }

    private static func table(
        on active: [NodeDescriptor], replicaCount: Int, partitionCount: Int
    ) -> HomeTable {
        let lineCount = max(
            1,
            min(
                Self.lineCount, partitionCount / Self.minPartitionsPerLine,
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
                // Each node covers many adjacent points, so most have the same homes as the
                // previous one.
                if point == 0 || met.contains(where: { owners[$0] != owners[$0 - 1] }) {
                    position = sets.position(of: met.map { owners[$0] }.sorted())
                }
                assignment[point * lineCount + line] = position
            }
        }
        return HomeTable(replicaCount: replicaCount, homeSets: sets.all, assignment: assignment)
    }

    /// Builds the successor of `old` for the given nodes, bringing each close to its share while
    /// moving few copies. `LayoutChange.minMoves` is the lower bound.
    ///
    /// If the replica count changes, between one node and three or more, it builds a new table
    /// instead. That moves no extra copies, because one side has all copies on one node.
    ///
    /// - Throws: `LayoutError` under the same conditions as `build`.
    public static func rebuild(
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
        var rebuild = LayoutRebuild(old: old.table, active: active, replicaCount: replicaCount)
        let table = rebuild.run()
        return try Layout(
            version: old.version.next, replicaCount: replicaCount, partitionBits: old.partitionBits,
            nodes: nodes, homeSets: table.homeSets, assignment: table.assignment)
    }

    /// Assigns the homes of fragments, moving few of those in `old`. If too few nodes are active,
    /// others remain homes, and their fragments stay pending until another store joins.
    ///
    /// - Throws: `LayoutError.replicaCountOutOfRange` if there are fewer nodes than fragments.
    public static func coding(
        _ policy: CodingPolicy, on nodes: [NodeDescriptor], after old: Layout
    ) throws(LayoutError) -> Layout.Coding {
        let (count, homes) = (policy.code.fragmentCount, old.allHomes)
        var members = nodes.filter { $0.state == .active }
        for state in [NodeState.draining, .silent, .removed] {
            members += nodes.filter { $0.state == state && homes.contains($0.id) }
                .prefix(max(0, count - members.count))
        }
        guard members.count >= count else { throw .replicaCountOutOfRange(count) }
        guard let table = old.coding?.table, table.replicaCount == count else {
            let new = Self.table(
                on: members, replicaCount: count, partitionCount: old.partitionCount)
            return Layout.Coding(policy: policy, table: new)
        }
        var rebuild = LayoutRebuild(old: table, active: members, replicaCount: count)
        return Layout.Coding(policy: policy, table: rebuild.run())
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

    /// Returns the node at each of the `replicaCount * length` points of a line.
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
        invariant(
            owners.count == replicaCount * length, "every point of a line must belong to a node")
        return owners
    }
}

/// The distinct home sets, in order of first appearance.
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
