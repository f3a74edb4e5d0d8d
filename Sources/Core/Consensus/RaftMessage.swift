import Primitives
import Wire

/// A message between the replicas of a group. The transport's envelope identifies the group.
@Memberwise public struct RaftMessage: Hashable, Sendable {
    /// The sender's current term.
    public let term: Term
    public let from: NodeID
    public let body: Body

    /// The type and payload of a message.
    public enum Body: Hashable, Sendable {
        /// Asks whether the receiver would vote for the sender in the next term (Raft thesis §9.6).
        case preVoteRequest(VoteRequest)
        case preVoteResponse(PreVoteResponse)
        /// Requests a vote in the sender's term (RequestVote, thesis §3.4).
        case voteRequest(VoteRequest)
        case voteResponse(VoteResponse)
        case append(Append)
        case appendAccepted(AppendAccepted)
        case appendRejected(AppendRejected)
        case heartbeat(Heartbeat)
        case heartbeatResponse(HeartbeatResponse)
        /// Tells the target of a leadership transfer to campaign immediately (thesis §3.10). It
        /// declines by sending a heartbeat response.
        case timeoutNow
        /// Tells the sender of a request from an older term about the current one.
        case newerTerm
        /// Offers a snapshot to a follower whose log ends before the leader's begins (thesis §5).
        /// There is no response: once the follower has a snapshot, from any source, it accepts the
        /// next append.
        case snapshotOffer(SnapshotOffer)
        case logSummary(LogSummary)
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
@Memberwise public struct LogSummary: Hashable, Sendable {
    public let committed: LogPosition
    public let last: LogPosition
    public let wantsReply: Bool
}

/// A candidate's request for a vote or pre-vote (Raft thesis §3.4, §9.6).
@Memberwise public struct VoteRequest: Hashable, Sendable {
    /// The position of the candidate's last entry.
    public let last: LogPosition
    /// Whether the election is a leadership transfer, in which voters respond despite having an
    /// active leader.
    public let isTransfer: Bool
}

/// The response to a pre-vote request (Raft thesis §9.6).
@Memberwise public struct PreVoteResponse: Hashable, Sendable {
    /// The term in which the pre-candidate would campaign.
    public let campaignTerm: Term
    public let granted: Bool
}

/// The response to a vote request.
public struct VoteResponse: Hashable, Sendable {
    public let granted: Bool

    public init(granted: Bool) { self.granted = granted }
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
public struct AppendAccepted: Hashable, Sendable {
    public let match: LogIndex

    public init(match: LogIndex) { self.match = match }
}

/// A response stating that the follower lacks the entry that precedes an append.
@Memberwise public struct AppendRejected: Hashable, Sendable {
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
@Memberwise public struct Heartbeat: Hashable, Sendable {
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
@Memberwise public struct HeartbeatResponse: Hashable, Sendable {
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
