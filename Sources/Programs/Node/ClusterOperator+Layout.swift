import Catalog
import ChunkProtocol
import ClusterClient
import Health
import IORuntime
import MetaNode
import Placement
import Primitives

/// Shows, plans and applies layouts, which assign chunks to stores.
extension ClusterOperator {
    // MARK: - Queries

    /// Describes the current layout: each store's share, the risk of loss, and missing copies.
    ///
    /// - Parameter silent: The groups that are known to be down.
    package func layout(skipping silent: [GroupID] = []) async throws -> [String] {
        let layout = try await self.currentLayout()
        let (copies, fragments) = (
            layout.table.partitionCounts, layout.coding?.table.partitionCounts
        )
        var lines = [
            "layout \(layout.version): \(layout.partitionCount) partitions, "
                + "\(layout.replicaCount) \(layout.replicaCount == 1 ? "copy" : "copies") of each"
                + (layout.coding.map { ", or \($0.policy.code) fragments" } ?? "")
        ]
        for node in layout.nodes where node.state != .removed {
            func share(_ counts: [NodeID: Int]) -> String {
                Self.percent(Double(counts[node.id] ?? 0) / Double(counts.values.reduce(0, +)))
            }
            lines.append(
                "node \(node.id): \(node.state), zone \(node.zone), \(share(copies)) of all copies"
                    + (fragments.map { ", \(share($0)) of all fragments" } ?? ""))
        }
        lines.append(Self.odds(layout.statistics))
        if let obstacle = layout.coding?.policy.code.obstacle(on: layout.nodes) {
            lines.append(obstacle)
        }
        return try await lines + self.replication(in: layout, skipping: silent).lines
    }

    /// How far the chunks have their copies. Scripts depend on the names.
    package enum Replication: String, Sendable {
        case complete, unconfirmed, pending, missing, unknown
    }

    /// Returns the state of replication, with the totals of the groups that aren't `silent`.
    package func replication(in layout: Layout, skipping silent: [GroupID])
        async throws -> (state: Replication, count: RepairCount, lines: [String])
    {
        let ledgers = try await self.ledgers(skipping: silent)
        let count = ledgers.reduce(into: RepairCount()) { $0 += $1.count }
        let known = Self.progress(ledgers, by: layout.version) ?? Self.missing(ledgers)
        guard silent.isEmpty else {
            let unknown = "replication is unknown for the chunks of \(silent.phrase)"
            return (.unknown, count, [known, unknown].compactMap { $0 })
        }
        if let known { return (count.chunksWithoutCopy > 0 ? .missing : .pending, count, [known]) }
        // The ledgers count recorded copies, also those on a store that has just gone down.
        guard await HealthMonitor(self.cluster).check().hasFullRedundancy else {
            let doubt = "no copies are pending, but some are unconfirmed; see `holdfast status`"
            return (.unconfirmed, count, [doubt])
        }
        return (.complete, count, ["all chunks are fully replicated"])
    }

    /// Computes the layout for the current nodes, and describes the data that it would move.
    ///
    /// - Returns: `nil` if the current layout is already that layout.
    package func plannedLayout() async throws -> (
        next: Layout, movedBytes: UInt64, lines: [String]
    )? {
        let layout = try await self.currentLayout()
        let records = self.cluster.nodes
        var stores: [NodeID: StoreStatus] = [:]
        var sizes: [NodeID: UInt64] = [:]
        for record in records where record.roles.contains(.store) && !record.isRemoved {
            stores[record.id] = await self.cluster.storeStatus(
                of: record.id, by: self.environment.now + self.cluster.settings.attemptTimeout)
            guard let status = stores[record.id], status.diskBytes > 0 else { continue }
            let weight = LayoutPlan.capacity(
                after: record.descriptor.weight, of: status, shareBytes: 0)
            sizes[record.id] = LayoutPlan.bytes(ofCapacity: weight, status)
        }
        guard
            let nodes = LayoutPlan.nodes(
                after: layout, for: records, diskBytes: sizes, silent: [])
        else { return nil }
        let next: Layout
        let change: LayoutChange
        do {
            next = try LayoutPlan.layout(after: layout, for: nodes)
            change = try LayoutChange(from: layout, to: next)
        } catch { throw OperatorError.refused("cannot compute a layout for these nodes: \(error)") }
        let coded = layout.coding == nil ? 0 : Double(try await self.repairCount().codedDiskBytes)
        let stored = Double(stores.values.reduce(0) { $0 + $1.sealedBytes })
        var bytes = max(0, stored - coded) * change.fractionMoved
        var lines = [
            "layout \(change.from) -> \(change.to): moves \(Self.percent(change.fractionMoved)) "
                + "of all copies, about \(UInt64(bytes) >> 20) MiB"
        ]
        if let old = layout.coding?.table, let new = next.coding?.table {
            let partitions = (0..<UInt32(layout.partitionCount)).map { Partition($0) }
            let count = partitions.reduce(0) { $0 + Set(new[$1]).subtracting(old[$1]).count }
            let moved = Double(count) / Double(new.replicaCount * partitions.count)
            bytes += coded * moved
            lines.append(
                "and \(Self.percent(moved)) of all fragments, "
                    + "about \(UInt64(coded * moved) >> 20) MiB"
            )
        }
        lines += change.nodes.map { node in
            "node \(node.node): gains \(node.copiesGained) and loses \(node.copiesLost) partitions"
        }
        lines += ["before: " + Self.odds(change.before), "after: " + Self.odds(change.after)]
        return (next, UInt64(bytes), lines)
    }

