import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import IORuntime
import Placement
import Primitives
import Telemetry

/// Maintains the group table and the layout from the node records and liveness, on the leader of
/// group 0.
///
/// The layout changes one step at a time, so that no chunk is copied to a home that is already
/// obsolete. Only a change after a loss of copies does not wait.
final class SystemPlanner {
    /// A longer gap between checks means that the machine was stalled.
    private static let maxPause: Duration = .seconds(5)

    private let node: NodeID
    private let settings: MetaSettings
    private let services: MetaServices
    private let activity: PeerActivity
    private let repair: RepairGauges

    private var isInProgress = false
    /// Since when this node has observed its peers as the leader of group 0, and its last check.
    private var listening: (since: Instant, last: Instant)?
    /// Since when a layout change has been waiting.
    private var layoutWantedSince: Instant?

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
        guard meta.groups[.system]?.replica.role == .leader else {
            self.listening = nil
            return
        }
        let now = self.environment.now
        // After a stall, silence proves nothing: this node heard nothing, and others may have
        // stalled too.
        let hasListened = self.listening.map { now - $0.last <= Self.maxPause } ?? false
        let since = hasListened ? self.listening?.since ?? now : now
        self.listening = (since, last: now)
        guard !self.isInProgress else { return }
        self.isInProgress = true
        meta.spawn { meta in await meta.systemPlanner.plan(listeningSince: since, on: meta) }
    }

    private func plan(listeningSince since: Instant, on meta: isolated MetaNode) async {
        await self.planVoters(listeningSince: since, meta)
        await self.planLayout(listeningSince: since, meta)
        self.isInProgress = false
    }

    /// Returns the other nodes that have not been seen for `timeout`.
    private func silent(
        among nodes: [NodeID], for timeout: Duration, listeningSince since: Instant
    ) -> Set<NodeID> {
        self.activity.silent(
            among: nodes.filter { $0 != self.node }, for: timeout, at: self.environment.now,
            listeningSince: since)
    }

    // MARK: Voters

    /// Updates the voters with a compare-and-set, since the table was read locally.
    private func planVoters(listeningSince since: Instant, _ meta: MetaNode) async {
        guard let nodes = await meta.query(NodesQuery(), of: .system, .local),
            let table = await meta.query(GroupTableQuery(), of: .system, .local)
        else { return }
        let silent = self.silent(
            among: nodes.map(\.id), for: self.settings.voterTimeout, listeningSince: since)
        guard let next = VoterPlan.next(after: table, for: nodes, silent: silent) else { return }
        let set = SetGroupTable(expected: table.version, table: next)
        if case .groupTableSet(let version) = await meta.propose(set, in: .system) {
            self.logger.info(
                "voter assignment changed",
                [
                    "table": "\(version)", "unreachable": "\(silent.sorted())",
                    "voters": next.groups.map { "\($0.id): \($0.voters)" }
                        .joined(separator: ", "),
                ])
        }
    }

    // MARK: Layout

    private func planLayout(listeningSince since: Instant, _ meta: MetaNode) async {
        let records = self.cluster.nodes
        guard let layout = self.services.layout(), !records.isEmpty else { return }
        let stores = records.filter { $0.roles.contains(.store) && !$0.isRemoved }.map(\.id)
        let diskBytes = await self.diskBytes(of: self.recentlySeen.intersection(stores))
        let now = self.environment.now
        let wanted = LayoutPlan.nodes(
            after: layout, for: records, diskBytes: diskBytes,
            silent: self.silent(
                among: records.map(\.id), for: self.settings.placement.storeTimeout,
                listeningSince: since))
        guard let nodes = wanted else {
            self.layoutWantedSince = nil
            return
        }
        let waitingSince = self.layoutWantedSince ?? now
        self.layoutWantedSince = waitingSince
        if !LayoutPlan.isUrgent(nodes, after: layout),
            now - waitingSince < self.settings.placement.changeTimeout,
            await !self.isSettled(by: layout.version)
        {
            return
        }
        let next: Layout
        do throws(LayoutError) {
            next = try await self.environment.blocking(.compute) { () throws(LayoutError) in
                try LayoutPlan.layout(after: layout, for: nodes)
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
        // Refresh so that the next check sees the new layout. Otherwise its command is a no-op.
        do throws(ClusterError) {
            try await self.cluster.refreshTables(
                by: self.environment.now + self.cluster.settings.attemptTimeout)
        } catch {}
    }

    /// Returns whether all groups report that their chunks have every copy of this layout.
    private func isSettled(by version: LayoutVersion) async -> Bool {
        for group in self.cluster.dataGroups {
            do throws(ClusterError) {
                let answer = try await self.cluster.query(
                    RepairLedgerQuery(), in: group, freshness: .leaderLocal,
                    deadline: self.environment.now + self.cluster.settings.attemptTimeout)
                guard let report = answer.found,
                    report.ledger.isSettled(by: version)
                else { return false }
            } catch { return false }
        }
        return true
    }

    /// Returns the stores' disk sizes, cached where possible. Omits stores that never reported one.
    private func diskBytes(of stores: Set<NodeID>) async -> [NodeID: UInt64] {
        var sizes: [NodeID: UInt64] = [:]
        for store in stores.sorted() {
            let known = self.activity.diskSize(of: store)
            sizes[store] = known?.bytes
            let now = self.environment.now
            if let known, now - known.time < self.settings.placement.diskSizeLifetime { continue }
            let status = await self.cluster.storeStatus(
                of: store, by: now + self.cluster.settings.attemptTimeout)
            guard let bytes = status?.diskBytes, bytes > 0 else { continue }
            self.activity.note(diskSize: bytes, of: store, at: now)
            sizes[store] = bytes
        }
        return sizes
    }

    /// The nodes seen recently, including this one.
    private var recentlySeen: Set<NodeID> {
        let lifetime = self.settings.placement.livenessTimeout
        return self.activity.nodes(heardSince: self.environment.now - lifetime).union([self.node])
    }
}
