import Primitives

/// What changes wait for because the user may be removing, copying or moving out of a share.
///
/// A share inside a synced folder has an agent of its own. *Group* here means the agents of one
/// such folder, not a Raft group. If the user moves a file from the share to their own drive, one
/// agent sees a deletion and another a new file. The first asks the group what is still unsent, and
/// holds the deletion until the upload is done. Otherwise the file would be in neither drive for a
/// while.
struct ShareWaits {
    /// When a scan last found a deletion, or else when the run began.
    var lastDeletion: Instant
    /// The last probe of what a share's scanner leaves out, and when one last found a deletion.
    var unscanned: (probe: FolderProbe, at: Instant)?
    var lastShrink = Instant(nanoseconds: 0)
    /// The last probe of each folder that may be a copy of a share, and the time of the first.
    var newFolders: [EntryID: (probe: FolderProbe, since: Instant)] = [:]
    /// When the group was first asked about each deletion.
    var asked: [EntryID: Instant] = [:]
    /// The time of the group's last question.
    var askedAt = Instant(nanoseconds: 0)
    /// The time of the question that the next complete scan answers.
    var scannedAsOf = Instant(nanoseconds: 0)
    /// When a question may next cause a full scan, which it does in a folder without events.
    var nextAnswer = Instant(nanoseconds: 0)
    var moves = MoveReport()
    /// The contents that the user has moved to the other agents' drives.
    var arrivedElsewhere: Set<Content> = []
    /// A time after which the feed has been read.
    var feedAsOf = Instant(nanoseconds: 0)
    /// When to ask about moves again, and whether work waits for the answer or for the feed.
    var nextQuestion: Instant?
    var awaitsMoves = false
}

extension SyncCore {
    /// A share's deletions wait until none has come for this long, since they may be the start of
    /// the removal of its folder.
    public static let shareQuietPeriod = Duration.seconds(10)
    /// An agent answers within this time, even if the server doesn't, or its folder has no events.
    static let maxAnswerWait = Duration.seconds(300)
    /// How long a `FolderProbe` can delay a change, since a build may never come to rest.
    private static let maxProbeWait = Duration.seconds(600)
    /// How long `cp` may take to put the first item into a new folder.
    private static let emptyFolderWait = Duration.seconds(1)

    /// Holds deletions while the user may be removing the share. Returns whether they may proceed.
    mutating func isQuiet(orHolds ids: [EntryID]) -> Bool {
        guard self.options.isShare, !ids.isEmpty else { return true }
        let end = max(self.shares.lastDeletion, self.shares.lastShrink) + Self.shareQuietPeriod
        guard self.now < end else { return true }
        for id in ids { self.holds.hold(id, until: end) }
        return false
    }

    /// Looks for deletions among the ignored and skipped items, and in the local trash.
    func probeUnscanned(into effects: inout [SyncEffect]) {
        let last = self.shares.unscanned
        guard self.options.isShare, self.now - self.shares.lastDeletion < Self.maxProbeWait,
            last.map({ self.now - $0.at >= Self.shareQuietPeriod / 2 }) ?? true
        else { return }
        effects.append(.probeUnscanned)
    }

    mutating func didProbeUnscanned(_ probe: FolderProbe) {
        if let last = self.shares.unscanned, probe.hasShrunk(since: last.probe) {
            self.shares.lastShrink = self.now
        }
        self.shares.unscanned = (probe, self.now)
    }

    /// Returns the question that must be answered before an intent is prepared, if any.
    mutating func shareCheck(for intent: Intent) -> SyncEffect? {
        guard self.options.isInGroup else { return nil }
        let entry = intent.entry
        if intent.operation == .createFolder(.remote), self.options.isContinuous,
            !self.options.isShare
        {
            let since = self.shares.newFolders[entry.id]?.since ?? self.now
            return self.now - since < Self.maxProbeWait ? .probeNewFolder(intent) : nil
        }
        // An item that takes the name waits for this deletion, and may be awaited in turn.
        guard intent.operation == .delete(.remote), let place = entry.remote?.place,
            self.trees.entry(at: place, on: .local) == nil
        else { return nil }
        // In a single pass, the other agents may have ended after their scan.
        let time =
            self.shares.asked[entry.id]
            ?? (self.options.isContinuous ? self.now : Instant(nanoseconds: 0))
        self.shares.asked[entry.id] = time
        return .askGroup(intent, asOf: time)
    }

    /// Holds a new folder while it may be a copy of a share whose marker is yet to come: it keeps
    /// changing, and has only names that a share has.
    mutating func didProbe(
        _ intent: Intent, _ probe: FolderProbe?, into effects: inout [SyncEffect]
    ) {
        let (id, last) = (intent.entry.id, self.shares.newFolders[intent.entry.id])
        guard let probe, probe != last?.probe else {
            return effects.append(.prepare(intent))
        }
        self.shares.newFolders[id] = (probe, last?.since ?? self.now)
        let isEmpty = probe.counts[Array(intent.path.utf8)] == 0
        self.holds.hold(
            id, until: self.now + (isEmpty ? Self.emptyFolderWait : Self.shareQuietPeriod))
        effects.append(.mark(.listing(id)))
    }

