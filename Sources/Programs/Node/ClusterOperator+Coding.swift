import Catalog
import ClusterClient
import MetaNode
import Placement
import Primitives

extension ClusterOperator {
    /// Returns the layout that turns erasure coding on, changes it, or for `nil` turns it off.
    ///
    /// - Throws: `OperatorError.refused` if the stores can't hold the result safely.
    package static func layout(after layout: Layout, coding policy: CodingPolicy?)
        throws(OperatorError) -> Layout
    {
        if let obstacle = policy?.code.obstacle(on: layout.nodes) { throw .refused(obstacle) }
        do { return try LayoutPlan.layout(after: layout, coding: policy) } catch {
            throw .refused("\(error)")
        }
    }

    /// Estimates the size of all chunks, and of those that are large enough for a policy.
    package func chunkSizes(for policy: CodingPolicy) async throws(OperatorError) -> ChunkSizes {
        var (sizes, calls) = (ChunkSizes(), 0)
        for group in self.cluster.dataGroups {
            sizes.next = SlotRange.all.first
            while let slot = sizes.next {
                // The errors of many slots cancel out, so their samples may be smaller.
                let query = ChunkSizesQuery(
                    from: slot, thresholdBytes: UInt32(clamping: policy.minChunkBytes),
                    rowsPerSlot: ChunkSizesQuery.maxRows >> min(7, calls / 32))
                let page = try await self.read(query, in: group)
                sizes.totalBytes += page.totalBytes
                sizes.largeBytes += page.largeBytes
                (sizes.next, calls) = (page.next, calls + 1)
            }
        }
        return sizes
    }

    /// Returns why the stores, or all but one, don't suffice for the erasure code, if they don't.
    package func codingObstacle(without node: NodeID? = nil, ignoringZones: Bool = false)
        async throws(OperatorError) -> String?
    {
        let layout = try await self.currentLayout()
        // The layout may not have followed the records yet, but only it knows the silent stores.
        let stores = self.cluster.nodes.filter {
            $0.id != node && $0.roles.contains(.store)
                && layout.descriptor(of: $0.id)?.state != .silent
        }.map { ignoringZones ? $0.descriptor.with(zone: "") : $0.descriptor }
        return layout.coding?.policy.code.obstacle(on: stores)
    }
}
