import Catalog
import Placement
import Primitives

/// Which stores should hold chunks. The leader of group 0 computes it from the nodes' records and
/// which nodes it hears from. `LayoutBuilder` then assigns the partitions.
///
/// A store that joined gets its share once it is heard. A store that is drained or removed loses
/// its share. So does a store that has been silent for long, until it is heard again. But where too
/// few other stores are left, or fewer than are silent, the silent ones keep their shares: then the
/// network has probably failed, and not the stores.
///
/// Shares are proportional to the sizes of the disks. The new size of a replaced disk counts once
/// it changes the store's share by a tenth.
package enum LayoutPlan {
    /// Fewer stores cannot hold three copies.
    private static let fewestStores = 3

    /// The nodes as the next layout should have them. Nil when this layout has them so.
    ///
    /// - Parameters:
    ///   - diskBytes: the disk sizes of the stores that were heard lately.
    ///   - silent: nodes that have been silent for long.
    package static func nodes(
        after layout: Layout, for records: [NodeRecord], diskBytes: [NodeID: UInt64],
        silent: Set<NodeID>
    ) -> [NodeDescriptor]? {
        // Used until the disk sizes of other stores are known too.
        let usual = layout.nodes.map(\.weight).max() ?? 1
        var nodes: [NodeDescriptor] = []
        for record in records.sorted(by: { $0.id < $1.id }) where record.roles.contains(.store) {
            let known = layout.descriptor(of: record.id)
            let node = record.descriptor.with(weight: known?.weight ?? usual)
            switch (node.state, known?.state) {
            case (.active, .active):
                nodes.append(node.with(silent.contains(record.id) ? .silent : .active))
            case (.active, _) where diskBytes[record.id] != nil: nodes.append(node)
            // The store is still silent, or has not been heard yet.
            case (.active, let known?): nodes.append(node.with(known))
            case (_, nil): break
            case (_, _): nodes.append(node)
            }
        }
        var active = nodes.count { $0.state == .active }
        if active < Self.fewestStores || active <= nodes.count(where: { $0.state == .silent }) {
            nodes = nodes.map { node in
                guard node.state == .silent, layout.descriptor(of: node.id)?.state == .active else {
                    return node
                }
                return node.with(.active)
            }
            active = nodes.count { $0.state == .active }
        }
        guard active == 1 || active >= Self.fewestStores || Self.isUrgent(nodes, after: layout)
        else { return nil }
        let weighed = Self.weighed(nodes, after: layout, diskBytes: diskBytes)
        return Self.isNear(weighed, to: layout.nodes) ? nil : weighed
    }

    /// The nodes with the sizes of their disks, in GiB, as their weights. A node with an unknown
    /// disk size keeps its weight in proportion to the others.
    private static func weighed(
        _ nodes: [NodeDescriptor], after layout: Layout, diskBytes: [NodeID: UInt64]
    ) -> [NodeDescriptor] {
        let sizes = diskBytes.mapValues { bytes in
            min(max(UInt32(clamping: bytes >> 30), 1), NodeDescriptor.weightLimit)
        }
        let known = layout.nodes.filter { sizes[$0.id] != nil }
        let weight = known.reduce(0) { $0 + UInt64($1.weight) }
        let size = known.reduce(0) { $0 + UInt64(sizes[$1.id] ?? 0) }
        guard weight > 0 else { return nodes }
        return nodes.map { node in
            if let size = sizes[node.id] { return node.with(weight: size) }
            let before = UInt64(layout.descriptor(of: node.id)?.weight ?? 1)
            let scaled = UInt32(clamping: before * size / weight)
            return node.with(weight: min(max(scaled, 1), NodeDescriptor.weightLimit))
        }
    }

    /// Whether the nodes have the same states, and no share would change by more than a tenth.
    private static func isNear(_ nodes: [NodeDescriptor], to others: [NodeDescriptor]) -> Bool {
        guard nodes.map({ $0.with(weight: 1) }) == others.map({ $0.with(weight: 1) }) else {
            return false
        }
        let active = zip(nodes, others).filter { $0.0.state == .active }
        let (sum, otherSum) = active.reduce(into: (UInt64(0), UInt64(0))) { sums, pair in
            sums.0 += UInt64(pair.0.weight)
            sums.1 += UInt64(pair.1.weight)
        }
        return active.allSatisfy { node, other in
            let (share, otherShare) = (UInt64(node.weight) * otherSum, UInt64(other.weight) * sum)
            return max(share, otherShare) - min(share, otherShare) <= otherShare / 10
        }
    }

    /// Whether copies are lost, because nodes that should hold chunks do not count any more. Such a
    /// change does not wait for anything.
    package static func isUrgent(_ nodes: [NodeDescriptor], after layout: Layout) -> Bool {
        let homes = Set(layout.homeSets.joined())
        return nodes.contains { !$0.state.isCounted && homes.contains($0.id) }
    }

    /// The layout that gives these nodes their shares. If too few are left to hold all copies, the
    /// chunks keep their homes, and the lost copies count as owed until another store joins.
    package static func layout(
        after layout: Layout, for nodes: [NodeDescriptor]
    ) throws(LayoutError) -> Layout {
        do throws(LayoutError) {
            return try LayoutBuilder.rebuild(from: layout, nodes: nodes)
        } catch {
            guard error == .twoNodes || error == .noNodes else { throw error }
            return try Layout(
                version: layout.version.next, replicaCount: layout.replicaCount,
                partitionBits: layout.partitionBits, nodes: nodes, homeSets: layout.homeSets,
                assignment: layout.assignment)
        }
    }
}
