import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Wire

/// Advances the cursors of background work, and assigns their tasks to edges. Drives take turns at
/// both, and each kind of work has turns of its own. See ops/design/background-work.md.
struct WorkDispatch: LeaderDuty {
    static let name = "background work"
    private static let busyPause: Duration = .milliseconds(100)
    /// The pause after a report, in which others may arrive for the same step.
    private static let minPause: Duration = .milliseconds(1)
    private static let drivesPerStep = 128
    /// The assignments of one kind that an edge has at a time. They wait there for their turns, so
    /// that the edge has work until the next step.
    private static let assignmentsPerEdge = 16
    /// How many of them may be scans of existing files. New files wait behind no more than these.
    private static let oldScansPerEdge = 2
    private static let resendInterval: Duration = .seconds(2)
    /// How long an edge has its tasks to itself. A later report still counts.
    private static let assignmentLifetime: Duration = .seconds(30)
    /// After this long, an assignment is stuck on a slow file. If all of an edge's are, it gets
    /// another, whose owner may be entitled to the reserve.
    private static let maxTurn: Duration = .seconds(3)
    private static let countInterval: Duration = .seconds(10)
    private static let maxCountedDrives = 10_000

    private struct Assigned {
        let edge: NodeID
        let message: WorkAssignment
        let began: Instant
        var nextSend: Instant
    }

    private let lead: LeaderContext
    private var assigned: [Assigned] = []
    private var lastScanned: DriveWork?
    private var lastAssigned: [WorkKind: DriveWork] = [:]
    private var nextCount: Instant

    init(_ lead: LeaderContext) { (self.lead, self.nextCount) = (lead, lead.now) }

    func defaultPause() -> Duration { .seconds(1) }

    mutating func step() async throws(StoreError) -> Duration? {
        // Before the snapshot, or a report between the two would wake nobody.
        let report = OneShot<Void>()
        self.lead.reports.workReported.withLock { $0[self.lead.group] = report }
        let (before, edges, now) = (self, self.lead.liveEdges, self.lead.now)
        let plan = try await self.lead.read { (view) throws(StoreError) in
            var duty = before
            try duty.count(in: view, at: now)
            try duty.assign(to: edges, in: view, at: now)
            let scans = try duty.scan(view)
            return (duty, scans)
        }
        guard let (duty, scans) = plan else { return nil }
        self = duty
        for (index, assigned) in self.assigned.enumerated() where assigned.nextSend <= now {
            self.lead.cluster.sendToEdge(assigned.edge, assigned.message.encoded, kind: .assignWork)
            self.assigned[index].nextSend = now + Self.resendInterval
        }
        let hasAdvanced = scans.isEmpty ? false : await self.lead.propose(scans) != nil
        guard self.hasBacklog else {
            return hasAdvanced || !self.assigned.isEmpty ? Self.busyPause : nil
        }
        _ = await report.receive(on: self.lead.meta.loop, by: self.lead.now + Self.busyPause)
        return Self.minPause
    }

    /// Whether tasks probably wait for an edge to report others. The next step then follows the
    /// report, since a fixed pause would limit the rate. Otherwise the pause lets more cursors
    /// share a log entry.
    private var hasBacklog: Bool {
        self.assigned.count >= Self.assignmentsPerEdge
            || self.assigned.contains { $0.message.tasks.count == ReportWork.maxTasks }
    }

    /// Wakes a group's duty if one of the proposals, which have been answered, is a report.
    static func noteAnswers(
        to proposals: [ProposeRequest], in group: GroupID, _ reports: DutyReports
    ) {
        let hasReport = proposals.contains { proposal in
            proposal.commands.contains { $0.tag == ReportWork.rules.tag }
        }
        if hasReport { reports.workReported.withLock { $0[group] }?.send(()) }
    }

    func end() async { self.lead.reports.noteWork([], of: self.lead.group) }

    private mutating func scan(_ view: CatalogView) throws(StoreError) -> [AnyCommand] {
        let works = try DriveWork.active(
            after: self.lastScanned, limit: Self.drivesPerStep, in: view)
        let (scans, last) = try AdvanceWork.next(ofFirst: works, in: view)
        self.lastScanned = last
        return scans.map { AnyCommand($0) }
    }

    private mutating func assign(
        to edges: [NodeID], in view: CatalogView, at now: Instant
    ) throws(StoreError) {
        for old in exchange(&self.assigned, with: [])
        where now < old.began + Self.assignmentLifetime && edges.contains(old.edge) {
            // Every report includes the first task.
            if try old.message.work.has(old.message.tasks[0], in: view) {
                self.assigned.append(old)
            }
        }
        for kind in WorkKind.allCases { try self.assign(kind, to: edges, in: view, at: now) }
    }

    private mutating func assign(
        _ kind: WorkKind, to edges: [NodeID], in view: CatalogView, at now: Instant
    ) throws(StoreError) {
        let current = self.assigned.filter { $0.message.work.kind == kind }
        let byWork = Dictionary(grouping: current, by: \.message.work)
        var loads = Dictionary(current.map { ($0.edge, 1) }, uniquingKeysWith: +)
        let moving = Set(current.filter { now < $0.began + Self.maxTurn }.map(\.edge))
        var open = edges.filter {
            loads[$0, default: 0] < Self.assignmentsPerEdge || !moving.contains($0)
        }
        for work in try DriveWork.active(
            after: self.lastAssigned[kind], limit: Self.drivesPerStep, in: view) where !open.isEmpty
        {
            self.lastAssigned[kind] = work
            guard work.kind == kind else { continue }
            let running = byWork[work] ?? []
            let free = open.filter { edge in !running.contains { $0.edge == edge } }
            guard let lowest = free.map({ loads[$0, default: 0] }).min(),
                try !work.mustYield(in: view)
            else { continue }
            let taken = Set(running.flatMap(\.message.tasks).map(\.item))
            let tasks = try work.readyTasks(limit: taken.count + ReportWork.maxTasks, in: view)
                .filter { !taken.contains($0.item) }.prefix(ReportWork.maxTasks)
            guard !tasks.isEmpty else { continue }
            if tasks.first?.isBehind == true, lowest >= Self.oldScansPerEdge { continue }
            // At random, since one edge may have a tool that another lacks.
            let idlest = free.filter { loads[$0, default: 0] == lowest }
            let edge = idlest[Int(self.lead.environment.randomBytes(1)[0]) % idlest.count]
            loads[edge] = lowest + 1
            if lowest + 1 >= Self.assignmentsPerEdge { open.removeAll { $0 == edge } }
            self.assigned.append(
                Assigned(
                    edge: edge, message: WorkAssignment(work: work, tasks: Array(tasks)),
                    began: now, nextSend: now))
        }
    }

    private mutating func count(in view: CatalogView, at now: Instant) throws(StoreError) {
        guard self.nextCount <= now else { return }
        self.nextCount = now + Self.countInterval
        self.lead.reports.noteWork(
            try DriveWork.backlogs(limit: Self.maxCountedDrives, in: view), of: self.lead.group)
    }
}