    /// Holds a deletion if a file in it may have been moved to another drive that lacks it so far.
    mutating func didAsk(
        about intent: Intent, _ unsent: [Set<Content>]?, into effects: inout [SyncEffect]
    ) {
        let entry = intent.entry
        guard let unsent else { return self.fail(entry.id, .moving, into: &effects) }
        func isUnsent(_ entry: SyncEntry) -> Bool {
            guard let content = entry.synced?.content, content.sizeBytes > 0 else { return false }
            let unhashed = Content(hash: nil, sizeBytes: content.sizeBytes, isLink: content.isLink)
            return unsent.contains { $0.contains(content) || $0.contains(unhashed) }
        }
        var isMoving = isUnsent(entry)
        self.trees.walk(entry.id, on: .remote) { child in
            isMoving = isMoving || isUnsent(child)
            return !isMoving
        }
        if isMoving { return self.fail(entry.id, .moving, into: &effects) }
        effects.append(.prepare(intent))
    }

    /// Tells the other agents what this one has yet to upload, after a scan.
    mutating func publishUnsent(into effects: inout [SyncEffect]) {
        guard self.options.isInGroup else { return }
        self.updateMoveReport()
        guard !self.folder.isDirty else { return }
        // Another agent deletes its copy as soon as it has this answer.
        if !self.shares.moves.protected.isEmpty { effects.append(.commit) }
        let unsent = self.trees.openIDs.compactMap { self.trees[$0] }
            .filter { $0.local?.content != $0.synced?.content }.compactMap(\.local?.content)
        effects.append(
            .publishUnsent(Set(unsent), self.shares.moves, asOf: self.shares.scannedAsOf))
        self.shares.asked = self.shares.asked.filter { self.trees[$0.key]?.isSettled == false }
        self.shares.newFolders = self.shares.newFolders.filter {
            self.trees[$0.key]?.isSettled == false
        }
    }
}

// Extends `MovedContents` to moves between two drives of one synced folder. Each drive has its own
// agent, so one agent sees a deletion, and another sees a written file.
//
// For example, `a` in drive A and `b` in drive B have the same content. The user runs `mv a b`,
// while another device deletes `b`. B's agent sees no new content. If it applied that deletion
// while A's agent sent the one of `a`, neither drive would have the content. So:
//
// 1. A file is an *arrival* if the user has written it, if the server has changed it, or if another
//    drive misses its inode. It is neither replaced nor deleted until the other agents have scanned
//    and sent a `MoveReport`. They do so without the server, so a deletion has no timeout.
// 2. If a report says that the same content is leaving another drive, it stays protected.
// 3. The protection ends once that agent has removed the content from the server, and this one has
//    read its own feed after that.
extension SyncCore {
    /// How soon a question is repeated, since an agent that stops or restarts doesn't answer it.
    private static let askInterval = Duration.seconds(2)

    /// Records files that the user has changed, as possible targets of a move from another drive.
    func noteArrivals(_ ids: some Sequence<EntryID>) {
        guard self.options.isInGroup else { return }
        for id in ids {
            let content = self.trees.moved.moves[id]?.contents.first
            self.trees.moved.arrivals[id] = .init(unansweredSince: self.now, content: content)
        }
    }

    /// The local files that were deleted or replaced on the server, if the folder has other agents.
    var remoteDeletions: Set<EntryID> {
        guard self.options.isInGroup else { return [] }
        let entries = self.trees.openIDs.lazy.compactMap { [trees] in trees[$0] }
        let changed = entries.filter {
            $0.synced != nil && $0.remote?.content != $0.synced?.content
        }
        return Set(changed.filter { $0.local?.content != nil }.map(\.id))
    }

    /// Treats those files as arrivals. If the user moves a folder to another drive and back, the
    /// scan finds its files untouched, so it reports no arrival.
    func noteRemoteDeletions(besides known: Set<EntryID> = []) {
        for id in self.remoteDeletions.subtracting(known) where self.trees.moved.arrivals[id] == nil
        {
            self.trees.moved.arrivals[id] = .init(
                unansweredSince: self.now, confirmedAt: self.shares.feedAsOf)
        }
    }

    /// Asks the other agents for reports that are at least as new as the latest unanswered arrival.
    mutating func askAboutMoves(into effects: inout [SyncEffect]) {
        self.shares.feedAsOf = self.round.feedAsOf ?? self.shares.feedAsOf
        guard self.progress.isPlanFresh, self.options.isInGroup else { return }
        (self.shares.nextQuestion, self.shares.awaitsMoves) = (nil, false)
        let arrivals = self.trees.moved.arrivals.values
        let time = self.options.isContinuous ? arrivals.compactMap(\.unansweredSince).max() : nil
        effects.append(.askAboutMoves(asOf: time ?? Instant(nanoseconds: 0)))
    }

