import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Sums up a round. Only one that has planned looks at every pending entry.
    func report(_ jobs: [Job], hasPlanned: Bool, nextFullScan: Instant) -> RoundResult {
        let (questions, waiting) = self.folder.trashLimit.nextQuestions()
        for id in waiting { self.holds.hold(id, until: self.now) }
        if !questions.isEmpty { self.schedule.isOutdated = true }
        var wakeAt = hasPlanned ? nextFullScan : self.schedule.nextPlan
        var isWorking = !hasPlanned || !self.schedule.busy.isEmpty || !self.schedule.isEmpty
        if hasPlanned {
            let holds = self.holds.review(at: self.schedule.plannedAt) {
                self.trees[$0].map { !$0.isSettled } ?? false
            }
            wakeAt = min(wakeAt, holds.next ?? wakeAt)
            isWorking = isWorking || holds.isWorking
            self.summarize()
            if !self.dueDeletions().isEmpty, !self.scanner.isDirty {
                self.schedule.isOutdated = true
            }
        }
        if self.schedule.isOutdated || self.scanner.isDirty || !self.folder.unscanned.isEmpty {
            wakeAt = self.schedule.isOutdated ? self.now : min(wakeAt, self.now + Self.rescanDelay)
            isWorking = true
        }
        if !self.folder.stranded.isEmpty { wakeAt = min(wakeAt, self.now + Self.releaseDelay) }
        self.schedule.isOutdated = false
        if isWorking {
            self.status.state = .syncing
        } else {
            self.becomeIdle()
        }
        return RoundResult(
            jobs: jobs, questions: questions, status: self.status, wakeAt: wakeAt,
            hasScannedAll: self.hasScannedAll)
    }

    /// How soon folders that moved during a scan are scanned again.
    private static let rescanDelay = Duration.milliseconds(20)
    /// How often the agent tries to put a stranded file back.
    private static let releaseDelay = Duration.seconds(5)

    private func becomeIdle() {
        self.folder.trashLimit.isWaived = false
        self.folder.trashLimit.forgetAnswers(keepsDenials: true)
        if self.status.problemCount == 0, self.status.heldDeletions == 0 {
            for id in self.trees.openIDs where self.trees[id]?.isLeftover == false {
                self.addProblem(self.path(of: id), .waiting)
            }
        }
        let isEqual = self.status.pendingItems == 0 && self.status.problemCount == 0
        self.status.state = isEqual ? .upToDate : .incomplete
        if isEqual { (self.status.transferredBytes, self.blockHashes) = (0, [:]) }
    }

    /// Counts what is pending.
    private func summarize() {
        let totals = self.trees.totals
        (self.status.files, self.status.folders) = (totals.files, totals.folders)
        self.status.bytes = totals.bytes
        (self.status.pendingItems, self.status.pendingBytes) = (0, 0)
        (self.status.problems, self.status.problemCount) = ([], 0)
        var deleted: [EntryID] = []
        for id in self.trees.openIDs {
            guard let entry = self.trees[id], !entry.isLeftover else { continue }
            self.status.pendingItems += 1
            let changed = [entry.remote, entry.local].lazy.compactMap { $0?.content }
                .first { $0 != entry.synced?.content }
            self.status.pendingBytes &+= changed?.sizeBytes ?? 0
            if entry.awaitsApproval { deleted.append(id) }
        }
        self.forEachProblem { _, path, error in self.addProblem(path(), error) }
        self.status.ignoredCount = self.scanner.ignored.values.reduce(0) { $0 + $1.count }
        self.status.notices = self.folder.trash.massChanges.map(\.notice)
        let copies = self.trees.conflictCopies
        self.status.conflictCount = copies.count
        self.status.conflicts = copies.suffix(SyncStatus.maxListed)
            .compactMap { self.trees.path(of: $0, on: .local) }
        self.schedule.deletions = self.deletions(among: deleted)
        self.deletionGuard.keep(self.schedule.deletions)
        self.status.heldDeletions = self.deletionGuard.held.count
        let held = self.deletionGuard.held
        self.status.heldPaths =
            held
            .filter { !held.contains(self.trees[$0]?.remote?.place.parent ?? .root) }
            .sorted().prefix(SyncStatus.maxListed).map(self.path(of:))
    }

    /// Visits what is stuck, with its entry or else its folder. Paths are computed on demand.
    func forEachProblem(_ visit: (EntryID, _ path: @escaping () -> String, ItemError) -> Void) {
        for id in self.trees.openIDs {
            guard let error = self.holds.problem(of: id), self.trees[id]?.isLeftover == false
            else { continue }
            visit(id, { self.path(of: id) }, error)
        }
        for id in self.schedule.readOnly { visit(id, { self.path(of: id) }, .readOnly) }
        for (path, error) in self.folder.stranded.sorted(by: { $0.key < $1.key }) {
            visit(.root, { path }, error)
        }
        for (folder, names) in self.scanner.skipped.sorted(by: { $0.key < $1.key }) {
            for (name, (error, _)) in names.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) })
            {
                let parts = [self.path(of: folder), String(repairing: name)]
                visit(folder, { parts.filter { !$0.isEmpty }.joined(separator: "/") }, error)
            }
        }
    }

    private func addProblem(_ path: @autoclosure () -> String, _ error: ItemError) {
        self.status.problemCount += 1
        let isListed = self.status.problems.reversed().contains { $0.code == error.code }
        guard self.status.problems.count < SyncStatus.maxListed || !isListed else { return }
        self.status.problems.append(
            SyncStatus.Problem(path: path(), code: error.code, message: error.message))
    }

    private func path(of id: EntryID) -> String {
        self.trees.path(of: id, on: .local) ?? self.trees.path(of: id, on: .remote) ?? ""
    }
}
