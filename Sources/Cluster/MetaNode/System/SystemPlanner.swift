import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import Health
import IORuntime
import Placement
import Primitives
import Telemetry

/// Maintains the group table and the layout from the node records and liveness, on the leader of
/// group 0.
///
/// A new layout never waits for the copies of the previous one, which may lack the very space that
/// it adds. The chunks' rows list their holders, so a layout can be replaced at any time.
final class SystemPlanner {
    /// A longer gap between checks means that the machine was stalled.
    private static let maxPause: Duration = .seconds(5)

    private let node: NodeID
    private let settings: MetaSettings
    private let services: MetaServices
    private let activity: PeerActivity
    private let repair: RepairGauges

    private var isInProgress = false
    private var isMarkingZones = false
    private var outages = OutagePlan()
    private var statuses: [NodeID: (status: StoreStatus, time: Instant)] = [:]
    /// Since when this node has observed its peers as the leader of group 0, and its last check.
    private var listening: (since: Instant, last: Instant)?

    init(
        _ settings: MetaSettings, _ services: MetaServices, _ activity: PeerActivity,
        _ repair: RepairGauges
    ) {
        self.node = settings.node
        self.settings = settings
        self.services = services
        self.activity = activity
        self.repair = repair
    }

    private var environment: any Environment { self.services.environment }
    private var cluster: ClusterClient { self.services.cluster }
    private var logger: Logger { self.services.logger }

    func planIfLeading(on meta: isolated MetaNode) {
        guard meta.groups[.system]?.replica.role == .leader, !self.cluster.isWaitingForUpgrade
        else {
            self.listening = nil
            return
        }
        let now = self.environment.now
        // After a stall, silence proves nothing: this node heard nothing, and others may have
        // stalled too.
        let hasListened = self.listening.map { now - $0.last <= Self.maxPause } ?? false
        let since = hasListened ? self.listening?.since ?? now : now
        self.listening = (since, last: now)
        if !hasListened { self.outages = OutagePlan() }
        let (records, placement) = (self.cluster.nodes, self.settings.placement)
        let unheard = self.silent(
            among: records.map(\.id), for: placement.absenceTimeout, listeningSince: since)
        let overdue = self.outages.overdue(
            among: records,
            absent: unheard.union(self.stores { $0.allSatisfy(\.isFaulty) }),
            for: placement.storeTimeout - placement.absenceTimeout, at: now,
            date: self.cluster.clock.time)
        self.markZones(of: records, unheard: unheard, on: meta)
        // The steps above run at every check. Planning makes calls that may outlast a check, so
        // only one plan runs at a time.
        guard !self.isInProgress else { return }
        self.isInProgress = true
        meta.spawn { meta in await meta.systemPlanner.plan(since, overdue, on: meta) }
    }

    private func plan(_ since: Instant, _ overdue: Set<NodeID>, on meta: isolated MetaNode) async {
        await self.update(ReplacementPlan.zoneUpdates(for: self.cluster.nodes), meta)
        await self.planVoters(listeningSince: since, meta)
        await self.planLayout(without: overdue, meta)
        self.isInProgress = false
    }

    /// Returns the stores whose disks met a condition in their last reports.
    private func stores(where matches: ([NodeReport.ChunkDisk]) -> Bool) -> [NodeID] {
        (HealthMonitor(self.cluster).latest?.nodes ?? []).compactMap { node in
            guard let disks = node.report?.store?.disks else { return nil }
            return matches(disks) ? NodeID(node.id) : nil
        }
    }