    /// Advances each arrival by the other agents' reports, and drops those that need no protection.
    ///
    /// - Parameters:
    ///   - time: The time as of which all reports hold, or `nil` if there is none.
    ///   - isFinal: Whether a missing report is from an agent that can't answer.
    mutating func reviewArrivals(
        _ reports: [MoveReport], asOf time: Instant?, isFinal: Bool,
        into effects: inout [SyncEffect]
    ) {
        self.shares.arrivedElsewhere = Set(reports.flatMap(\.protected))
        for (inode, content) in reports.flatMap(\.missing) {
            guard let entry = self.trees.entry(withInode: inode), entry.local?.content == content
            else { continue }
            self.trees.moved.arrivals[entry.id, default: .init()].content = content
        }
        var kept: [EntryID: MovedContents.Arrival] = [:]
        var needsFeed = false
        for (id, var arrival) in self.trees.moved.arrivals {
            guard let entry = self.trees[id], let local = entry.local?.content else { continue }
            defer { if arrival.isOpen { kept[id] = arrival } }
            // Contents are compared by hash, so the arrival stays as it is until it has one.
            guard local.hash != nil else { continue }
            // The user has overwritten the content that was protected.
            if arrival.content != local { arrival.content = nil }
            let isLeaving = reports.contains { $0.leaving.contains(local) }
            if let since = arrival.unansweredSince {
                // The other agent may have finished its deletion before this one saw the file.
                let hasLeft = reports.contains { report in
                    let isSameItem =
                        report.drive == self.trees.position.drive
                        && report.items[entry.remoteStamp?.number ?? 0] != nil
                    return !isSameItem
                        && (report.leaving.contains(local)
                            || report.left[local].map { $0 > arrival.confirmedAt } == true)
                }
                if hasLeft { arrival.content = local }
                // In a single pass, the other agents may have ended after their scan.
                let isAnswered =
                    time.map { $0 >= since || !self.options.isContinuous } == true
                    && !reports.contains { $0.unhashed.contains(local) }
                // An agent whose state is broken never answers. What is replaced stays a version.
                let isLate = isFinal || self.now - since > Self.maxAnswerWait
                guard isAnswered || (isLate && entry.remote != nil) else {
                    if isLate, !self.holds.contains(id, at: self.now) {
                        self.holds.hold(id, until: self.now, problem: .moving)
                    }
                    if isFinal { continue }
                    self.shares.nextQuestion = self.now + Self.askInterval
                    let isBlocked = entry.remote?.content != entry.synced?.content
                    if !isLate, isBlocked || !self.options.isContinuous {
                        self.shares.awaitsMoves = true
                    }
                    continue
                }
                arrival.unansweredSince = nil
            }
            arrival.leftAt = isLeaving ? nil : arrival.leftAt ?? self.now
            guard let leftAt = arrival.leftAt, arrival.content != nil else { continue }
            if self.shares.feedAsOf >= leftAt { arrival.content = nil } else { needsFeed = true }
        }
        self.trees.moved.arrivals = kept
        guard needsFeed else { return }
        self.shares.awaitsMoves = true
        effects.append(.readFeed(asOf: self.now))
    }

    /// Computes what this agent reports to the others.
    mutating func updateMoveReport() {
        func stillOnServer(_ sources: [Content: [EntryID]]) -> Set<Content> {
            let found = sources.filter { content, ids in
                ids.lazy.compactMap { [trees] in trees[$0] }.contains {
                    !$0.isExcluded
                        && ($0.remote?.content == content || $0.isPlaceholder || !$0.sent.isEmpty)
                }
            }
            return Set(found.keys)
        }
        let (old, sources) = (self.shares.moves, MovedContents.sources(in: self.trees))
        var new = MoveReport(
            leaving: stillOnServer(sources.certain), unhashed: stillOnServer(sources.unhashed),
            left: old.left.filter { self.now - $0.value <= Self.maxAnswerWait },
            protected: Set(self.trees.moved.arrivals.values.compactMap(\.content)))
        new.drive = self.trees.position.drive
        new.items = old.items.filter { self.now - $0.value <= Self.maxAnswerWait }
        for id in sources.certain.values.joined() {
            guard let number = self.trees[id]?.remoteStamp?.number else { continue }
            // A time that changed in each round would wake the other agents each time.
            if new.items[number] == nil { new.items[number] = self.now }
        }
        // An approved deletion has lost its inode.
        new.missing = old.missing.filter { new.leaving.contains($0.value) }
        for case let entry? in self.trees.openIDs.map({ self.trees[$0] }) where entry.local == nil {
            guard let stamp = entry.localStamp, let content = entry.synced?.content,
                new.leaving.contains(content)
            else { continue }
            new.missing[stamp.inode] = content
        }
        for content in old.leaving.subtracting(new.leaving) { new.left[content] = self.now }
        self.shares.moves = new
    }
}
