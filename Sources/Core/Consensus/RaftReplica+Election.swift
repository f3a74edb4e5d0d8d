import Primitives

/// Elections (thesis §3.4) with PreVote (§9.6) and CheckQuorum (§6.2).
extension RaftReplica {
    /// How many timeouts are short after the leader's process has ended. Each is longer than the
    /// one before, so that candidates that collide once are less likely to do so again.
    private static let hurriedAttempts = 4
    /// After how many election timeouts without a leader a reluctant replica stands for election
    /// anyway.
    private static let reluctantTimeouts = 4

    /// Whether a leader was heard from within the shortest election timeout (for a leader: whether
    /// it still leads). If so, this replica ignores elections that others want.
    var hearsLeader: Bool {
        self.leader != nil && self.electionTimer.elapsedTicks < self.configuration.electionTicks
    }

    mutating func tick() {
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

    /// After how many ticks, at the earliest, a tick does more than count. At least 1. The caller
    /// may pass in this many ticks together without missing anything.
    package var ticksUntilDue: Int {
        switch self.role {
        case .follower, .preCandidate, .candidate:
            return max(1, self.electionTimer.timeoutTicks - self.electionTimer.elapsedTicks)
        case .leader:
            return max(
                1,
                min(
                    self.configuration.electionTicks - self.electionTimer.elapsedTicks,
                    self.ticksUntilHandoverEnds,
                    self.configuration.heartbeatTicks - self.leadership.heartbeatElapsed))
        }
    }

    /// No leader was heard from for an election timeout.
    private mutating func timedOut() {
        guard self.mayStand else { return self.letOthersStand() }
        switch self.candidacy {
        case .eager: self.askForPreVotes()
        case .reluctant where self.electionTimer.timeoutsLetPass >= Self.reluctantTimeouts:
            self.askForPreVotes()
        case .reluctant, .barred: self.letOthersStand()
        }
    }

    /// Forgets the leader, so that other candidates get this replica's vote. Doesn't stand for
    /// election itself.
    private mutating func letOthersStand() {
        self.electionTimer.timeoutsLetPass += 1
        self.electionTimer.hurriesLeft = 0
        self.becomeFollower(in: self.term, of: nil)
    }

    mutating func setCandidacy(_ candidacy: Candidacy) {
        guard candidacy != self.candidacy else { return }
        self.candidacy = candidacy
        self.electionTimer.timeoutsLetPass = 0
        switch self.role {
        case .preCandidate, .candidate:
            if candidacy != .eager { self.becomeFollower(in: self.term, of: nil) }
        case .follower, .leader: break
        }
    }

    private mutating func tickAsLeader() {
        if self.electionTimer.elapsedTicks >= self.configuration.electionTicks {
            self.electionTimer.elapsedTicks = 0
            guard self.hasQuorumAnswered() else {
                self.becomeFollower(in: self.term, of: nil)
                return
            }
        }
        self.leadership.handover?.elapsed += 1
        if self.ticksUntilHandoverEnds <= 0 { self.leadership.handover = nil }
        self.leadership.heartbeatElapsed += 1
        if self.leadership.heartbeatElapsed >= self.configuration.heartbeatTicks {
            self.sendPeriodicHeartbeats()
        }
    }

    /// A handover gets the time of one election timeout to begin, and one to succeed.
    private var ticksUntilHandoverEnds: Int {
        self.leadership.handover.map { self.configuration.electionTicks - $0.elapsed } ?? .max
    }

    mutating func beat() {
        guard self.role == .leader, self.leadership.heartbeatElapsed > 0 else { return }
        self.sendPeriodicHeartbeats()
    }

    private mutating func sendPeriodicHeartbeats() {
        self.leadership.heartbeatElapsed = 0
        for peer in self.peers { self.leadership.progress[peer]?.isProbeDue = true }
        self.sendHeartbeats()
    }

    /// Whether a quorum has answered since the last call. If not, the leader may have been
    /// replaced, and its clients should look for another one.
    private mutating func hasQuorumAnswered() -> Bool {
        let verdict = self.quorum.verdict { node in
            node == self.node || self.leadership.progress[node]?.isRecentlyActive == true
        }
        for peer in self.peers { self.leadership.progress[peer]?.activityChecked() }
        return verdict == .won
    }

    /// Restarts the election timer with a new random timeout. So candidates that split the vote
    /// once don't continue to do so (thesis §3.4).
    mutating func resetElectionTimer() {
        func draw(below count: Int) -> Int { Int(self.generator.next() % UInt64(count)) }
        self.electionTimer.elapsedTicks = 0
        if self.electionTimer.hurriesLeft > 0 {
            let attempt = Self.hurriedAttempts - self.electionTimer.hurriesLeft
            let jitter = self.configuration.hurriedElectionTicks
            self.electionTimer.hurriesLeft -= 1
            self.electionTimer.timeoutTicks =
                attempt * jitter + 1 + draw(below: jitter * (attempt + 1))
        } else {
            let ticks = self.configuration.electionTicks
            self.electionTimer.timeoutTicks = ticks + 1 + draw(below: ticks)
        }
    }

    // MARK: Changing role

    mutating func becomeFollower(in term: Term, of leader: NodeID?) {
        invariant(term >= self.term, "terms only grow")
        if term > self.term {
            self.term = term
            self.vote = nil
        }
        let hasLed = self.role == .leader
        self.role = .follower
        self.leader = leader
        self.ballot = [:]
        self.ownVoteWrite = nil
        if leader != nil {
            self.electionTimer.hurriesLeft = 0
            self.electionTimer.timeoutsLetPass = 0
        }
        self.resetElectionTimer()
        if hasLed { self.endLeadership() }
    }

    private mutating func endLeadership() {
        let reads = self.leadership.reads
        self.leadership = Leadership()
        for ticket in reads.rounds.flatMap(\.tickets) + reads.newcomers {
            self.answer(read: ticket, .refused(.notLeader(hint: self.leader)))
        }
    }

    private mutating func becomeLeader() {
        self.role = .leader
        self.leader = self.node
        self.ballot = [:]
        self.electionTimer.elapsedTicks = 0
        self.electionTimer.hurriesLeft = 0

        self.leadership = Leadership()
        let next = self.log.last.index.next
        for peer in self.peers { self.leadership.progress[peer] = self.newProgress(next: next) }
        self.leadership.firstIndex = next
        // Entries of earlier terms are committed by a later entry of this term, never by counting
        // their copies (Raft paper, figure 8). Until this entry is committed, the leader doesn't
        // know what is committed, so it answers no reads (thesis §6.4).
        self.log.append([Entry(after: self.log.last, term: self.term, kind: .noop, payload: [])])
    }

    /// The progress of a follower whose log is not known yet.
    func newProgress(next: LogIndex) -> Progress {
        Progress(
            next: next,
            window: InflightWindow(
                maximumMessages: self.configuration.maximumInflightAppends,
                maximumBytes: self.configuration.maximumInflightBytes))
    }

    /// Handles the end of the process of `node`.
    mutating func forgetLeader(_ node: NodeID) {
        guard self.role == .follower, self.leader == node else { return }
        self.leader = nil
        self.electionTimer.hurriesLeft = Self.hurriedAttempts
        self.resetElectionTimer()
    }

    // MARK: Asking

    mutating func campaignWhenAsked() {
        if self.role != .leader, self.mayStand, self.candidacy == .eager { self.askForPreVotes() }
    }

    private mutating func askForPreVotes() {
        self.role = .preCandidate
        self.leader = nil
        self.ballot = [:]
        self.ownVoteWrite = nil
        self.resetElectionTimer()
        let request = VoteRequest(last: self.log.last.position, isHandover: false)
        for voter in self.otherVoters { self.send(.preVoteRequest(request), to: voter) }
        self.count(true, from: self.node)
    }

    private mutating func campaign(isHandover: Bool) {
        self.term = self.term.next
        self.vote = self.node
        self.role = .candidate
        self.leader = nil
        self.ballot = [:]
        self.ownVoteWrite = self.log.lastWrite + 1
        self.resetElectionTimer()
        // Sent only once the write is durable: a candidate that forgets its term could win it
        // twice, with two different logs.
        let request = VoteRequest(last: self.log.last.position, isHandover: isHandover)
        for voter in self.otherVoters { self.sendAfterPersist(.voteRequest(request), to: voter) }
    }

    /// Counts an answer. Only the first answer of each voter counts.
    mutating func count(_ granted: Bool, from voter: NodeID) {
        if self.ballot[voter] == nil { self.ballot[voter] = granted }
        switch self.quorum.verdict({ self.ballot[$0] }) {
        case .open:
            break
        case .lost:
            self.becomeFollower(in: self.term, of: nil)
        case .won:
            if self.role == .preCandidate {
                self.campaign(isHandover: false)
            } else {
                self.becomeLeader()
            }
        }
    }

    mutating func preVoteAnswered(_ answer: PreVoteAnswer, by voter: NodeID) {
        guard self.role == .preCandidate, answer.campaignTerm == self.term.next else { return }
        self.count(answer.granted, from: voter)
    }

    mutating func voteAnswered(_ answer: VoteAnswer, by voter: NodeID) {
        guard self.role == .candidate else { return }
        self.count(answer.granted, from: voter)
    }

    // MARK: Answering

    /// Says whether this replica would vote for the sender. This promises nothing and changes
    /// nothing.
    mutating func answerPreVote(_ request: VoteRequest, of message: RaftMessage) {
        let campaignTerm = message.term.next
        let isLate = campaignTerm <= self.term
        if !isLate, self.hearsLeader { return }
        let granted = !isLate && request.last >= self.longestHeld
        self.send(
            .preVoteAnswer(PreVoteAnswer(campaignTerm: campaignTerm, granted: granted)),
            to: message.from)
    }

    /// Answers a request for this replica's vote (thesis §3.4; §3.6.1 for what "up to date" means).
    /// A replica votes even if it is not a voter in its own configuration, because the candidate's
    /// may be newer. Otherwise the vote of a learner would be missing that was promoted and doesn't
    /// know it yet.
    mutating func answerVote(_ request: VoteRequest, from candidate: NodeID) {
        let isFree = self.vote == candidate || (self.vote == nil && self.leader == nil)
        guard isFree, request.last >= self.longestHeld else {
            self.send(.voteAnswer(VoteAnswer(granted: false)), to: candidate)
            return
        }
        self.vote = candidate
        self.resetElectionTimer()
        // Sent only once the write is durable: a vote that is lost in a crash could be given twice.
        self.sendAfterPersist(.voteAnswer(VoteAnswer(granted: true)), to: candidate)
    }

    // MARK: Handing over (thesis §3.10)

    /// Whether this replica stands for election when a leader asks it to.
    var mayTakeOver: Bool { self.mayStand && self.candidacy == .eager }

    /// Begins a handover by asking the voter whether it would take over. A voter that is
    /// recovering, is fetching a state or has a wrong clock acknowledges entries like any other,
    /// but doesn't stand for election. Without the question, the leader could refuse proposals for
    /// nothing.
    ///
    /// Doesn't change or prolong a handover that has begun. So repeated requests can't keep the
    /// group from its work.
    mutating func transferLeadership(to node: NodeID) {
        guard self.role == .leader, self.leadership.progress[node] != nil,
            self.members.voters.contains(node), self.leadership.successor == nil
        else { return }
        self.leadership.handover = Leadership.Handover(to: node)
        self.sendHeartbeat(to: node, isUrgent: true)
    }

    /// Handles a voter's answer to the question whether it would take over.
    mutating func mayTakeOver(_ mayTakeOver: Bool, says peer: NodeID) {
        self.leadership.progress[peer]?.mayTakeOver = mayTakeOver
        guard let handover = self.leadership.handover, handover.node == peer else { return }
        guard mayTakeOver else {
            self.leadership.handover = nil
            return
        }
        if !handover.hasBegun { self.leadership.handover?.begin() }
        self.handOverWhenReady()
    }

    /// Tells the successor to stand for election once it has the whole log. Repeats this with each
    /// of its answers, because the first message may have been lost.
    mutating func handOverWhenReady() {
        guard let successor = self.leadership.successor,
            self.leadership.progress[successor]?.match == self.log.last.index
        else { return }
        self.send(.timeoutNow, to: successor)
    }

    mutating func takeOver(from leader: NodeID) {
        guard self.role == .follower else { return }
        guard self.mayTakeOver else {
            self.send(
                .heartbeatAnswer(HeartbeatAnswer(readPosition: 0, mayTakeOver: false)), to: leader)
            return
        }
        self.campaign(isHandover: true)
    }
}
