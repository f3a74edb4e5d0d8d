import Primitives

/// What a starting replica has learned from the other voters about their logs.
public struct StartupSurvey: Sendable {
    /// The voters that haven't answered.
    var silent: [NodeID] = []
    /// Ticks since the start.
    var elapsedTicks = 0
    /// The value of `elapsedTicks` when the first message arrived.
    ///
    /// The waits count from here. Otherwise a replica that starts without a network would give up
    /// on the survey before any voter could answer.
    var firstContact: Int?
    /// The latest term in which this replica may have voted and forgotten it.
    var term = Term.zero
    /// What the voters had committed.
    var commits: [NodeID: LogPosition] = [:]
    /// Where the voters' logs ended.
    var ends: [NodeID: LogPosition] = [:]

    /// The latest position that a voter has committed.
    var committed: LogPosition { self.commits.values.max() ?? .zero }
    var ticksSinceContact: Int { self.firstContact.map { self.elapsedTicks - $0 } ?? 0 }
}

/// Protection against a disk that was restored from a snapshot.
///
/// Such a disk looks intact, but has forgotten votes and acknowledged entries. So every starting
/// replica asks the other voters first, as in the recovery protocol of Viewstamped Replication
/// (Liskov and Cowling, 2012, §4.3). It then grants no new vote in their terms, and none to a log
/// that lacks what they have committed.
///
/// A commit index isn't durable, so after a power cut an acknowledged entry may look uncommitted.
/// For a while, the replica therefore also demands the *end* of each voter's log. That and the wait
/// for silent voters are bounded, or a voter that has failed would block all elections.
extension RaftReplica {
    /// The election timeouts for which silent voters are asked, and the ends of logs count.
    private static let surveyTimeouts = 8

    /// Whether the replica ignores other messages because answers are outstanding.
    var awaitsSurvey: Bool {
        !self.survey.silent.isEmpty && self.survey.ticksSinceContact < self.settings.electionTicks
    }

    /// - Parameter voters: Whom to ask if the replica has no configuration yet.
    public mutating func startSurvey(of voters: [NodeID] = []) {
        let silent = self.members == .unknown ? voters.filter { $0 != self.node } : self.otherVoters
        self.survey = StartupSurvey(silent: silent)
        self.tickSurvey()
    }

    mutating func tickSurvey() {
        guard !self.survey.silent.isEmpty || !self.survey.ends.isEmpty else { return }
        if self.survey.ticksSinceContact >= Self.surveyTimeouts * self.settings.electionTicks {
            (self.survey.silent, self.survey.ends) = ([], [:])
        }
        if self.survey.elapsedTicks % self.settings.heartbeatTicks == 0 {
            for voter in self.survey.silent { self.describeLog(to: voter, wantsReply: true) }
        }
        self.survey.elapsedTicks += 1
    }

    /// Returns whether to handle a message, which also starts the wait for silent voters.
    mutating func surveyAdmits(_ message: RaftMessage) -> Bool {
        if self.survey.firstContact == nil { self.survey.firstContact = self.survey.elapsedTicks }
        if case .logSummary = message.body { return true }
        return !self.awaitsSurvey
    }

    mutating func handle(_ summary: LogSummary, of message: RaftMessage) {
        if summary.wantsReply { self.describeLog(to: message.from, wantsReply: false) }
        // A voter that a majority has contradicted starts over with an empty log. What it had
        // committed may be in no log now, so demanding it would prevent every election.
        if summary.last == .zero { self.survey.commits[message.from] = nil }
        guard let place = self.survey.silent.firstIndex(of: message.from) else { return }
        self.survey.silent.remove(at: place)
        self.survey.term = max(self.survey.term, message.term)
        self.survey.commits[message.from] = summary.committed
        self.survey.ends[message.from] = summary.last
    }

    private mutating func describeLog(to peer: NodeID, wantsReply: Bool) {
        let summary = LogSummary(
            committed: self.committedPosition, last: self.log.last.position, wantsReply: wantsReply)
        self.send(.logSummary(summary), to: peer)
    }
}
