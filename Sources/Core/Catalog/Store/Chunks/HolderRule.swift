import Placement
import Primitives
import Wire

/// Decides which holders a commit may name for a new chunk.
///
/// A chunk has no row between its write and its commit, so a drain can't move it. Each group
/// therefore *retires* a store before a drain counts its rows: an earlier commit is counted, and a
/// later one is refused. A silent store isn't retired.
///
/// The default accepts everything.
@Wire public struct HolderRule: WireMessage, Equatable {
    /// The layout from which `minCopies` and `draining` come.
    public private(set) var layout: LayoutVersion = .none
    public private(set) var minCopies: UInt8 = 0
    /// The draining stores that get no new chunks. A later layout can take them back.
    @Limit(CatalogLimits.nodes) public private(set) var draining: [NodeID] = []
    /// The removed stores, in ascending order. They never return.
    @Limit(CatalogLimits.nodes) public private(set) var removed: [NodeID] = []

    public func isRetired(_ node: NodeID) -> Bool {
        self.draining.contains(node) || self.removed.contains(node)
    }

    /// Returns whether a new chunk with these holders may be acknowledged. One retired holder is
    /// too many, because the writer checked the zones of all of them together.
    ///
    /// - Parameter placedBy: See `ObjectContent.placedBy`.
    public func accepts(_ holders: [NodeID], placedBy: LayoutVersion) -> Bool {
        if PlantedBug.countRetiredHolders.isPlanted { return true }
        if holders.contains(where: { self.removed.contains($0) }) { return false }
        // The edge may be the first to learn that a drain was cancelled. Another drain needs a
        // still later layout, whose scan will find the chunk.
        if placedBy >= self.layout { return true }
        return holders.count >= Int(self.minCopies)
            && !holders.contains { self.draining.contains($0) }
    }

    /// Returns the newest of both rules, so that the order in which they arrive doesn't matter.
    public func merging(_ other: HolderRule) -> HolderRule {
        var merged = other.layout > self.layout ? other : self
        merged.removed = Set(self.removed + other.removed).sorted()
        return merged
    }
}

extension HolderRule {
    /// Derives the rule from group 0's tables. Removals come from the node records, because
    /// not every removal leads to a new layout.
    public init(_ layout: Layout, nodes: [NodeRecord]) {
        // With too few other stores, a draining one remains a home, and writes need it.
        let draining = layout.nodes.filter { node in
            node.state == .draining && !layout.homeSets.contains { $0.contains(node.id) }
        }
        let removed = nodes.filter { $0.isRemoved && $0.roles.contains(.store) }
        self.init(
            layout: layout.version, minCopies: UInt8(layout.minCopies),
            draining: draining.map(\.id), removed: removed.map(\.id).sorted())
    }
}
