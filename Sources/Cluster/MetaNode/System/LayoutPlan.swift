import Catalog
import ChunkProtocol
import Health
import Placement
import Primitives

/// Decides which stores should hold chunks, from the node records and liveness. The leader of group
/// 0 runs it, and `LayoutBuilder` then assigns the partitions.
///
/// A new store gets a share once it has been seen. A store loses its share when it is drained or
/// removed, or while it is unreachable for long. But unreachable stores keep their shares if too
/// few others remain, or no more than are unreachable, because the network has then probably
/// failed.
///
/// Shares are proportional to disk size. A resized disk counts once it changes a share by 10%, or
/// by 2% while space is short.
package enum LayoutPlan {
    /// Three copies need three stores.
    private static let minStores = 3

    /// Returns the nodes for the next layout, or `nil` if no change is needed.
    ///
    /// - Parameters:
    ///   - diskBytes: The disk sizes of the stores seen recently.
    ///   - silent: The nodes that have been unreachable for long.
    ///   - replaced: The nodes whose addresses others have taken. They are no sign of a partition.
    ///   - isNearlyFull: Whether any store is short of space.
    package static func nodes(
        after layout: Layout, for records: [NodeRecord], diskBytes: [NodeID: UInt64],
        silent: Set<NodeID>, replaced: Set<NodeID> = [], isNearlyFull: Bool = false
    ) -> [NodeDescriptor]? {
        // The weight of a new store until disk sizes are known.
        let defaultWeight = layout.nodes.map(\.weight).max() ?? 1
        var nodes: [NodeDescriptor] = []
        for record in records.sorted(by: { $0.id < $1.id }) where record.roles.contains(.store) {
            let known = layout.descriptor(of: record.id)
            let node = record.descriptor.with(weight: known?.weight ?? defaultWeight)
            switch (node.state, known?.state) {
            case (.active, .active):
                let isSilent = silent.contains(record.id) || replaced.contains(record.id)
                nodes.append(node.with(isSilent ? .silent : .active))
            case (.active, _) where diskBytes[record.id] != nil: nodes.append(node)
            // The store is still unreachable, or has not been seen yet.
            case (.active, let known?): nodes.append(node.with(known))
            case (_, nil): break
            case (_, _): nodes.append(node)
            }
        }
        var active = nodes.count { $0.state == .active }
        let unreachable = nodes.count { $0.state == .silent && !replaced.contains($0.id) }
        if active < Self.minStores || active <= unreachable {
            nodes = nodes.map { node in
                guard node.state == .silent, layout.descriptor(of: node.id)?.state == .active else {
                    return node
                }
                return node.with(.active)
            }
            active = nodes.count { $0.state == .active }
        }
        // `LayoutBuilder` refuses exactly two stores, which couldn't survive the failure of either.
        // So the change waits for a third, unless the copies on a current home no longer count.
        guard active == 1 || active >= Self.minStores || Self.isUrgent(nodes, after: layout)
        else { return nil }
        let weighed = Self.weighed(nodes, after: layout, diskBytes: diskBytes)
        return Self.isNear(weighed, to: layout.nodes, percent: isNearlyFull ? 2 : 10)
            ? nil : weighed
    }

    /// Returns the capacity in GiB to plan with. A store that has lost a disk keeps its capacity
    /// while its share leaves the others below 85 %, so that replacing the disk moves no data.
    ///
    /// - Parameter shareBytes: The size of the chunks that the layout assigns to the store.
    package static func capacity(
        after planned: UInt32, of status: StoreStatus, shareBytes: Double
    ) -> UInt32 {
        let size = Self.weight(ofBytes: status.diskBytes)
        let refill = max(0, shareBytes - Double(status.sealedBytes))
        let fits = Double(status.freeBytes) - refill > 0.15 * Double(status.diskBytes)
        return fits || !status.isComplete ? max(planned, size) : size
    }

    /// Converts a result of `capacity` to bytes, without rounding if it is the store's real size.
    package static func bytes(ofCapacity capacity: UInt32, _ status: StoreStatus) -> UInt64 {
        capacity == Self.weight(ofBytes: status.diskBytes)
            ? status.diskBytes : UInt64(capacity) << 30
    }

    private static func weight(ofBytes bytes: UInt64) -> UInt32 {
        min(max(UInt32(clamping: bytes >> 30), 1), NodeDescriptor.weightLimit)
    }

    /// Returns whether a silent or draining store is active again, and nothing else has changed
    /// since `former`. A layout that is derived from `former` gives it the chunks that it had.
    package static func canRestore(
        _ former: Layout, for nodes: [NodeDescriptor], after layout: Layout
    ) -> Bool {
        let returned = nodes.map { node in
            let wasActive = former.descriptor(of: node.id)?.state == .active
            return wasActive && node.state.mayReturn ? node.with(.active) : node
        }
        return Self.isNear(returned, to: former.nodes)
            && nodes.contains {
                $0.state == .active && layout.descriptor(of: $0.id)?.state.mayReturn == true
            }
    }

    /// Weights the nodes by disk size. A node of unknown size keeps its relative weight.
    private static func weighed(
        _ nodes: [NodeDescriptor], after layout: Layout, diskBytes: [NodeID: UInt64]
    ) -> [NodeDescriptor] {
        // Whole GiB would hide a disk that is added to a very small store, so those count in MiB.
        let scale: UInt64 = diskBytes.values.allSatisfy { $0 < 4 << 30 } ? 1_024 : 1
        let sizes = diskBytes.mapValues { Self.weight(ofBytes: $0 * scale) }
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

    /// Returns whether all states are equal and no share changes by more than `percent`.
    private static func isNear(
        _ nodes: [NodeDescriptor], to others: [NodeDescriptor], percent: UInt64 = 10
    ) -> Bool {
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
            return max(share, otherShare) - min(share, otherShare) <= otherShare * percent / 100
        }
    }

    /// Returns whether homes no longer count, so that the change cannot wait for a third store.
    package static func isUrgent(_ nodes: [NodeDescriptor], after layout: Layout) -> Bool {
        let homes = layout.allHomes
        return nodes.contains { !$0.state.isCounted && homes.contains($0.id) }
    }

    /// Builds the layout for these nodes. If too few remain to hold all copies, chunks keep their
    /// homes, and the lost copies stay pending until another store joins.
    ///
    /// - Parameter former: A layout for which `canRestore` holds.
    /// - Throws: `LayoutError` if the nodes are invalid.
    package static func layout(
        after layout: Layout, for nodes: [NodeDescriptor], restoring former: Layout? = nil
    ) throws(LayoutError) -> Layout {
        var table = former ?? layout
        var coding = layout.coding
        if let policy = coding?.policy {
            let base = table.coding?.policy.code == policy.code ? table : layout
            coding = try LayoutBuilder.coding(policy, on: nodes, after: base)
        }
        if former?.nodes.map(\.state) != nodes.map(\.state) {
            do throws(LayoutError) {
                table = try LayoutBuilder.rebuild(from: table, nodes: nodes)
            } catch { guard error == .twoNodes || error == .noNodes else { throw error } }
        }
        return try Layout(
            version: layout.version.next, replicaCount: table.replicaCount,
            partitionBits: table.partitionBits, nodes: nodes, homeSets: table.homeSets,
            assignment: table.assignment, coding: coding)
    }

    /// Returns how many bytes each store lacks for its share of a layout, if it lacks any.
    ///
    /// - Parameters:
    ///   - totalBytes: The size of one copy of all chunks.
    ///   - codedBytes: The part of it that is stored as fragments if the layout has a code.
    package static func shortfalls(
        in layout: Layout, totalBytes: UInt64, codedBytes: UInt64, spaces: [NodeID: ChunkSpace]
    ) -> [NodeID: UInt64] {
        let coded = layout.coding == nil ? 0 : min(codedBytes, totalBytes)
        var tables = [(layout.table, totalBytes - coded)]
        if let coding = layout.coding {
            tables.append((coding.table, coded / UInt64(coding.policy.code.dataCount)))
        }
        var shares: [NodeID: UInt128] = [:]
        for (table, bytes) in tables {
            for (node, count) in table.partitionCounts {
                let share: UInt128 = UInt128(bytes) * UInt128(count)
                shares[node, default: 0] += share / UInt128(layout.partitionCount)
            }
        }
        var lacking: [NodeID: UInt64] = [:]
        for (node, space) in spaces {
            let share = UInt64(clamping: shares[node] ?? 0)
            lacking[node] = space.shortfall(adding: share - min(share, space.usedBytes))
        }
        return lacking.filter { $0.value > 0 }
    }

    /// Builds the layout that turns erasure coding on, changes it, or for `nil` turns it off.
    ///
    /// - Throws: `LayoutError` if the code has more fragments than there are stores.
    package static func layout(after layout: Layout, coding policy: CodingPolicy?)
        throws(LayoutError) -> Layout
    {
        var coding: Layout.Coding?
        if let policy { coding = try LayoutBuilder.coding(policy, on: layout.nodes, after: layout) }
        return try Layout(
            version: layout.version.next, replicaCount: layout.replicaCount,
            partitionBits: layout.partitionBits, nodes: layout.nodes, homeSets: layout.homeSets,
            assignment: layout.assignment, coding: coding)
    }
}
