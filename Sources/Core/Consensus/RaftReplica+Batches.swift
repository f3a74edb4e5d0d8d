import Primitives

/// Batching, which keeps a quorum on the path of a commit and takes all other work off it.
///
/// A leader sends a new entry at once only to its *fast followers*: those whose responses completed
/// the last commit. The others get entries, and all followers apply them, at the next *flush*. A
/// commit has no message of its own until then. None of this affects safety: to Raft it looks like
/// a network that delays messages.
///
/// A flush is due after `RaftSettings.batchTicks`, when a batch is full, and throughout a
/// membership change or a leadership transfer. A read flushes the follower that serves it.
///
/// All followers compete for the entry after each periodic heartbeat, and whenever a fast follower
/// is unreachable or a commit is overdue.
extension RaftReplica {
    /// Whether commits depend on particular followers, which `RaftInput.commitOverdue` changes.
    public var hasFastFollowers: Bool { !self.leadership.batch.fastFollowers.isEmpty }

    /// Whether an entry was appended or committed since the last flush.
    private var hasBatch: Bool {
        let batch = self.leadership.batch
        return batch.flushedLast < self.log.last.index || batch.flushedCommit < self.commit
    }

    var ticksUntilFlush: Int {
        guard self.hasBatch, !self.peers.isEmpty else { return .max }
        return self.settings.batchTicks - self.leadership.batch.elapsedTicks
    }

    mutating func tickBatch() {
        if self.hasBatch, !PlantedBug.holdBatch.isPlanted {
            self.leadership.batch.elapsedTicks += 1
        }
    }

    mutating func flushIfDue() {
        guard self.hasBatch else { return }
        let batch = self.leadership.batch
        if self.ticksUntilFlush <= 0 || batch.sizeBytes >= self.settings.batchBytes
            || self.lastIndex.rawValue - batch.flushedLast.rawValue >= self.settings.batchEntries
            || !self.log.configurations.isEmpty || self.leadership.transfer != nil
        {
            self.flush()
        }
    }

    /// Lets the next `sendAppends` bring every follower up to date.
    ///
    /// - Parameter includesNext: Whether the next entry also goes to all followers at once.
    mutating func flush(includesNext: Bool = false) {
        let (last, commit) = (self.log.last.index, self.commit)
        self.leadership.batch.flushedLast = last
        self.leadership.batch.flushedCommit = commit
        self.leadership.batch.sizeBytes = 0
        self.leadership.batch.elapsedTicks = 0
        for peer in self.peers {
            self.leadership.progress[peer]?.flush(
                through: includesNext ? last.next : last, commit: commit)
        }
    }

    /// Returns whether the entries that a follower lacks wait for the next flush.
    func waitsForFlush(_ peer: NodeID, _ progress: Progress) -> Bool {
        progress.next > progress.dueLast && self.hasFastFollowers
            && !self.leadership.batch.fastFollowers.contains(peer)
    }

    /// Chooses the fast followers after a commit.
    ///
    /// They must be able to take over. Otherwise, if the leader failed, the only replicas with the
    /// newest entries could neither campaign nor vote for anyone else.
    mutating func chooseFastFollowers() {
        let fastest = self.peers.filter { peer in
            self.leadership.progress[peer].map { $0.match >= self.commit && $0.mayTakeOver } == true
        }
        self.leadership.batch.fastFollowers = self.formsQuorum(with: fastest) ? fastest : []
    }

    /// Sends entries to all followers until the next commit.
    mutating func forgetFastFollowers() {
        if !PlantedBug.keepSlowFollower.isPlanted { self.leadership.batch.fastFollowers = [] }
    }

    func formsQuorum(with peers: [NodeID]) -> Bool {
        self.quorum.verdict { $0 == self.node || peers.contains($0) } == .won
    }

    /// The last entry that may be applied now. It is committed and locally durable, or the state
    /// machine could be ahead of the log after a crash.
    var lastApplicable: LogIndex {
        let waitsForFlush =
            self.role == .follower && self.leader != nil && self.log.configurations.isEmpty
        return min(waitsForFlush ? self.flushedCommit : self.commit, self.log.persisted)
    }
}