    /// Commits which zones are down. Writes wait for this, so it doesn't wait for a layout.
    private func markZones(
        of records: [NodeRecord], unheard: Set<NodeID>, on meta: isolated MetaNode
    ) {
        guard !self.isMarkingZones, let layout = self.cluster.layout else { return }
        let heard = self.seen(within: self.settings.placement.absenceTimeout)
        // A new leader keeps its predecessor's decision until it hears from the zone.
        let absent = unheard.union(Set(records.filter(\.isZoneDown).map(\.id)).subtracting(heard))
            .union(self.stores { !$0.contains { $0.state == .online } })
        let down = OutagePlan.downStores(of: layout, absent: absent)
        let changed = records.filter { !$0.isRemoved && $0.isZoneDown != down.contains($0.id) }
        guard !changed.isEmpty else { return }
        self.isMarkingZones = true
        self.logger.info("reachable zones changed", ["down": "\(down.sorted())"])
        let updates = changed.map { ($0.id, NodeUpdate.zoneDown(!$0.isZoneDown)) }
        meta.spawn { meta in
            await meta.systemPlanner.update(Dictionary(uniqueKeysWithValues: updates), meta)
            meta.systemPlanner.isMarkingZones = false
        }
    }

    private func update(_ updates: [NodeID: NodeUpdate], _ meta: MetaNode) async {
        guard !updates.isEmpty else { return }
        // A lost site takes two voters with it, and writes can't wait for them to restart.
        _ = await meta.propose(UpdateNodes(updates), in: .system, isUrgent: true)
        await self.refreshTables()
    }

    /// Returns the other nodes that have not been seen for `timeout`.
    private func silent(
        among nodes: [NodeID], for timeout: Duration, listeningSince since: Instant
    ) -> Set<NodeID> {
        self.activity.silent(
            among: nodes.filter { $0 != self.node }, for: timeout, at: self.environment.now,
            listeningSince: since)
    }

    private func successors(among records: [NodeRecord]) -> [NodeID: NodeID] {
        guard self.settings.placement.replacesNodes else { return [:] }
        return ReplacementPlan.successors(
            among: records, running: self.seen(within: self.settings.placement.absenceTimeout))
    }

    // MARK: Voters

    /// Updates the voters with a compare-and-set, since the table was read locally.
    private func planVoters(listeningSince since: Instant, _ meta: MetaNode) async {
        guard let nodes = await meta.query(NodesQuery(), of: .system, .local),
            let table = await meta.query(GroupTableQuery(), of: .system, .local)
        else { return }
        let silent = self.silent(
            among: nodes.map(\.id), for: self.settings.voterTimeout, listeningSince: since)
        let seen = self.seen(within: self.settings.placement.livenessTimeout)
        let successors = self.successors(among: nodes)
        let present = nodes.filter { successors[$0.id] == nil }
        guard let next = VoterPlan.next(after: table, for: present, silent: silent, seen: seen)
        else { return }
        let set = SetGroupTable(expected: table.version, table: next)
        if case .groupTableSet(let version) = await meta.propose(set, in: .system) {
            self.logger.info(
                "voter assignment changed",
                [
                    "table": "\(version)", "unreachable": "\(silent.sorted())",
                    "voters": "\(next.voterSets)",
                ])
        }
    }

    // MARK: Layout

    private func planLayout(without overdue: Set<NodeID>, _ meta: MetaNode) async {
        let records = self.cluster.nodes
        guard let layout = self.cluster.layout, !records.isEmpty else { return }
        let diskBytes = await self.capacities(of: records, in: layout, meta)
        // One layout exchanges both stores, or the chunks would first move to the other ones.
        let replaced = self.successors(among: records).filter { diskBytes[$0.value] != nil }
        let isNearlyFull = HealthMonitor(self.cluster).isNearlyFull
        func wanted(for records: [NodeRecord]) -> [NodeDescriptor]? {
            LayoutPlan.nodes(
                after: layout, for: records, diskBytes: diskBytes, silent: overdue,
                replaced: Set(replaced.keys), isNearlyFull: isNearlyFull)
        }
        guard wanted(for: records) != nil else { return }
        // The cached records are seconds old. If they missed a removal, a new store would fetch
        // chunks from all others, instead of taking the removed store's place.
        await self.refreshTables()
        guard let nodes = wanted(for: self.cluster.nodes) else { return }
        let stored =
            layout.nodes.contains(where: \.state.mayReturn)
            ? await meta.query(FormerLayoutQuery(), of: .system, .local) : nil
        let former = stored.flatMap {
            LayoutPlan.canRestore($0, for: nodes, after: layout) ? $0 : nil
        }
        let next: Layout
        do throws(LayoutError) {
            next = try await self.environment.blocking(.compute) { () throws(LayoutError) in
                try LayoutPlan.layout(after: layout, for: nodes, restoring: former)
            }
        } catch {
            return self.logger.error(
                "cannot compute a layout for these stores",
                ["reason": "\(error)", "stores": "\(nodes.count)"])
        }
        await self.set(next, after: layout, meta)
    }

