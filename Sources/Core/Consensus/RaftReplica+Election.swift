import Primitives

/// The current pre-vote or election.
struct Ballot: Sendable {
    var votes: [NodeID: Bool] = [:]
    /// The write that persists a candidate's own vote, which counts only once it is durable.
    var ownVoteWrite: UInt64?
}

/// Elections (thesis §3.4) with PreVote (§9.6) and CheckQuorum (§6.2).
extension RaftReplica {
    /// The number of shortened timeouts after the leader's process has exited. Each is longer than
    /// the last, so that candidates that collide once are less likely to collide again.
    private static let fastAttempts = 4
    /// The number of leaderless election timeouts after which a reluctant replica campaigns.
    private static let reluctantTimeouts = 4

    /// Whether a leader has been in contact within the minimum election timeout, or this replica is
    /// the leader. If so, it ignores vote requests.
    var hasActiveLeader: Bool {
        self.leader != nil && self.electionTimer.elapsedTicks < self.settings.electionTicks
    }

    mutating func tick() {
        self.tickSurvey()
        self.electionTimer.elapsedTicks += 1
        switch self.role {
        case .follower, .preCandidate, .candidate:
            if self.electionTimer.elapsedTicks >= self.electionTimer.timeoutTicks {
                self.timedOut()
            }
        case .leader:
            self.tickAsLeader()
        }
    }

    /// The number of ticks, at least 1, until a tick does more than advance counters. The caller
    /// may deliver this many ticks at once without missing a deadline.
    public var ticksUntilDue: Int {
        switch self.role {
        case .follower, .preCandidate, .candidate:
            return max(1, self.electionTimer.timeoutTicks - self.electionTimer.elapsedTicks)
        case .leader:
            return max(
                1,
                min(
                    self.settings.electionTicks - self.electionTimer.elapsedTicks,
                    self.ticksUntilTransferExpires, self.ticksUntilFlush,
                    self.settings.heartbeatTicks - self.leadership.heartbeatElapsed))
        }
    }

    /// Handles an election timeout.
    private mutating func timedOut() {
        if self.leader != nil, PlantedBug.waitForSilentLeader.isPlanted {
            return self.resetElectionTimer()
        }
        guard self.canCampaign else { return self.skipCampaign() }
        switch self.candidacy {
        case .eager: self.startPreVote()
        case .reluctant where self.electionTimer.skippedTimeouts >= Self.reluctantTimeouts:
            self.startPreVote()
        case .reluctant where self.role == .candidate:
            // An election takes two writes in a row, which on slow disks outlast a timeout.
            self.electionTimer.skippedTimeouts += 1
            self.resetElectionTimer()
        case .reluctant, .barred: self.skipCampaign()
        }
    }

    /// Forgets the leader without campaigning, so that other candidates can get this replica's
    /// vote.
    private mutating func skipCampaign() {
        self.electionTimer.skippedTimeouts += 1
        self.electionTimer.fastTimeoutsLeft = 0
        self.becomeFollower(in: self.term, of: nil)
    }

    /// Steps down if a majority has persisted entries that this leader hasn't. Otherwise no
    /// successor could be elected, and it can at least serve reads.
    mutating func stepDownIfOutpaced() {
        guard self.role == .leader else { return }
        let voters = self.members.voters
        let ahead = voters.count { voter in
            self.leadership.progress[voter].map { $0.match > self.log.persisted } ?? false
        }
        if ahead > voters.count / 2 { self.becomeFollower(in: self.term, of: nil) }
    }

    mutating func setCandidacy(_ candidacy: Candidacy) {
        guard candidacy != self.candidacy else { return }
        self.candidacy = candidacy
        self.electionTimer.skippedTimeouts = 0
        switch self.role {
        case .candidate:
            // The write of its own vote may be what made it reluctant.
            if candidacy == .barred { self.becomeFollower(in: self.term, of: nil) }
        case .preCandidate:
            if candidacy != .eager { self.becomeFollower(in: self.term, of: nil) }
        case .follower, .leader: break
        }
    }

    private mutating func tickAsLeader() {
        if self.electionTimer.elapsedTicks >= self.settings.electionTicks {
            self.electionTimer.elapsedTicks = 0
            guard self.checkQuorum(), !RarePath.leaderStepsDown.isForced else {
                self.becomeFollower(in: self.term, of: nil)
                return
            }
        }
        self.leadership.transfer?.elapsed += 1
        if self.ticksUntilTransferExpires <= 0 { self.leadership.transfer = nil }
        self.tickBatch()
        self.leadership.heartbeatElapsed += 1
        if self.leadership.heartbeatElapsed >= self.settings.heartbeatTicks {
            self.sendPeriodicHeartbeats()
        }
    }

    /// A transfer has one election timeout to start and another to complete.
    private var ticksUntilTransferExpires: Int {
        self.leadership.transfer.map { self.settings.electionTicks - $0.elapsed } ?? .max
    }

    mutating func heartbeatDue() {
        guard self.role == .leader, self.leadership.heartbeatElapsed > 0 else { return }
        self.sendPeriodicHeartbeats()
    }

