import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import MetaNode
import Placement
import Primitives

/// Which stores hold which part of the chunks, what another layout would move, and how it comes.
extension ClusterOperator {
    // MARK: Looking

    /// The layout in force, store by store, and how far its chunks have come to where it wants them.
    package func layout() async throws(OperatorError) -> [String] {
        let layout = try await self.currentLayout()
        let copies = Dictionary(
            uniqueKeysWithValues: layout.copies.map { ($0.node, $0.partitionCount) })
        let all = layout.replicaCount * layout.partitionCount
        var lines = [
            "layout \(layout.version): \(layout.partitionCount) partitions, "
                + "\(layout.replicaCount) \(layout.replicaCount == 1 ? "copy" : "copies") of each"
        ]
        for node in layout.nodes where node.state != .removed {
            let share = Self.percent(Double(copies[node.id] ?? 0) / Double(all))
            lines.append(
                "node \(node.id): \(node.state), zone \(node.zone), \(share) of all copies")
        }
        lines.append(Self.odds(layout.figures))
        let ledgers = try await self.ledgers()
        lines.append(
            Self.progress(ledgers, by: layout.version) ?? Self.missing(ledgers)
                ?? "every chunk has all its copies")
        return lines
    }

    /// The layout that the nodes of today would have, and what it takes to get there; nil where it is
    /// the one in force.
    package func plannedLayout() async throws(OperatorError) -> (next: Layout, lines: [String])? {
        let layout = try await self.currentLayout()
        let records = self.cluster.nodes
        var stores: [NodeID: StoreStatus] = [:]
        for record in records where record.roles.contains(.store) && !record.isRemoved {
            stores[record.id] = await self.cluster.storeStatus(
                of: record.id, by: self.environment.now + self.cluster.settings.attemptTimeout)
        }
        guard
            let nodes = LayoutPlan.nodes(
                after: layout, for: records, diskBytes: stores.mapValues(\.diskBytes), silent: [])
        else { return nil }
        let next: Layout
        let change: LayoutChange
        do throws(LayoutError) {
            next = try LayoutPlan.layout(after: layout, for: nodes)
            change = try LayoutChange(from: layout, to: next)
        } catch { throw .refused("these nodes make no layout: \(error)") }
        let bytes =
            Double(stores.values.reduce(0) { $0 + $1.sealedBytes }) * change.fractionMoved
        var lines = [
            "layout \(change.from) -> \(change.to): \(Self.percent(change.fractionMoved)) of all "
                + "copies are made anew, about \(UInt64(bytes) >> 20) MiB"
        ]
        lines += change.nodes.map { node in
            "node \(node.node): gains \(node.copiesGained) and loses \(node.copiesLost) partitions"
        }
        lines += ["now: " + Self.odds(change.before), "then: " + Self.odds(change.after)]
        return (next, lines)
    }

    private func currentLayout() async throws(OperatorError) -> Layout {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.refreshTables(by: self.deadline)
        }
        guard let layout = self.cluster.layout else { throw .cluster("group 0 has no layout yet") }
        return layout
    }

    private static func percent(_ fraction: Double) -> String {
        let tenths = Int((fraction * 1_000).rounded())
        return "\(tenths / 10).\(tenths % 10) %"
    }

    private static func odds(_ figures: LayoutFigures) -> String {
        let odds = figures.oddsOfLossOfThree
        return odds == 0
            ? "three stores lost at once lose no data"
            : "three stores lost at once lose data once in \(Int((1 / odds).rounded(.up)))"
    }

    // MARK: Changing

    /// Sets a layout in place of the one that it follows, and waits until every chunk has all the copies
    /// that it wants; false when the time is over before.
    ///
    /// - Parameter progress: told what is left, whenever it is something else.
    package func apply(
        _ next: Layout, by end: Instant, progress: (String) -> Void
    ) async throws(OperatorError) -> Bool {
        let before = try await self.currentLayout()
        let result = try await self.proposeToSystem(
            SetLayout(expected: before.version, layout: next))
        guard result == .layoutSet(next.version) else {
            throw .refused("another layout came meanwhile: see `holdfast layout show`")
        }
        var told: String?
        while let left = Self.progress(try await self.ledgers(), by: next.version) {
            if left != told { progress(left) }
            told = left
            guard self.environment.now < end else { return false }
            do { try await self.environment.loops[0].sleep(for: Self.pollPause) } catch {
                return false
            }
        }
        return true
    }

    /// Why chunks need a node that is to go, in words that follow its name; nil where none does.
    func copiesNeeded(of node: NodeID) async throws(OperatorError) -> String? {
        let layout = try await self.currentLayout()
        let records = self.cluster.nodes
        // Nobody else could hold what it has: whoever drains it all the same was told so.
        guard records.contains(where: { $0.id == node && $0.roles.contains(.store) }),
            Self.stores(besides: node, in: records) >= Self.fewestStores
        else { return nil }
        guard !layout.copies.contains(where: { $0.node == node }) else {
            return "is still to hold chunks by layout \(layout.version)"
        }
        let ledgers = try await self.ledgers()
        return (Self.progress(ledgers, by: layout.version) ?? Self.missing(ledgers)).map {
            "may hold chunks that others lack: \($0)"
        }
    }

    /// What no store that was asked has a sound copy of; nil where there is nothing like that. Any store
    /// that was out of reach, or is to go, may have the last one.
    private static func missing(_ ledgers: [RepairLedger]) -> String? {
        let count = ledgers.reduce(0) { $0 + $1.count.chunksWithoutCopy }
        return count == 0 ? nil : "no copy is known of \(count) \(count == 1 ? "chunk" : "chunks")"
    }

    private func ledgers() async throws(OperatorError) -> [RepairLedger] {
        var ledgers: [RepairLedger] = []
        for group in self.cluster.dataGroups {
            ledgers.append(try await self.read(RepairLedgerQuery(), in: group).ledger)
        }
        return ledgers
    }

    /// What is left until every chunk has its copies; nil where nothing is.
    private static func progress(
        _ ledgers: [RepairLedger], by version: LayoutVersion
    ) -> String? {
        let count = ledgers.reduce(into: RepairCount()) { $0 += $1.count }
        // A chunk that is not placed yet may turn out to lack copies.
        guard count.chunksUnplaced > 0 || ledgers.contains(where: { !$0.isSettled(by: version) })
        else { return nil }
        let isCounting = ledgers.contains { $0.layout < version || $0.walkWantedFrom != nil }
        return "\(count.copiesOwed) copies to be made, \(count.bytesOwed >> 20) MiB"
            + (isCounting ? ", still counting" : "")
    }
}