    private func set(_ next: Layout, after layout: Layout, _ meta: MetaNode) async {
        let set = SetLayout(expected: layout.version, layout: next)
        guard case .layoutSet(let version) = await meta.propose(set, in: .system) else { return }
        self.repair.layoutsSet.add()
        self.logger.info(
            "layout changed",
            [
                "layout": "\(version)",
                "stores": next.nodes.filter { $0.state == .active }.map { "\($0.id)" }
                    .joined(separator: ","),
            ])
        await self.refreshTables()
    }

    /// Lets the next check see a change. Otherwise it repeats the command.
    private func refreshTables() async {
        do throws(ClusterError) {
            try await self.cluster.refreshTables(
                by: self.environment.now + self.cluster.settings.attemptTimeout)
        } catch {}
    }

    /// Records and returns the capacities in bytes of the running stores that have a disk.
    private func capacities(
        of records: [NodeRecord], in layout: Layout, _ meta: MetaNode
    ) async -> [NodeID: UInt64] {
        let placement = self.settings.placement
        let ready = self.seen(within: placement.absenceTimeout)
            .subtracting(self.stores { $0.allSatisfy(\.isFaulty) })
        let stores = records.filter {
            $0.roles.contains(.store) && !$0.isRemoved && ready.contains($0.id)
        }
        self.statuses = self.statuses.filter { ready.contains($0.key) }
        // An added disk counts at once, because uploads may be waiting for it.
        for report in HealthMonitor(self.cluster).latest?.reports ?? [] {
            let (node, size) = (NodeID(report.node), report.store?.capacityBytes ?? 0)
            if let known = self.statuses[node], size > known.status.diskBytes {
                self.statuses[node]?.time = self.environment.now - placement.diskSizeLifetime
            }
        }
        var hasMeasured = false
        for store in stores.map(\.id) {
            let now = self.environment.now
            if let last = self.statuses[store], now - last.time < placement.diskSizeLifetime {
                continue
            }
            let status = await self.cluster.storeStatus(
                of: store, by: now + self.cluster.settings.attemptTimeout)
            guard let status, status.diskBytes > 0 else { continue }
            self.statuses[store] = (status, now)
            hasMeasured = true
        }
        let total = stores.reduce(0.0) {
            $0 + Double(self.statuses[$1.id]?.status.sealedBytes ?? 0)
        }
        let partitionBytes = total / Double(layout.replicaCount * layout.partitionCount)
        let copies = hasMeasured ? layout.copies : []
        var (bytes, updates) = ([NodeID: UInt64](), [NodeID: NodeUpdate]())
        for store in stores.map(\.descriptor) {
            guard let status = self.statuses[store.id]?.status else { continue }
            let count = copies.first { $0.node == store.id }?.partitionCount ?? 0
            let weight = LayoutPlan.capacity(
                after: store.weight, of: status, shareBytes: Double(count) * partitionBytes)
            bytes[store.id] = LayoutPlan.bytes(ofCapacity: weight, status)
            if weight != store.weight { updates[store.id] = .weight(weight) }
        }
        await self.update(updates, meta)
        return bytes
    }

    /// Returns the nodes seen recently, including this one.
    private func seen(within lifetime: Duration) -> Set<NodeID> {
        self.activity.nodes(heardSince: self.environment.now - lifetime).union([self.node])
    }
}
