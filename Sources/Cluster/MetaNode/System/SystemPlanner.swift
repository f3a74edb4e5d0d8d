import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import IORuntime
import Placement
import Primitives
import Telemetry

/// What the leader of group 0 does for the whole cluster: it keeps the table of voters, and the
/// layout of the stores, by the nodes' records and by which nodes it hears from.
///
/// The layout changes one step at a time: a chunk whose homes change again before it has reached
/// them was copied for nothing. Only a change after a loss of copies does not wait.
final class SystemPlanner {
    /// The longest time between two checks on a machine that runs.
    private static let longestPause: Duration = .seconds(5)

    private let node: NodeID
    private let settings: MetaSettings
    private let services: MetaServices
    private let news: NodeNews
    private let repair: RepairGauges

    private var isUnderWay = false
    /// Since when this node has led group 0 and listened to the others for it, and when it last
    /// did.
    private var listening: (since: Instant, last: Instant)?
    /// Since when this node, as group 0's leader, has wanted another layout.
    private var layoutWantedSince: Instant?

    init(
        _ settings: MetaSettings, _ services: MetaServices, _ news: NodeNews,
        _ repair: RepairGauges
    ) {
        self.node = settings.node
        self.settings = settings
        self.services = services
        self.news = news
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
        // A node that stood still heard no other node meanwhile, and others may have stood still as
        // well.
        let hasListened = self.listening.map { now - $0.last <= Self.longestPause } ?? false
        let since = hasListened ? self.listening?.since ?? now : now
        self.listening = (since, last: now)
        guard !self.isUnderWay else { return }
        self.isUnderWay = true
        meta.spawn { meta in await meta.systemPlanner.plan(listeningSince: since, on: meta) }
    }

    private func plan(listeningSince since: Instant, on meta: isolated MetaNode) async {
        await self.planVoters(listeningSince: since, meta)
        await self.planLayout(listeningSince: since, meta)
        self.isUnderWay = false
    }

    /// The nodes that were not heard for as long as `timeout`.
    private func silent(
        among nodes: [NodeID], for timeout: Duration, listeningSince since: Instant
    ) -> Set<NodeID> {
        self.news.silent(
            among: nodes.filter { $0 != self.node }, for: timeout, at: self.environment.now,
            listeningSince: since)
    }

    // MARK: Voters

    /// The table may have changed since it was read, so it is replaced only if it is still the
    /// same.
    private func planVoters(listeningSince since: Instant, _ meta: MetaNode) async {
        guard let nodes = await meta.ask(NodesQuery(), of: .system, .local),
            let table = await meta.ask(GroupTableQuery(), of: .system, .local)
        else { return }
        let silent = self.silent(
            among: nodes.map(\.id), for: self.settings.voterTimeout, listeningSince: since)
        guard let next = VoterPlan.next(after: table, for: nodes, silent: silent) else { return }
        let set = SetGroupTable(expected: table.version, table: next)
        if case .groupTableSet(let version) = await meta.decide(set, in: .system) {
            self.logger.info(
                "others are to vote",
                [
                    "table": "\(version)", "silent": "\(silent.sorted())",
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
        let diskBytes = await self.diskBytes(of: self.heardLately.intersection(stores))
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
                "these stores make no layout", ["reason": "\(error)", "stores": "\(nodes.count)"])
        }
        await self.set(next, after: layout, meta)
    }

    private func set(_ next: Layout, after layout: Layout, _ meta: MetaNode) async {
        let set = SetLayout(expected: layout.version, layout: next)
        guard case .layoutSet(let version) = await meta.decide(set, in: .system) else { return }
        self.repair.layoutsSet.add()
        self.logger.info(
            "chunks are to be held by others",
            [
                "layout": "\(version)",
                "stores": next.nodes.filter { $0.state == .active }.map { "\($0.id)" }
                    .joined(separator: ","),
            ])
        // So that the next check uses the new layout. If this fails, that check changes nothing.
        do throws(ClusterError) {
            try await self.cluster.refreshTables(
                by: self.environment.now + self.cluster.settings.attemptTimeout)
        } catch {}
    }

    /// Whether every chunk has all the copies that a layout wants, as the groups' leaders report.
    private func isSettled(by version: LayoutVersion) async -> Bool {
        for group in self.cluster.dataGroups {
            do throws(ClusterError) {
                let answer = try await self.cluster.query(
                    RepairLedgerQuery(), in: group, freshness: .led,
                    deadline: self.environment.now + self.cluster.settings.attemptTimeout)
                guard let report = answer.found,
                    report.ledger.isSettled(by: version)
                else { return false }
            } catch { return false }
        }
        return true
    }

    /// The disk sizes of stores. A reported size is used for a while. A store that has never
    /// reported one is left out.
    private func diskBytes(of stores: Set<NodeID>) async -> [NodeID: UInt64] {
        var sizes: [NodeID: UInt64] = [:]
        for store in stores.sorted() {
            let known = self.news.diskSize(of: store)
            sizes[store] = known?.bytes
            let now = self.environment.now
            if let known, now - known.time < self.settings.placement.diskSizeLifetime { continue }
            let status = await self.cluster.storeStatus(
                of: store, by: now + self.cluster.settings.attemptTimeout)
            guard let bytes = status?.diskBytes, bytes > 0 else { continue }
            self.news.note(diskSize: bytes, of: store, at: now)
            sizes[store] = bytes
        }
        return sizes
    }

    /// The nodes that were heard lately, and this one.
    private var heardLately: Set<NodeID> {
        let lifetime = self.settings.placement.newsLifetime
        return self.news.nodes(heardSince: self.environment.now - lifetime).union([self.node])
    }
}
