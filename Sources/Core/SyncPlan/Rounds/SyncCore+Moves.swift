import Primitives

/// What an agent reports to the others in its folder about contents that may move between drives.
public struct MoveReport: Equatable, Sendable {
    /// What the user has removed from files that still have it on the server.
    public var leaving: Set<Content> = []
    /// What may be leaving a file that isn't hashed yet.
    var unhashed: Set<Content> = []
    /// When each content stopped leaving. Another agent may notice its arrival only afterwards.
    var left: [Content: Instant] = [:]
    /// The files that are gone from this drive's folder, by their inodes.
    var missing: [UInt64: SyncedFile] = [:]
    /// What has arrived from another drive, and is still protected.
    public var protected: Set<Content> = []

    /// A file as it was last synced.
    struct SyncedFile: Equatable {
        let modified: Int64
        let content: Content
    }
}

// Extends `MovedContents` to moves between two drives of one synced folder. Each drive has its own
// agent, so one agent sees a deletion, and another sees a written file.
//
// For example, `a` in drive A and `b` in drive B have the same content. The user runs `mv a b`,
// while another device deletes `b`. B's agent sees no new content. If it applied that deletion
// while A's agent sent the one of `a`, neither drive would have the content. So:
//
// 1. A file that the user has written is an *arrival*. It is neither replaced nor deleted until the
//    other agents have scanned and sent a `MoveReport`, or `maxAnswerWait` has passed.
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

    /// The local files that were deleted on the server, if the folder has other agents.
    var remoteDeletions: Set<EntryID> {
        guard self.options.isInGroup else { return [] }
        let entries = self.trees.openIDs.lazy.compactMap { [trees] in trees[$0] }
        return Set(
            entries.filter { $0.isDeleted(on: .remote) && $0.local?.content != nil }.map(\.id))
    }

    /// Treats files that were deleted on the server as arrivals. If the user moves a folder to
    /// another drive and back, the scan finds its files untouched, so it reports no arrival.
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
        guard self.progress.isPlanFresh else { return }
        (self.shares.nextQuestion, self.shares.awaitsMoves) = (nil, false)
        let arrivals = self.trees.moved.arrivals.values
        guard !arrivals.isEmpty else { return }
        let time = self.options.isContinuous ? arrivals.compactMap(\.unansweredSince).max() : nil
        effects.append(.askAboutMoves(asOf: time ?? Instant(nanoseconds: 0)))
    }

    /// Advances each arrival by the other agents' reports, and drops those that need no protection.
    ///
    /// - Parameter time: The time as of which all reports hold, or `nil` if there is none.
    mutating func reviewArrivals(
        _ reports: [MoveReport], asOf time: Instant?, into effects: inout [SyncEffect]
    ) {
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
                let removals = reports.compactMap { $0.left[local] }
                if isLeaving || removals.contains(where: { $0 > arrival.confirmedAt }) {
                    arrival.content = local
                }
                // In a single pass, the other agents may have ended after their scan.
                let isAnswered =
                    time.map { $0 >= since || !self.options.isContinuous } == true
                    && !reports.contains { $0.unhashed.contains(local) }
                guard isAnswered || self.now - since > Self.maxAnswerWait else {
                    self.shares.nextQuestion = self.now + Self.askInterval
                    let isBlocked = entry.remote?.content != entry.synced?.content
                    if isBlocked || !self.options.isContinuous { self.shares.awaitsMoves = true }
                    continue
                }
                arrival.unansweredSince = nil
                if reports.contains(where: { $0.showsHiddenChange(of: entry) }) {
                    effects.append(.reportHiddenChange(path: self.path(of: id), .routine))
                }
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
        for entry in self.trees.openIDs.compactMap({ self.trees[$0] }) where entry.local == nil {
            guard let stamp = entry.localStamp, let content = entry.synced?.content else {
                continue
            }
            new.missing[stamp.inode] = .init(modified: stamp.modified, content: content)
        }
        for content in old.leaving.subtracting(new.leaving) { new.left[content] = self.now }
        self.shares.moves = new
    }
}

extension MoveReport {
    /// Returns whether a file has come from this drive with its size and time, but not its content.
    fileprivate func showsHiddenChange(of entry: SyncEntry) -> Bool {
        guard let stamp = entry.localStamp, let new = entry.local?.content,
            let old = self.missing[stamp.inode], old.content.hash != nil
        else { return false }
        return old.modified == stamp.modified && old.content.sizeBytes == new.sizeBytes
            && old.content != new
    }
}