    private mutating func sendPeriodicHeartbeats() {
        self.leadership.heartbeatElapsed = 0
        self.leadership.reads.fastest = []
        self.flush(includesNext: true)
        for peer in self.peers { self.leadership.progress[peer]?.isProbeDue = true }
        self.sendHeartbeats()
    }

    /// Returns whether a quorum has responded since the last check. If not, the leader may have
    /// been deposed, and its clients should look for another one.
    private mutating func checkQuorum() -> Bool {
        let verdict = self.quorum.verdict { node in
            node == self.node || self.leadership.progress[node]?.isRecentlyActive == true
        }
        for peer in self.peers { self.leadership.progress[peer]?.activityChecked() }
        return verdict == .won
    }

    /// Restarts the election timer with a new random timeout, so that split votes don't repeat
    /// (thesis §3.4).
    mutating func resetElectionTimer() {
        func draw(below count: Int) -> Int { Int(self.generator.next() % UInt64(count)) }
        self.electionTimer.elapsedTicks = 0
        if self.electionTimer.fastTimeoutsLeft > 0 {
            let attempt = Self.fastAttempts - self.electionTimer.fastTimeoutsLeft
            let jitter = self.settings.fastElectionTicks
            self.electionTimer.fastTimeoutsLeft -= 1
            self.electionTimer.timeoutTicks =
                attempt * jitter + 1 + draw(below: jitter * (attempt + 1))
        } else {
            let ticks = self.settings.electionTicks
            self.electionTimer.timeoutTicks =
                ticks + 1 + (RarePath.shortElectionTimeout.isForced ? 0 : draw(below: ticks))
        }
    }

    // MARK: Role changes

    mutating func becomeFollower(in term: Term, of leader: NodeID?) {
        invariant(term >= self.term, "the term must not decrease")
        if term > self.term {
            self.term = term
            self.vote = nil
        }
        let wasLeader = self.role == .leader
        self.role = .follower
        self.leader = leader
        self.ballot = Ballot()
        if leader != nil {
            self.electionTimer.fastTimeoutsLeft = 0
            self.electionTimer.skippedTimeouts = 0
        }
        self.resetElectionTimer()
        if wasLeader { self.endLeadership() }
    }

    private mutating func endLeadership() {
        let reads = self.leadership.reads
        self.leadership = LeaderState()
        for requestID in reads.rounds.flatMap(\.requestIDs) + reads.queued {
            self.complete(read: requestID, .refused(.notLeader(hint: self.leader)))
        }
    }

    private mutating func becomeLeader() {
        self.role = .leader
        self.leader = self.node
        self.ballot = Ballot()
        self.electionTimer.elapsedTicks = 0
        self.electionTimer.fastTimeoutsLeft = 0

        self.leadership = LeaderState()
        let next = self.log.last.index.next
        for peer in self.peers { self.leadership.progress[peer] = self.newProgress(next: next) }
        self.leadership.firstIndex = next
        // Entries of earlier terms are only committed through an entry of the current term, never
        // by counting replicas (Raft paper, figure 8). Until this entry is committed, the leader
        // doesn't know the commit index and serves no reads (thesis §6.4).
        self.log.append([Entry(after: self.log.last, term: self.term, kind: .noop, payload: [])])
    }

    /// Returns the initial progress for a follower whose log is unknown.
    func newProgress(next: LogIndex) -> Progress {
        Progress(
            next: next, commit: self.commit,
            window: InflightWindow(
                maxMessages: self.settings.maxInflightAppends,
                maxBytes: self.settings.maxInflightBytes))
    }

    /// Handles the exit of `node`'s process.
    mutating func forgetLeader(_ node: NodeID) {
        self.survey.ends[node] = nil
        if self.leader == node { self.campaignSoon() }
    }

    private mutating func campaignSoon() {
        guard self.role == .follower else { return }
        self.leader = nil
        self.electionTimer.fastTimeoutsLeft = Self.fastAttempts
        self.resetElectionTimer()
    }

    // MARK: Campaigning

    mutating func campaignOnRequest() {
        if self.role != .leader, self.canCampaign, self.candidacy == .eager { self.startPreVote() }
    }

    private mutating func startPreVote() {
        self.role = .preCandidate
        self.leader = nil
        self.ballot = Ballot()
        self.resetElectionTimer()
        let request = VoteRequest(last: self.log.last.position, isTransfer: false)
        for voter in self.otherVoters { self.send(.preVoteRequest(request), to: voter) }
        self.count(true, from: self.node)
    }

    private mutating func campaign(isTransfer: Bool) {
        self.term = self.term.next
        self.vote = self.node
        self.role = .candidate
        self.electionTimer.skippedTimeouts = 0
        self.leader = nil
        self.ballot = Ballot(ownVoteWrite: self.log.lastWrite + 1)
        self.resetElectionTimer()
        // Wait for the write: a candidate that forgot its term could win it twice, with different
        // logs.
        let request = VoteRequest(last: self.log.last.position, isTransfer: isTransfer)
        for voter in self.otherVoters { self.sendAfterPersist(.voteRequest(request), to: voter) }
    }

