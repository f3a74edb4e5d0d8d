import Primitives
import Wire

/// A message between the replicas of a group. The transport's envelope identifies the group.
@Wire public struct RaftMessage: WireMessage, Hashable {
    /// The maximum number of entries in one append.
    public static let maxEntries = 65_536

    /// The sender's current term.
    public let term: Term
    public let from: NodeID
    public let body: Body

    /// The type and payload of a message.
    @Wire public enum Body: WireMessage, Hashable {
        /// Asks whether the receiver would vote for the sender in the next term (Raft thesis §9.6).
        @Tag(1) case preVoteRequest(VoteRequest)
        @Tag(2) case preVoteResponse(PreVoteResponse)
        /// Requests a vote in the sender's term (RequestVote, thesis §3.4).
        @Tag(3) case voteRequest(VoteRequest)
        @Tag(4) case voteResponse(VoteResponse)
        @Tag(5) case append(Append)
        @Tag(6) case appendAccepted(AppendAccepted)
        @Tag(7) case appendRejected(AppendRejected)
        @Tag(8) case heartbeat(Heartbeat)
        @Tag(9) case heartbeatResponse(HeartbeatResponse)
        /// Tells the target of a leadership transfer to campaign immediately (thesis §3.10). It
        /// declines by sending a heartbeat response.
        @Tag(10) case timeoutNow
        /// Tells the sender of a request from an older term about the current one.
        @Tag(11) case newerTerm
        /// Offers a snapshot to a follower whose log ends before the leader's begins (thesis §5).
        /// There is no response: once the follower has a snapshot, from any source, it accepts the
        /// next append.
        @Tag(12) case snapshotOffer(SnapshotOffer)
        @Tag(13) case logSummary(LogSummary)
    }

    /// Whether this is a heartbeat or its response. These are coalesced across all groups that two
    /// nodes share, and never wait behind data.
    public var isHeartbeat: Bool {
        switch self.body {
        case .heartbeat, .heartbeatResponse: true
        case .preVoteRequest, .preVoteResponse, .voteRequest, .voteResponse, .append,
            .appendAccepted,
            .appendRejected, .timeoutNow, .newerTerm, .snapshotOffer, .logSummary:
            false
        }
    }
}

/// How far the sender's log reaches. A starting replica exchanges these with the voters.
@Wire public struct LogSummary: WireMessage, Hashable {
    public let committed: LogPosition
    public let last: LogPosition
    public let wantsReply: Bool
}

/// A candidate's request for a vote or pre-vote (Raft thesis §3.4, §9.6).
@Wire public struct VoteRequest: WireMessage, Hashable {
    /// The position of the candidate's last entry.
    public let last: LogPosition
    /// Whether the election is a leadership transfer, in which voters respond despite having an
    /// active leader.
    public let isTransfer: Bool
}

/// The response to a pre-vote request (Raft thesis §9.6).
@Wire public struct PreVoteResponse: WireMessage, Hashable {
    /// The term in which the pre-candidate would campaign.
    public let campaignTerm: Term
    public let granted: Bool
}

/// The response to a vote request.
@Wire public struct VoteResponse: WireMessage, Hashable {
    public let granted: Bool
}

/// An AppendEntries request (Raft thesis §3.5).
@Memberwise public struct Append: Hashable, Sendable {
    public let previous: LogAnchor
    /// Consecutive entries that directly follow `previous`: at most `RaftSettings.maxAppendBytes`,
    /// or a single entry.
    public let entries: [Entry]
    /// The leader's commit index.
    public let commit: LogIndex
    /// Whether the follower applies the committed entries now. Otherwise they wait for an append
    /// that says so, or for a heartbeat.
    public private(set) var isFlush: Bool = true

    /// The index through which both logs match once the append is accepted.
    public var last: LogIndex { self.entries.last?.index ?? self.previous.index }
}

/// A response stating that the follower's log is durable and matches the leader's through `match`.
@Wire public struct AppendAccepted: WireMessage, Hashable {
    public let match: LogIndex
}

/// A response stating that the follower lacks the entry that precedes an append.
@Wire public struct AppendRejected: WireMessage, Hashable {
    /// The index of the entry before the rejected append, which identifies the append.
    public let previous: LogIndex
    /// The follower's highest position at or below `previous` whose term is at most that of the
    /// append's previous entry. Later entries can't match, so the leader can skip whole terms.
    public let hint: LogPosition
    /// Whether the follower's storage has lost entries, including any that it acknowledged after
    /// `hint`.
    public private(set) var hasLostEntries: Bool = false
}

/// A message by which the leader maintains its leadership.
@Wire public struct Heartbeat: WireMessage, Hashable {
    /// The commit index, capped at the receiver's match index.
    public let commit: LogIndex
    /// The leader's chain hash at `commit`, or `nil` if that entry is not in memory. If the
    /// receiver's hash differs, one of the logs is corrupt.
    public private(set) var chain: UInt64?
    /// The highest read position awaiting confirmation.
    public let readPosition: UInt64
    /// Whether the leader is waiting for the response, because a read or a lagging log depends on
    /// it. Otherwise the response may be delayed until there is something else to send.
    public private(set) var isUrgent: Bool = true
}

/// A follower's acknowledgement of a heartbeat.
@Wire public struct HeartbeatResponse: WireMessage, Hashable {
    /// The read position of the heartbeat.
    public let readPosition: UInt64
    /// Whether the sender would campaign immediately on `timeoutNow`.
    public let mayTakeOver: Bool
}

/// A snapshot that can be fetched from the sender.
@Wire public struct SnapshotOffer: WireMessage, Hashable {
    /// The snapshot's ID at the sender.
    public let snapshot: SnapshotID
    /// The last entry included in the snapshot.
    public let anchor: LogAnchor
}

/// An identifier that is unique among all snapshots that a node has ever created.
@Wire public struct SnapshotID: WireMessage, Hashable, CustomStringConvertible {
    @Label("_") public let rawValue: UInt64
    public var description: String { "\(self.rawValue)" }
}
