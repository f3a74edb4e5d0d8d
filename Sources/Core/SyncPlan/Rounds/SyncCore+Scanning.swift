import Primitives

// Decides when to scan. File system events normally say which folders to look at. A full scan finds
// what they miss: every hour with events, and every 30 seconds without, but less often if that
// would take more than a twentieth of the time.
//
// The danger is to take a move for a deletion. If a.txt moves into a folder that a scan has already
// passed, the scan sees only that it is gone. So a deletion first waits out `LocalChange.delay`,
// and is approved only after a scan that began later.
extension SyncCore {
    static let scanInterval = Duration.seconds(3_600)
    private static let unwatchedScanInterval = Duration.seconds(30)
    /// How soon the other names of a changed file are looked for.
    private static let hardLinkScanDelay = Duration.seconds(1)
    /// Periodic scans take at most one part in this many of the time.
    private static let scanShare = 20

    /// Decides what to scan, and whether this round plans.
    mutating func scan(into effects: inout [SyncEffect]) {
        let requests = self.round.requests
        let isRequested = requests != UserRequests()
        // Files that change during each download would otherwise keep their lane forever.
        let served = self.round.jobs.joined().compactMap {
            if case .download = $0.intent.operation { $0.intent.entry.id } else { nil }
        }
        self.trees.postpone(served)
        self.schedule.served.formUnion(served)
        effects.append(.mark(.events))
        if isRequested { self.holds.retryAll(at: self.now) }
        if requests.verifies { self.schedule.busyFiles = BusyFiles() }
        // Without change times, a stamp can't prove that a file is unchanged.
        if requests.comparesContents || (requests.verifies && !self.options.hasChangeTimes) {
            self.trees.walk(.root, on: .local) { [trees] entry in
                let reason: Recheck = requests.comparesContents ? .requested : .routine
                if !entry.isFolder { trees.update(entry.id) { $0.hashAgain(reason) } }
                return true
            }
        }
        self.progress.isPlanFresh = isRequested || self.schedule.isPlanDue(at: self.now)
        // Only deletions that are due before this scan may be approved after it.
        self.dueBeforeScan = self.progress.isPlanFresh ? self.dueDeletions() : []
        // Without events, a deletion may be a move into a folder that was already scanned.
        var mayMissMove = !self.dueBeforeScan.isEmpty
        self.shares.askedAt = max(self.shares.askedAt, self.round.askedAt ?? self.shares.askedAt)
        // Another agent of the folder waits for a scan. Without events that must be a full one, so
        // questions alone cause one no sooner than `nextAnswer`.
        if self.shares.askedAt > self.shares.scannedAsOf {
            if self.folder.isWatching || mayMissMove || isRequested
                || self.now >= min(self.nextFullScan, self.shares.nextAnswer)
            {
                self.shares.scannedAsOf = self.shares.askedAt
                mayMissMove = true
            } else {
                self.nextFullScan = min(self.nextFullScan, self.shares.nextAnswer)
            }
        }
        if isRequested || self.now >= self.nextFullScan || (mayMissMove && !self.folder.isWatching)
        {
            effects.append(.mark(.subtree(.root)))
        }
        effects.append(.scan)
    }

    /// Holds what has changed until it is quiet, and schedules the next full scan.
    mutating func review(_ scan: ScanResult, into effects: inout [SyncEffect]) {
        let changes = exchange(&self.changes, with: [])
        (self.isCopy, self.written) = (false, [])
        for (id, change) in changes where self.options.isContinuous {
            self.hold(id, after: change)
        }
        self.noteArrivals(changes.lazy.filter { $0.change != .deleted }.map(\.id))
        let deleted = changes.filter {
            $0.change == .deleted && self.trees[$0.id]?.synced != nil
        }
        if !deleted.isEmpty {
            self.shares.lastDeletion = self.now
            self.probeUnscanned(into: &effects)
            self.runNext([.awaitQuiet(deleted.map(\.id))])
        }
        let isFull = scan.fullDuration != nil
        self.fullScanDuration = scan.fullDuration ?? self.fullScanDuration
        var interval = self.folder.isWatching ? Self.scanInterval : Self.unwatchedScanInterval
        if isFull { self.hasMissedLinks = false }
        // An event names only the path that was written, not the file's other hard links.
        if self.hasMissedLinks { interval = Self.hardLinkScanDelay }
        let next = self.now + max(interval, self.fullScanDuration * Self.scanShare)
        // A partial scan must not postpone the full one, or a busy folder would never get it.
        self.nextFullScan = isFull ? next : min(self.nextFullScan, next)
        if isFull {
            self.progress.hasScannedAll = true
            self.shares.nextAnswer =
                self.now + min(self.fullScanDuration * Self.scanShare, Self.maxAnswerWait / 2)
        }
        // The empty name stands for the folder itself, which then couldn't be scanned.
        let isAllReadable = self.folder.skipped.values.allSatisfy { $0[[]] == nil }
        if scan.hasRules, isAllReadable, !self.folder.isDirty {
            effects.append(.pruneFormerRules)
        }
        if !scan.hasUnsynced { self.trees.position.wasRevoked = false }
    }

    private mutating func hold(_ id: EntryID, after change: LocalChange) {
        guard change == .written || change == .saved, let content = self.trees[id]?.local?.content,
            !content.isLink
        else { return self.holds.hold(id, until: self.now + change.delay) }
        let (due, isLagging) = self.schedule.busyFiles.didChange(
            id, sizeBytes: content.sizeBytes, at: self.now, delay: change.delay)
        self.holds.hold(id, until: due, problem: isLagging ? .busy : nil)
    }

    /// Does what is due between the scan and the plan.
    mutating func maintain(into effects: inout [SyncEffect]) {
        let requests = self.round.requests
        if requests.verifies || self.now >= self.nextExpiry {
            self.nextExpiry = self.now + Self.scanInterval
            // A share may have ended, or an upgrade been confirmed.
            self.trees.readers = ReaderAnswers()
            effects.append(.expireTrash)
        }
        if !self.dueBeforeScan.isEmpty { self.probeUnscanned(into: &effects) }
        self.askAboutMoves(into: &effects)
    }
}

/// What a scan has found that the user did to an item.
enum LocalChange {
    case written, moved, deleted
    /// A synced file was written and closed.
    case saved

    /// How long to wait for more changes. An editor may move or delete a file in order to save it.
    fileprivate var delay: Duration {
        switch self {
        case .saved: .milliseconds(5)
        case .written: .milliseconds(50)
        case .moved: .seconds(1)
        case .deleted: .seconds(2)
        }
    }
}