    package func currentLayout() async throws -> Layout {
        try await self.refreshTables()
        guard let layout = self.cluster.layout else {
            throw OperatorError.cluster("group 0 has no layout yet")
        }
        return layout
    }

    private static func percent(_ fraction: Double) -> String {
        let tenths = Int((fraction * 1_000).rounded())
        return "\(tenths / 10).\(tenths % 10) %"
    }

    package static func odds(_ statistics: LayoutStatistics) -> String {
        let odds = statistics.threeNodeLossProbability
        return "risk of data loss if three stores fail at once: "
            + (odds == 0 ? "none" : odds >= 1 ? "certain" : "1 in \(Int((1 / odds).rounded(.up)))")
    }

    // MARK: - Changes

    /// Changes the zones or pauses of nodes, all or none. Voters and copies then follow.
    package func update(_ updates: [NodeID: NodeUpdate]) async throws {
        let layout = try await self.currentLayout()
        for (node, update) in updates.sorted(by: { $0.key < $1.key }) {
            _ = try Self.find(node, in: self.cluster.nodes)
            if case .pause = update, layout.descriptor(of: node)?.state != .active {
                throw OperatorError.refused(
                    "node \(node) has no chunks to keep; see `holdfast layout show`")
            }
        }
        guard try await self.proposeToSystem(UpdateNodes(updates)) == .nodesUpdated else {
            throw OperatorError.refused("a node was removed concurrently; see `holdfast node list`")
        }
    }

    /// Returns the racks or sites that the operator has named.
    package func namedZones() async throws -> [String] {
        let named = try await self.nodes().filter { $0.isPeer && $0.descriptor.hasNamedZone }
        return Set(named.map(\.descriptor.zone)).sorted()
    }

    /// Replaces the current layout, and waits until all chunks are fully replicated.
    ///
    /// - Parameter progress: Called with the remaining work whenever it changes.
    /// - Returns: `false` if `end` is reached first.
    /// - Throws: `OperatorError.busy` if the layout was changed concurrently.
    package func apply(
        _ next: Layout, by end: Instant, progress: (String) -> Void
    ) async throws -> Bool {
        try await self.replace(try await self.currentLayout(), with: next)
        var reported: String?
        while let left = Self.progress(try await self.ledgers(), by: next.version) {
            if left != reported { progress(left) }
            reported = left
            guard await self.awaitNextPoll(before: end) else { return false }
        }
        return true
    }

    /// Sets a layout that was derived from `before`, unless another has been set since.
    package func replace(_ before: Layout, with next: Layout) async throws {
        let result = try await self.proposeToSystem(
            SetLayout(expected: before.version, layout: next))
        guard result == .layoutSet(next.version) else {
            throw OperatorError.busy(
                "the layout was changed concurrently; see `holdfast layout show`")
        }
    }

    /// Returns what a drain has yet to move, as a phrase that follows the node's name, or `nil` if
    /// nothing more will move. Only `loss(without:isLost:)` says whether the node may then go.
    ///
    /// The order matters. A count of zero proves nothing while a chunk can still be added to the
    /// node. So first the layout must assign it none, then every group must refuse it as a holder,
    /// and only then are the chunks counted.
    func copiesNeeded(of node: NodeID) async throws -> String? {
        let layout = try await self.currentLayout()
        let records = self.cluster.nodes
        guard let record = records.first(where: { $0.id == node }), record.roles.contains(.store)
        else { return nil }
        guard !layout.allHomes.contains(node) else {
            guard record.descriptor.state == .draining, Self.stores(besides: node, in: records) == 2
            else { return "is still assigned chunks in layout \(layout.version)" }
            // No layout has two stores, so the chunks stay. `--force` has accepted that, but no
            // upload may be able to put all of its copies on draining stores.
            let draining = records.count {
                $0.roles.contains(.store) && $0.descriptor.state == .draining
            }
            return draining < layout.minCopies
                ? nil : "can't move its chunks to exactly two stores; add another, or drain one"
        }
        if let reason = try await self.pendingRetirement(of: node, in: layout) { return reason }
        guard let ledgers = try await self.completeLedgers() else {
            return "may hold chunks that can't be counted until a slot move or restore has finished"
        }
        return Self.progress(ledgers, by: layout.version).map {
            "may hold chunks that aren't replicated elsewhere yet: \($0)"
        }
    }

