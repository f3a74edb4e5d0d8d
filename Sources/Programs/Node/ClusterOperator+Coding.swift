import Catalog
import ChunkProtocol
import ClusterClient
import Health
import IORuntime
import MetaNode
import Placement
import Primitives

/// Checks whether the stores suffice for an erasure code or a drain.
extension ClusterOperator {
    /// Returns the layout that turns erasure coding on, changes it, or for `nil` turns it off.
    ///
    /// - Throws: `OperatorError.refused` if the stores can't hold the result safely.
    package static func layout(after layout: Layout, coding policy: CodingPolicy?) throws -> Layout
    {
        if let obstacle = policy?.code.obstacle(on: layout.nodes) {
            throw OperatorError.refused(obstacle)
        }
        do { return try LayoutPlan.layout(after: layout, coding: policy) } catch {
            throw OperatorError.refused("\(error)")
        }
    }

    /// Estimates the size of all chunks, and of those that are large enough for a policy.
    package func chunkSizes(for policy: CodingPolicy) async throws -> ChunkSizes {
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
        async throws -> String?
    {
        let layout = try await self.currentLayout()
        // The layout may not have followed the records yet, but only it knows the silent stores.
        let stores = self.cluster.nodes.filter {
            $0.id != node && $0.roles.contains(.store)
                && layout.descriptor(of: $0.id)?.state != .silent
        }.map { ignoringZones ? $0.descriptor.with(zone: "") : $0.descriptor }
        return layout.coding?.policy.code.obstacle(on: stores)
    }

    /// Says which stores would lack space for their shares, or returns `nil` if none would.
    ///
    /// - Parameters:
    ///   - layout: The current layout, or one with another code. Changes of the nodes that it has
    ///     yet to follow count too.
    ///   - node: A store to be drained.
    ///   - codedBytes: The size of the chunks to be coded, or `nil` for those that are coded now.
    package func spaceObstacle(
        in layout: Layout, without node: NodeID? = nil, codedBytes: UInt64? = nil
    ) async throws -> String? {
        let cluster = self.cluster
        let stores = cluster.nodes.filter { $0.roles.contains(.store) && !$0.isRemoved }
        let deadline = self.environment.now + cluster.settings.attemptTimeout
        let answers = await stores.concurrentMap {
            await cluster.storeStatus(of: $0.id, by: deadline)
        }
        let status = await HealthMonitor(cluster).check()
        var (sizes, spaces) = ([NodeID: UInt64](), [NodeID: ChunkSpace]())
        for (store, answer) in zip(stores, answers) {
            if let answer, answer.diskBytes > 0 { sizes[store.id] = answer.diskBytes }
            let disks = status.nodes.first { $0.id == store.id.rawValue }?.disks ?? []
            // Of a store that is down or starting, only the size is known.
            let size = sizes[store.id] ?? UInt64(store.descriptor.weight) << 30
            spaces[store.id] =
                disks.contains { $0.state == .online }
                ? ChunkSpace(disks) : ChunkSpace(usedBytes: 0, usableBytes: size)
        }
        // If each store could take everything, no group has to be asked.
        let stored = answers.reduce(UInt64(0)) { $0 &+ ($1?.sealedBytes ?? 0) }
        guard spaces.values.contains(where: { $0.spareBytes < stored }) else { return nil }

        let records = cluster.nodes.map { $0.id == node ? $0.with(.draining) : $0 }
        var next = layout
        if let nodes = LayoutPlan.nodes(after: layout, for: records, diskBytes: sizes, silent: []) {
            do { next = try LayoutPlan.layout(after: layout, for: nodes) } catch {
                throw OperatorError.refused("cannot compute a layout for these nodes: \(error)")
            }
        }
        // The stores' figures lack missing copies, and the sample lacks deleted files.
        let sample = try await self.chunkSizes(for: CodingPolicy(code: .twoPlusTwo))
        let coded = try await self.repairCount().bytesCoded
        let lacking = LayoutPlan.shortfalls(
            in: next, totalBytes: max(sample.totalBytes, status.capacity?.usedBytes ?? 0),
            codedBytes: codedBytes ?? coded, spaces: spaces)
        let phrases = lacking.sorted { $0.key < $1.key }.map { store, bytes in
            "node \(store) would lack \(bytes / 1_000_000 + 1) MB"
        }
        return phrases.isEmpty ? nil : phrases.joined(separator: ", ") + "; add disks or nodes"
    }
}
