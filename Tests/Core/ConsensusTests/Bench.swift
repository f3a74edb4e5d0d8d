import Consensus
import Primitives

/// A single replica, for which the test plays the peers, the disk and the clients.
struct Bench {
    var replica: RaftReplica

    /// Creates a voter in a group of nodes 1...`voters`, whose log has entries with the given
    /// terms.
    init(
        node: UInt32 = 1, voters: UInt32 = 3, term: UInt64 = 0, vote: UInt32? = nil,
        commit: UInt64 = 0, entryTerms: [UInt64] = [], applied: UInt64 = 0,
        adjust: (inout RaftSettings) -> Void = { _ in }
    ) {
        var settings = RaftSettings(
            node: NodeID(node), voters: (1...voters).map { NodeID($0) }, seed: UInt64(node))
        settings.heartbeatTicks = 2
        settings.electionTicks = 10
        settings.maxEntryBytes = 1000
        settings.batchTicks = 0
        adjust(&settings)
        self.replica = RaftReplica(
            settings: settings,
            hardState: HardState(
                term: Term(term), vote: vote.map { NodeID($0) }, commit: LogIndex(commit)),
            log: RestoredLog(
                truncated: .zero, before: .zero, entries: Self.entries(entryTerms)),
            applied: LogIndex(applied))
    }

    /// Returns consecutive entries with the given terms, following `anchor`.
    static func entries(
        _ terms: [UInt64], after anchor: LogAnchor = .zero, text: String = "x"
    ) -> [Entry] {
        var anchor = anchor
        return terms.map { term in
            let entry = Entry(
                after: anchor, term: Term(term), kind: .command, payload: Array(text.utf8))
            anchor = entry.anchor
            return entry
        }
    }

    mutating func receive(_ body: RaftMessage.Body, from: UInt32, term: UInt64) {
        self.replica.step(
            .message(RaftMessage(term: Term(term), from: NodeID(from), body: body)))
    }

    mutating func accept(_ match: UInt64, from: UInt32) {
        self.receive(
            .appendAccepted(AppendAccepted(match: LogIndex(match))), from: from,
            term: self.replica.term.rawValue)
    }

    /// Delivers a heartbeat response.
    mutating func answer(mayTakeOver: Bool = true, from: UInt32) {
        self.receive(
            .heartbeatResponse(HeartbeatResponse(readPosition: 0, mayTakeOver: mayTakeOver)),
            from: from, term: self.replica.term.rawValue)
    }

    mutating func append(
        _ entries: [Entry], after previous: LogAnchor = .zero, commit: UInt64 = 0,
        from: UInt32 = 2, term: UInt64
    ) {
        self.receive(
            .append(Append(previous: previous, entries: entries, commit: LogIndex(commit))),
            from: from, term: term)
    }

    /// Drains the effects and reports the write as durable.
    @discardableResult
    mutating func settle() -> Effects {
        let effects = self.replica.drain()
        if let write = effects.write { self.replica.step(.persisted(write.token)) }
        return effects
    }

    /// Elects the replica in its next term, with the vote of node 2 (and 3, in a group of five).
    /// Its no-op is durable only locally.
    mutating func lead() {
        let voters: [UInt32] = self.replica.configuredVoters > 3 ? [2, 3] : [2]
        self.replica.step(.campaign)
        let campaign = self.replica.term.next
        for voter in voters {
            self.receive(
                .preVoteResponse(PreVoteResponse(campaignTerm: campaign, granted: true)),
                from: voter, term: self.replica.term.rawValue)
        }
        self.settle()
        for voter in voters {
            self.receive(
                .voteResponse(VoteResponse(granted: true)), from: voter, term: campaign.rawValue)
        }
        self.settle()
    }

    mutating func tick(_ count: Int) {
        for _ in 0..<count { self.replica.step(.tick) }
    }
}

extension RaftReplica {
    fileprivate var configuredVoters: Int { self.status.voters.count }
}

extension Effects {
    /// All messages, including those that wait for the write.
    var allMessages: [RaftMessage.Body] {
        (self.heartbeats + self.messages + (self.write?.messages ?? [])).map(\.message.body)
    }

    func appends(to node: UInt32) -> [Append] {
        self.messages.compactMap { outgoing in
            guard outgoing.to == NodeID(node), case .append(let append) = outgoing.message.body
            else { return nil }
            return append
        }
    }
}
