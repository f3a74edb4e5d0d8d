import Primitives

/// The last report of each node, from which it derives the cluster's status.
///
/// A *monitor* is a node that asks all nodes for their reports every `period`. Each such set of
/// requests is a *round*. Other nodes run a round only on demand.
public struct ReportTable: Sendable {
    /// How often a monitor asks the others for their reports.
    public static let period: Duration = .seconds(2)
    /// How long it waits for them.
    public static let timeout: Duration = .milliseconds(1_500)
    /// How long a node may be silent before it counts as down: two rounds.
    public static let silenceLimit: Duration = .seconds(5)
    /// How long a group may be without a leader while most of its voters respond.
    public static let electionLimit: Duration = .seconds(5)
    private static let maxTenants = 10
    /// How long a count stands in for that of the next leader: one round.
    private static let countLifetime: Duration = .seconds(3)
    /// The problem of a cluster that has no other, but isn't known to have all copies.
    static let missingCount = HealthProblem(.copiesMissing, ["the copies are being counted"])

    private var reports: [UInt32: (report: NodeReport, asked: Instant)] = [:]
    private var watch = OperationWatch()
    /// When each group last had a leader.
    private var lastLed: [UInt32: Instant] = [:]
    /// The last layout by which all groups have counted their copies.
    private var countedLayout: UInt64?
    /// When all groups last reported a count.
    private var lastCounted: Instant?

    public init() {}

    /// Records the answer to a request made at `asked`, unless a later one was answered first.
    public mutating func record(_ report: NodeReport, asked: Instant) {
        if let known = self.reports[report.node], known.asked > asked { return }
        self.reports[report.node] = (report, asked)
    }

    /// Completes a status with the reports, the nodes' states, the leaders and the failing checks.
    ///
    /// - Parameters:
    ///   - known: What the cluster's tables say, and the problems of the previous round.
    ///   - asked: When the latest round of requests began.
    ///   - gone: The nodes whose processes are known to have ended.
    ///   - removed: The former members, which groups count as voters until they have replaced them.
    ///   - monitor: What a monitor has sent. A node that asks only on demand can't tell by itself
    ///     how long an election or a stall has lasted.
    public mutating func evaluate(
        _ known: ClusterStatus, asked: Instant, gone: Set<UInt32>, removed: Set<UInt32>,
        monitor: HealthSummary? = nil, now: Instant
    ) -> ClusterStatus {
        var status = known
        let members = Set(known.nodes.map(\.id))
        self.reports = self.reports.filter { members.contains($0.key) }
        status.nodes = known.nodes.map { member in
            guard let last = self.reports[member.id] else { return member }
            var member = member
            member.report = last.report
            let age = now - last.asked
            if last.asked < asked { member.staleSeconds = UInt64(clamping: age.components.seconds) }
            if last.asked >= asked || (age < Self.silenceLimit && !gone.contains(member.id)) {
                member.state = last.report.ready ? .up : .joining
            }
            return member
        }
        let reports = status.reports
        // A node that doesn't answer this one, but has a link to a third, is still running. It is
        // `.unreachable` instead of `.down`, and so still counts towards its groups' majorities.
        let connected = Set(
            status.nodes.filter { $0.staleSeconds == nil && $0.id != known.node }
                .flatMap { $0.report?.links ?? [] }.filter { $0.state != .down }.map(\.node))
        for (index, member) in status.nodes.enumerated()
        where member.state == .down && connected.contains(member.id) {
            status.nodes[index].state = .unreachable
        }
        let absent = removed.union(status.nodes.filter { $0.state == .down }.map(\.id))
        let replicas = Dictionary(
            grouping: reports.flatMap { report in
                report.groups.map { (node: report.node, replica: $0) }
            },
            by: { $0.replica.group })
        let hasQuorum = monitor?.problems.contains { $0.check == .noQuorum } == false
        status.groups = known.groups.map {
            self.judge(
                $0, by: replicas[$0.id] ?? [], among: status.nodes, absent: absent,
                isQuorumReported: hasQuorum, now)
        }
        let list = OperationList(status, planned: known.groups)
        let stalls =
            (monitor?.details[HealthCheck.operationStalled.rawValue] ?? []) + list.reportedStalls
        status.operations = self.watch.observe(list.entries, stalls: stalls, at: now)
        status.tenants = TenantUsage.heaviest(Self.maxTenants, of: reports.flatMap(\.tenants))
        status.toleratedLosses = status.countToleratedLosses()
        status.capacity = UsableCapacity(status)
        if status.hasCountedCopies { self.countedLayout = status.layout }
        if status.uncountedGroups.isEmpty { self.lastCounted = asked }
        status.problems = status.failingChecks(removed: removed)
        if status.problems.isEmpty, !self.hasCount(by: status.layout, at: asked) {
            status.problems = [Self.missingCount]
        }
        return status
    }

    /// A new layout promises copies before the scan finds them missing, so it needs a complete
    /// count. A split's scan moves no chunks, and leaves the count valid.
    private func hasCount(by layout: UInt64?, at time: Instant) -> Bool {
        guard let layout, let last = self.lastCounted else { return false }
        return layout == self.countedLayout && time - last < Self.countLifetime
    }

    private mutating func judge(
        _ known: ClusterStatus.Group, by replicas: [(node: UInt32, replica: NodeReport.Replica)],
        among nodes: [ClusterStatus.Member], absent: Set<UInt32>, isQuorumReported: Bool,
        _ now: Instant
    ) -> ClusterStatus.Group {
        var group = known
        // A replica that was removed from the group, or has yet to join it, knows nothing current.
        let term = replicas.filter { $0.replica.leader != nil }.map(\.replica.term).max()
        let latest = replicas.filter { $0.replica.term == term }
        if let leader = latest.first(where: { $0.replica.leader == $0.node }) {
            (group.leader, group.voters) = (leader.node, leader.replica.voters)
        } else {
            group.leader = latest.compactMap(\.replica.leader).first { leader in
                nodes.contains { $0.id == leader && $0.state == .unreachable }
            }
        }
        // A leader takes a moment to notice that it has lost its majority.
        guard group.voters.count(where: { !absent.contains($0) }) >= group.majority else {
            group.leader = nil
            return group
        }
        if group.leader != nil { self.lastLed[group.id] = now }
        let wasLed = self.lastLed[group.id].map { now - $0 < Self.electionLimit } ?? false
        group.hasQuorum = wasLed || isQuorumReported
        return group
    }
}
