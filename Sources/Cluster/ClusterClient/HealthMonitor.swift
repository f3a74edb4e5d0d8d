import Catalog
import Health
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Wire

/// The calls that every node answers, whatever its roles. The values are on the wire.
package enum NodeCallKind {
    /// An empty request, answered with a `NodeReport`.
    package static let report: UInt16 = 0x0401
}

/// Asks every node for its report, and derives the cluster's status. It calls no Raft group, so it
/// works without a quorum.
package struct HealthMonitor: Sendable {
    /// A backup that an operator created counts as too old after this time.
    private static let maxManualBackupAge: Duration = .seconds(7 * 86_400)

    private let cluster: ClusterClient

    /// All monitors of one client share their reports.
    package init(_ cluster: ClusterClient) { self.cluster = cluster }

    /// The result of the last `check`, or `nil` before the first.
    package var latest: ClusterStatus? { self.cluster.health.withLock { $0.latest } }

    /// Asks all nodes, and returns the status within `ReportTable.timeout`.
    package func check() async -> ClusterStatus {
        let (cluster, known) = (self.cluster, self.known)
        let asked = cluster.environment.now
        await withTaskGroup(of: Void.self) { group in
            for member in known.nodes {
                group.addTask {
                    guard
                        let report = await self.report(of: member, by: asked + ReportTable.timeout)
                    else { return }
                    cluster.health.withLock { $0.table.record(report, asked: asked) }
                }
            }
        }
        let gone = Set(known.nodes.map(\.id).filter { !cluster.isLive(NodeID($0)) })
        let removed = Set(cluster.nodes.filter(\.isRemoved).map(\.id.rawValue))
        let now = cluster.environment.now
        return cluster.health.withLock { health in
            let status = health.table.evaluate(
                known, asked: asked, gone: gone, removed: removed, now: now)
            health.latest = status
            return status
        }
    }

    private func report(of member: ClusterStatus.Member, by deadline: Instant) async -> NodeReport?
    {
        let request = PeerRequest(kind: NodeCallKind.report, head: [])
        guard
            let response = try? await self.cluster.peers.call(
                NodeID(member.id), request, deadline: deadline),
            var report = try? NodeReport(decoding: response.head), report.node == member.id
        else { return nil }
        // A store isn't trusted, and must not pass for a leader.
        if !member.roles.contains("meta") { (report.groups, report.masterKeys) = ([], nil) }
        if !member.roles.contains("edge") { (report.tenants, report.acmeProblems) = ([], nil) }
        return report
    }

    /// What the cached tables say. Without them, only the first contacts are known.
    private var known: ClusterStatus {
        let cluster = self.cluster
        var status = ClusterStatus(node: cluster.node.rawValue)
        status.nodes = cluster.nodes.filter(\.isPeer).sorted { $0.id < $1.id }.map { record in
            var member = ClusterStatus.Member(
                id: record.id.rawValue, zone: record.descriptor.zone, address: record.address,
                roles: record.roles.names, isDraining: record.descriptor.state == .draining)
            member.pausedSeconds = record.pause(at: cluster.clock.time).map {
                UInt64(clamping: $0.components.seconds)
            }
            return member
        }
        let contacts = cluster.settings.metaNodes
        if status.nodes.isEmpty {
            status.nodes = Set(contacts + [cluster.node]).sorted().map { node in
                ClusterStatus.Member(
                    id: node.rawValue, zone: "", address: "",
                    roles: contacts.contains(node) ? ["meta"] : [], isDraining: false)
            }
        }
        let groups = cluster.groupTable?.groups ?? [GroupDescriptor(id: .system, voters: contacts)]
        status.groups = groups.map {
            ClusterStatus.Group(id: $0.id.rawValue, voters: $0.voters.map(\.rawValue))
        }
        if let layout = cluster.layout {
            status.copies = layout.minCopies
            status.soleZones = Self.soleZones(of: layout, cluster.nodes)
            status.replicaCount = layout.replicaCount
            status.toleratedLosses = Self.toleratedLosses(groups, layout)
        }
        status.isRestoring = cluster.isRestoring
        status.clusterVersion = cluster.versions.map { table in
            let newest = cluster.nodes.filter(\.isPeer).map { table.newest(of: $0.id) }.min()
            return ClusterStatus.Version(
                current: table.current.rawValue, supported: (newest ?? table.current).rawValue)
        }
        status.caches = cluster.caches.map { ClusterStatus.Cache($0) }
        status.backup = cluster.backupStatus.map { backup in
            let maxAge = backup.interval.map { $0 * 2 } ?? Self.maxManualBackupAge
            return ClusterStatus.Backup(
                ageSeconds: (cluster.clock.time - backup.time).components.seconds,
                maxAgeSeconds: UInt64(clamping: maxAge.components.seconds),
                missingChunks: backup.missingChunks,
                secondsSinceDamage: backup.heads.first?.damaged.map {
                    (backup.time - $0).components.seconds.magnitude
                }, foreign: backup.heads.first?.foreign.map(NodeReport.text))
        }
        return status
    }

    /// Takes the zones from the records, because the layout may not have followed them yet.
    private static func soleZones(of layout: Layout, _ records: [NodeRecord]) -> [String] {
        let zones = Dictionary(records.map { ($0.id, $0.descriptor.zone) }) { first, _ in first }
        let spreads = layout.homeSets.map { homes in Set(homes.compactMap { zones[$0] }) }
        return Set(spreads.filter { $0.count == 1 }.joined()).sorted()
    }

    /// Returns how many nodes can fail without losing acknowledged metadata or chunks.
    package static func toleratedLosses(_ groups: [GroupDescriptor], _ layout: Layout) -> Int {
        let voters = groups.map(\.voters.count).min() ?? 0
        return max(0, min((voters - 1) / 2, layout.minCopies - 1))
    }
}

extension ClusterStatus.Cache {
    package init(_ cache: CacheOverview) {
        let report = cache.report
        self.init(
            node: cache.record.id.rawValue, zone: cache.record.descriptor.zone, role: cache.role,
            isUp: cache.isUp)
        self.hitPercent = report.hitRatio.map { Int($0 * 100) }
        self.memoryBytes = report.memory.bytes
        self.diskBytes = report.disk.bytes
        self.originBytes = report.origin.bytes
        self.diskUsedBytes = report.diskUsedBytes
        self.diskLimitBytes = report.diskLimitBytes
    }
}