    /// Counts a vote. Only the first from each voter counts.
    mutating func count(_ granted: Bool, from voter: NodeID) {
        if self.ballot.votes[voter] == nil { self.ballot.votes[voter] = granted }
        switch self.quorum.verdict({ self.ballot.votes[$0] }) {
        case .open:
            break
        case .lost:
            self.becomeFollower(in: self.term, of: nil)
        case .won:
            if self.role == .preCandidate {
                self.campaign(isTransfer: false)
            } else {
                self.becomeLeader()
            }
        }
    }

    mutating func handlePreVoteResponse(_ response: PreVoteResponse, by voter: NodeID) {
        guard self.role == .preCandidate, response.campaignTerm == self.term.next else { return }
        self.count(response.granted, from: voter)
    }

    mutating func handleVoteResponse(_ response: VoteResponse, by voter: NodeID) {
        guard self.role == .candidate else { return }
        self.count(response.granted, from: voter)
    }

    // MARK: Voting

    private func isUpToDate(_ request: VoteRequest) -> Bool {
        request.last >= self.minCandidatePosition || PlantedBug.voteForStaleLog.isPlanted
    }

    /// Tells the sender whether it would get this replica's vote, without changing term or vote.
    mutating func handlePreVoteRequest(_ request: VoteRequest, of message: RaftMessage) {
        let campaignTerm = message.term.next
        let isStale = campaignTerm <= self.term
        if !isStale, self.hasActiveLeader { return }
        let granted = !isStale && self.isUpToDate(request)
        if granted { self.electionTimer.awaitElection(in: campaignTerm) }
        // Often only the fast followers can win. They needn't wait for timeouts of their own.
        if !granted, !isStale, self.leader != nil { self.campaignSoon() }
        self.send(
            .preVoteResponse(PreVoteResponse(campaignTerm: campaignTerm, granted: granted)),
            to: message.from)
    }

    /// Handles a vote request (thesis §3.4; §3.6.1 defines "up-to-date").
    ///
    /// A replica votes even if it is not a voter in its own configuration, since the candidate's
    /// may be newer. Otherwise a learner that doesn't know of its promotion yet would withhold a
    /// needed vote.
    mutating func handleVoteRequest(_ request: VoteRequest, from candidate: NodeID) {
        let isFree = self.vote == nil && self.leader == nil && self.term > self.survey.term
        let canVote = self.vote == candidate || isFree
        guard canVote || PlantedBug.voteTwice.isPlanted, self.isUpToDate(request) else {
            self.send(.voteResponse(VoteResponse(granted: false)), to: candidate)
            return
        }
        self.vote = candidate
        self.resetElectionTimer()
        // Wait for the write: a vote that is lost in a crash could be granted twice.
        self.sendAfterPersist(.voteResponse(VoteResponse(granted: true)), to: candidate)
    }

    // MARK: Leadership transfer (thesis §3.10)

    /// Whether this replica would campaign on `timeoutNow`.
    var mayTakeOver: Bool { self.canCampaign && self.candidacy == .eager }

    /// Starts a leadership transfer by asking the target whether it would take over.
    ///
    /// A voter that is recovering, fetching a snapshot or has a bad clock acknowledges entries
    /// normally but doesn't campaign. Asking first avoids refusing proposals for a transfer that
    /// can't succeed.
    ///
    /// Once a target has agreed, further requests neither change nor extend the transfer, so they
    /// can't stall the group.
    mutating func transferLeadership(to node: NodeID) {
        guard self.role == .leader, self.leadership.progress[node] != nil,
            self.members.voters.contains(node), self.leadership.transferTarget == nil
        else { return }
        self.leadership.transfer = LeaderState.Transfer(to: node)
        self.sendHeartbeat(to: node, isUrgent: true)
    }

    /// Records whether a peer would take over, and starts or aborts a transfer to it accordingly.
    mutating func updateTransfer(mayTakeOver: Bool, of peer: NodeID) {
        self.leadership.progress[peer]?.mayTakeOver = mayTakeOver
        guard let transfer = self.leadership.transfer, transfer.node == peer else { return }
        guard mayTakeOver else {
            self.leadership.transfer = nil
            return
        }
        if !transfer.hasBegun { self.leadership.transfer?.begin() }
        self.sendTimeoutNowIfReady()
    }

    /// Sends `timeoutNow` to the transfer target if its log is complete. Called on each of its
    /// responses, because the message may be lost.
    mutating func sendTimeoutNowIfReady() {
        guard let transferTarget = self.leadership.transferTarget,
            self.leadership.progress[transferTarget]?.match == self.log.last.index
        else { return }
        self.send(.timeoutNow, to: transferTarget)
    }

    mutating func handleTimeoutNow(from leader: NodeID) {
        guard self.role == .follower else { return }
        guard self.mayTakeOver else {
            self.send(
                .heartbeatResponse(HeartbeatResponse(readPosition: 0, mayTakeOver: false)),
                to: leader)
            return
        }
        self.campaign(isTransfer: true)
    }
}
