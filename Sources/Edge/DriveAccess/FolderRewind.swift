import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Plans the rewind of one folder, and carries it out. `DriveJobs` runs it in the background.
///
/// Methods throw a `DriveRefusal` unless the user may edit the folder.
package struct FolderRewind: Sendable {
    /// The number of steps that run concurrently, which the group commits together.
    private static let batchSteps = 64
    /// How far before its start a job's undo time may be, which is more than clocks can differ.
    private static let maxUndoLead: Duration = .seconds(-3_600)

    private let folder: DriveItem
    private let drives: DriveAccess
    private let user: LiveSubject

    package init(_ folder: DriveItem, _ drives: DriveAccess, for subject: Subject) {
        self.folder = folder
        self.drives = drives
        var subject = subject
        // A rewind changes many files at once, and an owner's must not be reported as a suspicious
        // mass change.
        subject.isHarmless = true
        self.user = LiveSubject(subject, drives)
    }

    private var deadline: Instant { self.drives.stepDeadline }

    /// A plan needs the tombstones. `HistoryPage.earliest` accounts for a shorter retention.
    private var oldestTime: Timestamp {
        self.drives.clusterTime + (.zero - CatalogLimits.itemTombstoneLifetime)
    }

    /// A plan, and what describes it to the user.
    package struct Preview: Sendable {
        package let folder: LocatedItem
        package let plan: RewindPlan
        let times: DriveJob.Rewind
    }

    /// Plans a rewind.
    ///
    /// - Parameter onPage: Called between pages, so that a job can show that it is alive.
    /// - Throws: `DriveRefusal.outsideHistory` or `DriveRefusal.tooManyChanges`.
    package func preview(
        to time: Timestamp, onPage: () async throws -> Void = {}
    ) async throws -> Preview {
        let now = self.drives.clusterTime
        var history = RewindHistory(of: self.folder.number, at: time, now: now + .seconds(60))
        let last = try await self.read(since: max(time, self.oldestTime)) {
            page in
            // A time in the future is valid if a wrong clock has dated a change after it.
            guard max(page.earliest, self.oldestTime) <= time,
                time <= now || page.firstUndone != .max, !page.isTooEarly
            else {
                throw DriveRefusal.outsideHistory
            }
            history.add(page)
            guard history.count <= RewindPlan.maxItems else { throw DriveRefusal.tooManyChanges }
            try await onPage()
        }
        let plan = await self.drives.environment.blocking(.compute) { [history] in
            RewindPlan(history)
        }
        // The folder hasn't changed since its last change, whose time is by the group's clock.
        let undoTime = max(history.lastChange, now + Self.maxUndoLead)
        return Preview(
            folder: last.folder, plan: plan, times: DriveJob.Rewind(to: time, undoTime: undoTime))
    }

    /// Returns the earliest time to which the folder can be rewound, and its changes since then,
    /// oldest first.
    package func activity() async throws -> (earliest: Timestamp, bursts: [RewindActivity.Burst]) {
        let oldest = self.oldestTime
        var activity = RewindActivity()
        let last = try await self.read(since: oldest, listsEvents: true) { page in
            activity.add(page, after: max(oldest, page.earliest))
        }
        return (max(oldest, last.earliest), activity.bursts)
    }

    /// Passes each page of the folder's history to `take`, and returns the last one.
    private func read(
        since time: Timestamp, listsEvents: Bool = false,
        take: (HistoryPage) async throws -> Void
    ) async throws -> HistoryPage {
        var start: [HistoryPosition] = []
        while true {
            var query = HistoryQuery(
                below: self.folder.number, since: time, in: self.folder.drive,
                for: try await self.user.current(deadline: self.deadline), start: start)
            query.listsEvents = listsEvents
            let page = try await self.drives.query(query, deadline: self.deadline)
            guard page.folder.role >= .editor else { throw DriveRefusal.forbidden }
            try await take(page)
            if page.next.isEmpty { return page }
            start = page.next
        }
    }

    // MARK: Running

    /// Carries out a job, and returns its final state. A step that the drive refuses is skipped.
    ///
    /// - Parameter plan: The job's plan, or `nil` to plan what another edge has left undone.
    func run(_ plan: RewindPlan?, to time: Timestamp, _ record: JobRecord) async -> DriveJob.State {
        var job = record.job
        var refusals: [DriveRefusal: Int] = [:]
        do {
            let plan =
                if let plan { plan } else {
                    try await self.preview(to: time) { try await record.report { _ in } }.plan
                }
            let rounds = plan.rounds
            // A resumed job plans only what is left, so the difference counts as done.
            job.items = job.totalItems - min(job.totalItems, UInt64(rounds.joined().count))
            record.update { $0.items = job.items }
            var (haveMovesFailed, nextExtension) = (false, self.drives.environment.now)
            for batch in rounds.flatMap({ $0.batches(of: Self.batchSteps) }) {
                let subject = try await self.user.current(deadline: self.deadline)
                // Each step moves current content into the history. If that is full, it would evict
                // versions that later steps restore. The extension expires, so renew it halfway.
                if plan.mayEvictHistory, nextExtension <= self.drives.environment.now {
                    nextExtension = self.drives.environment.now + ExtendAllowance.duration / 2
                    try await self.extendAllowance(by: subject)
                }
                let results = await batch.concurrentResults(limit: DriveAccess.maxCalls) {
                    [haveMovesFailed] step in
                    // The folder may still contain something that belongs elsewhere.
                    if haveMovesFailed, case .remove(_, _, needsMoves: true) = step {
                        throw DriveRefusal.changed
                    }
                    try await self.take(step, by: subject)
                }
                for (step, result) in zip(batch, results) {
                    switch result {
                    case .success: job.items = min(job.items + 1, job.totalItems)
                    case .failure(let error):
                        guard let refusal = error as? DriveRefusal else { throw error }
                        refusals[refusal, default: 0] += 1
                        if case .move = step { haveMovesFailed = true }
                    }
                }
                try await record.report { $0.items = job.items }
            }
            return Self.summary(of: refusals, plan).map { .failed(reason: $0) }
                ?? .finished(result: self.folder.number)
        } catch {
            record.update { $0.items = job.items }
            let reason =
                "The rewind stopped after \(job.items) of \(job.totalItems) changes. "
                + DriveJobs.reason(error)
            return .failed(reason: reason.prefix(bytes: CatalogLimits.jobReasonBytes))
        }
    }

    private func extendAllowance(by subject: Subject) async throws {
        let path = ItemPath(from: self.folder.number)
        _ = try await self.drives.change(
            ExtendAllowance(for: path, in: self.folder.drive, by: subject), deadline: self.deadline)
    }

    private func take(_ step: RewindPlan.Step, by subject: Subject) async throws {
        let drive = self.drives.drive(self.folder.drive, for: subject, deadline: self.deadline)
        switch step {
        case .move(let item, let target, let precondition):
            try await drive.move(
                ItemPath(from: item), to: target, precondition: precondition, mayRestore: true)
        case .revert(let item, let version, let precondition):
            let path = ItemPath(from: item)
            try await drive.copyFile(path, version: version, to: path, precondition: precondition)
        case .remove(let item, let precondition, _):
            try await drive.delete(ItemPath(from: item), precondition: precondition)
        }
    }

    /// Returns how many items are not as they were at the time and why, or `nil` if all are.
    private static func summary(of refusals: [DriveRefusal: Int], _ plan: RewindPlan) -> String? {
        guard !refusals.isEmpty else {
            let count = plan.changes.count { $0.kind < .restore }
            let items = count == 1 ? "1 item" : "\(count) items"
            return count == 0 ? nil : "Rewound, except for \(items) that can't be restored"
        }
        var counts: [String: Int] = [:]
        for (refusal, count) in refusals {
            let reason =
                switch refusal {
                case .locked: "locked"
                case .quotaExceeded, .trashFull, .tooManyFiles, .changeQuotaExceeded: "out of space"
                case .forbidden: "not permitted"
                case _: "changed in the meantime"
                }
            counts[reason, default: 0] += count
        }
        let parts = counts.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        return "Some items were skipped: \(parts.joined(separator: ", ")). Rewind again to retry"
    }
}
