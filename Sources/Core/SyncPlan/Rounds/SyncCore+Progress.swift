import Primitives

/// Where a folder stands after a round.
public struct SyncProgress: Sendable {
    /// `incomplete` means that nothing can be done, although the sides differ.
    public enum State: Sendable { case syncing, incomplete, upToDate }

    public var state = State.syncing
    /// When the next round is due if nothing arrives.
    public var wakeAt = Instant(nanoseconds: 0)
    /// Whether the round plans, instead of working off an earlier plan.
    public var isPlanFresh = false
    /// Whether the whole folder has been scanned since the last operation.
    public var hasScannedAll = false
    public var pendingItems = 0
    public var pendingBytes: UInt64 = 0
    /// The size of the files that have been transferred since both sides were last equal.
    public var transferredBytes: UInt64 = 0

    mutating func didTransfer(_ sizeBytes: UInt64) {
        self.transferredBytes &+= sizeBytes
        self.pendingBytes -= min(sizeBytes, self.pendingBytes)
        self.pendingItems = max(1, self.pendingItems - 1)
    }
}

extension SyncCore {
    /// How soon folders that moved during a scan are scanned again.
    private static let rescanDelay = Duration.milliseconds(20)
    /// How often the agent tries to put a stranded file back.
    private static let releaseDelay = Duration.seconds(5)

    /// The size of the files whose downloads are running.
    public var downloadingBytes: UInt64 {
        self.schedule.active.values.filter { [.fetch, .download, .downloadHuge].contains($0.lane) }
            .reduce(0) { $0 &+ $1.sizeBytes }
    }

    /// Sums up a round. Only one that has planned looks at every pending entry.
    ///
    /// A folder is `upToDate` only if nothing is pending, skipped, stranded or held back as
    /// read-only. Having nothing left to do isn't enough: a user who sees that state may delete
    /// their only copy.
    mutating func summarize(into effects: inout [SyncEffect]) {
        let hasPlanned = self.progress.isPlanFresh
        var wakeAt = hasPlanned ? self.nextFullScan : self.schedule.nextPlan
        var isWorking = !hasPlanned || !self.schedule.busy.isEmpty || !self.schedule.isEmpty
        if hasPlanned {
            let holds = self.holds.review(at: self.schedule.plannedAt) { [trees] in
                trees[$0]?.isSettled == false || trees.unfinishedMoves.origins[$0] != nil
            }
            wakeAt = min(wakeAt, holds.next ?? wakeAt)
            isWorking = isWorking || holds.isWorking || self.shares.awaitsMoves
            if let time = self.shares.nextQuestion {
                wakeAt = min(wakeAt, max(time, self.schedule.nextPlan))
            }
            self.countPending()
            let asked = self.trees.agenda.questions
            if let time = self.reviewQuestions() { (wakeAt, isWorking) = (min(wakeAt, time), true) }
            if self.trees.agenda.questions != asked { effects.append(.commit) }
            // A deletion that is due needs one more scan to confirm it, so start the next round
            // now.
            if !self.dueDeletions().isEmpty, !self.folder.isDirty {
                self.schedule.isOutdated = true
            }
        }
        if self.schedule.isOutdated || self.folder.isDirty || self.folder.hasUnscanned {
            wakeAt = self.schedule.isOutdated ? self.now : min(wakeAt, self.now + Self.rescanDelay)
            isWorking = true
        }
        if !self.folder.stranded.isEmpty { wakeAt = min(wakeAt, self.now + Self.releaseDelay) }
        self.schedule.isOutdated = false
        self.progress.wakeAt = wakeAt
        self.progress.state = .syncing
        guard !isWorking else { return }
        effects.append(.restoreTrashLimit)
        let isEqual =
            self.progress.pendingItems == 0 && self.schedule.readOnly.isEmpty
            && self.folder.stranded.isEmpty && self.folder.skipped.values.allSatisfy(\.isEmpty)
        self.progress.state = isEqual ? .upToDate : .incomplete
        if isEqual { self.progress.transferredBytes = 0 }
    }

    private mutating func countPending() {
        self.progress.pendingItems = 0
        self.progress.pendingBytes = 0
        var deleted: [EntryID] = []
        for id in self.trees.openIDs {
            guard let entry = self.trees[id], !entry.isLeftover else { continue }
            self.progress.pendingItems += 1
            let changed = [entry.remote, entry.local].lazy.compactMap { $0?.content }
                .first { $0 != entry.synced?.content }
            self.progress.pendingBytes &+= changed?.sizeBytes ?? 0
            if entry.awaitsApproval { deleted.append(id) }
        }
        self.schedule.served = self.schedule.served.filter { self.trees[$0]?.isSettled == false }
        self.schedule.deletions = self.deletions(among: deleted)
        self.trees.deletionGuard.keep(self.schedule.deletions)
    }

    /// Visits what is stuck, with its entry or else its folder. Paths are computed on demand.
    public func forEachProblem(
        _ visit: (EntryID, _ path: @escaping () -> String, ItemError) -> Void
    ) {
        let returning = self.trees.unfinishedMoves.origins.keys.filter {
            self.trees[$0]?.isSettled == true
        }
        for id in self.trees.openIDs + returning.sorted() {
            guard let error = self.holds.problem(of: id), self.trees[id]?.isLeftover == false
            else { continue }
            visit(id, { self.path(of: id) }, error)
        }
        for id in self.schedule.readOnly { visit(id, { self.path(of: id) }, .readOnly) }
        for question in self.schedule.questions {
            var error: ItemError = question.kind == .move ? .unsyncedContents : .losesShares
            if self.trees.readers.isUnsupported { error = .unknownReaders }
            visit(question.subject, { self.path(of: question.subject) }, error)
        }
        for (path, error) in self.folder.stranded.sorted(by: { $0.key < $1.key }) {
            visit(.root, { path }, error)
        }
        for (folder, names) in self.folder.skipped.sorted(by: { $0.key < $1.key }) {
            for (name, item) in names.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
                let parts = [self.path(of: folder), String(repairing: name)]
                visit(folder, { parts.filter { !$0.isEmpty }.joined(separator: "/") }, item.error)
            }
        }
    }

    /// Returns an entry's local path, or else its remote one.
    public func path(of id: EntryID) -> String {
        self.trees.path(of: id, on: .local) ?? self.trees.path(of: id, on: .remote) ?? ""
    }
}