    /// Describes the chunks without a known good copy, or returns `nil` if there are none. An
    /// unreachable or draining store may have the last copy.
    private static func missing(_ ledgers: [RepairLedger]) -> String? {
        let count = ledgers.reduce(0) { $0 + $1.count.chunksWithoutCopy }
        return count == 0 ? nil : "no known copy of \(count) \(count == 1 ? "chunk" : "chunks")"
    }

    /// Returns the totals of all groups.
    package func repairCount() async throws -> RepairCount {
        try await self.ledgers().reduce(into: RepairCount()) { $0 += $1.count }
    }

    package func ledgers(skipping: [GroupID] = []) async throws -> [RepairLedger] {
        let groups = self.cluster.dataGroups.filter { !skipping.contains($0) }
        let ledgers = try await self.lookUp(RepairLedgerQuery(), inEach: groups).compactMap { $0 }
        guard ledgers.count == groups.count else {
            throw OperatorError.cluster("a group returned no result")
        }
        return ledgers
    }

    /// Returns the ledgers, or `nil` if they may miss rows: nobody scans a slot without an owner,
    /// and one can move to a group that has already answered.
    private func completeLedgers() async throws -> [RepairLedger]? {
        let (table, wasRestoring) = (self.cluster.groupTable, self.cluster.isRestoring)
        let ledgers = try await self.ledgers()
        try await self.refreshTables()
        let isSame = self.cluster.groupTable?.hasSameOwners(since: table) == true
        return isSame && !wasRestoring ? ledgers : nil
    }

    /// Returns why a commit could still name a store as a holder, as a phrase that follows its
    /// name, or `nil` if every group has retired it. Only then is a count of its chunks final.
    private func pendingRetirement(of node: NodeID, in layout: Layout) async throws -> String? {
        guard let state = layout.descriptor(of: node)?.state else { return nil }
        let risk = "may hold chunks of unfinished uploads"
        guard state != .silent else { return "\(risk) until the layout shows it as draining" }
        let group = try await self.firstGroup { $0.layout < layout.version || !$0.isRetired(node) }
        return group.map { "\(risk) until group \($0) has learned of the drain" }
    }

    /// Waits until every group has retired the removed stores. Until then, a commit could add a
    /// chunk whose last copy is on the next store to be removed.
    func awaitEarlierRemovals() async throws {
        let layout = try await self.currentLayout()
        let (removed, end) = (HolderRule(layout, nodes: self.cluster.nodes).removed, self.deadline)
        guard !removed.isEmpty else { return }
        while let group = try await self.firstGroup(where: { !removed.allSatisfy($0.isRetired) }) {
            guard await self.awaitNextPoll(before: end) else {
                throw OperatorError.busy(
                    "group \(group) hasn't learned of the last removal yet; try again")
            }
        }
    }

    private func firstGroup(where isBehind: (HolderRule) -> Bool) async throws -> GroupID? {
        for group in self.cluster.dataGroups {
            let ledger = try await self.read(RepairLedgerQuery(), in: group)
            if isBehind(ledger.holderRule) { return group }
        }
        return nil
    }

    /// Describes the remaining replication work, or returns `nil` if there is none.
    private static func progress(
        _ ledgers: [RepairLedger], by version: LayoutVersion
    ) -> String? {
        let count = ledgers.reduce(into: RepairCount()) { $0 += $1.count }
        // A chunk that hasn't been placed yet may turn out to lack copies.
        guard count.chunksUnplaced > 0 || ledgers.contains(where: { !$0.isSettled(by: version) })
        else { return nil }
        let isCounting = ledgers.contains { $0.layout < version || $0.scanNeededFrom != nil }
        guard count.copiesPending > 0 else { return "still counting the copies" }
        let copies = count.copiesPending == 1 ? "1 copy" : "\(count.copiesPending) copies"
        return "\(copies) missing, \(max(1, count.bytesPending >> 20)) MiB"
            + (isCounting ? ", still counting" : "")
    }
}
