import Primitives

/// A message from one replica of a group to another. The transport's envelope names the group.
package struct RaftMessage: Hashable, Sendable {
    /// The sender's current term.
    package let term: Term
    package let from: NodeID
    package let body: Body

    package init(term: Term, from: NodeID, body: Body) {
        self.term = term
        self.from = from
        self.body = body
    }

    package enum Body: Hashable, Sendable {
        /// Asks whether the receiver would vote for the sender in the next term (Raft thesis §9.6).
        case preVoteRequest(VoteRequest)
        case preVoteAnswer(PreVoteAnswer)
        /// Asks for a vote in the sender's term (thesis §3.4).
        case voteRequest(VoteRequest)
        case voteAnswer(VoteAnswer)
        case append(Append)
        case appendAccepted(AppendAccepted)
        case appendRefused(AppendRefused)
        case heartbeat(Heartbeat)
        case heartbeatAnswer(HeartbeatAnswer)
        /// Asks the receiver to stand for election at once, because the leader hands over (thesis
        /// §3.10). If it won't, it says so at once in a heartbeat's answer.
        case timeoutNow
        /// Answers a request from an older term, which is over.
        case newerTerm
        /// Offers a state to a follower whose log ends before the leader's begins (thesis §5). This
        /// has no answer. A follower that has such a state, from any source, accepts the next
        /// append.
        case snapshotOffer(SnapshotOffer)
    }

    /// Whether this is a heartbeat or its answer. They are sent separately from data, combined for
    /// all groups of two nodes, and never wait for it.
    package var isHeartbeat: Bool {
        switch self.body {
        case .heartbeat, .heartbeatAnswer: true
        case .preVoteRequest, .preVoteAnswer, .voteRequest, .voteAnswer, .append, .appendAccepted,
            .appendRefused, .timeoutNow, .newerTerm, .snapshotOffer:
            false
        }
    }
}

package struct VoteRequest: Hashable, Sendable {
    /// The candidate's last entry.
    package let last: LogPosition
    /// The leader asked for this election. So voters answer although they hear from a leader.
    package let isHandover: Bool

    package init(last: LogPosition, isHandover: Bool) {
        self.last = last
        self.isHandover = isHandover
    }
}

package struct PreVoteAnswer: Hashable, Sendable {
    /// The term in which the asking replica would stand for election.
    package let campaignTerm: Term
    package let granted: Bool

    package init(campaignTerm: Term, granted: Bool) {
        self.campaignTerm = campaignTerm
        self.granted = granted
    }
}

package struct VoteAnswer: Hashable, Sendable {
    package let granted: Bool

    package init(granted: Bool) { self.granted = granted }
}

/// Entries for a follower's log (AppendEntries, Raft thesis §3.5).
package struct Append: Hashable, Sendable {
    package let previous: LogAnchor
    /// Consecutive entries that directly follow `previous`. At most the configured bytes, or one
    /// entry.
    package let entries: [Entry]
    /// The leader's commit index.
    package let commit: LogIndex

    package init(previous: LogAnchor, entries: [Entry], commit: LogIndex) {
        self.previous = previous
        self.entries = entries
        self.commit = commit
    }

    /// The index up to which both logs are equal once the append is accepted.
    package var last: LogIndex { self.entries.last?.index ?? self.previous.index }
}

/// Says that the follower's log is durable, and equal to the leader's, up to `match`.
package struct AppendAccepted: Hashable, Sendable {
    package let match: LogIndex

    package init(match: LogIndex) { self.match = match }
}

/// Says that the follower doesn't have the entry before those of an append.
package struct AppendRefused: Hashable, Sendable {
    /// The index of the entry before those of the refused append. It identifies the append.
    package let previous: LogIndex
    /// The highest position in the follower's log, at or below `previous`, whose term is not above
    /// that of the append's previous entry. Entries after it can't match, so the leader skips whole
    /// terms.
    package let hint: LogPosition
    /// The follower's storage has lost entries. It no longer has what it acknowledged after the
    /// hint.
    package let hasLostEntries: Bool

    package init(previous: LogIndex, hint: LogPosition, hasLostEntries: Bool = false) {
        self.previous = previous
        self.hint = hint
        self.hasLostEntries = hasLostEntries
    }
}

/// Says that the sender still leads.
package struct Heartbeat: Hashable, Sendable {
    /// The commit index, but not above the index up to which the receiver is known to have the log.
    package let commit: LogIndex
    /// The chain hash of the leader's log at `commit`. Nil if that entry is not in memory. If the
    /// receiver has another hash there, one of the two logs is damaged.
    package let chain: UInt64?
    /// The highest read position that waits to be confirmed.
    package let readPosition: UInt64
    /// Whether the leader waits for the answer, because a read or entries that the receiver lacks
    /// depend on it. Other answers may wait until the receiver has something else to send.
    package let isUrgent: Bool

    package init(
        commit: LogIndex, chain: UInt64? = nil, readPosition: UInt64, isUrgent: Bool = true
    ) {
        self.commit = commit
        self.chain = chain
        self.readPosition = readPosition
        self.isUrgent = isUrgent
    }
}

package struct HeartbeatAnswer: Hashable, Sendable {
    /// The read position of the heartbeat.
    package let readPosition: UInt64
    /// Whether the sender would stand for election at once if it was asked to: see `timeoutNow`.
    package let mayTakeOver: Bool

    package init(readPosition: UInt64, mayTakeOver: Bool) {
        self.readPosition = readPosition
        self.mayTakeOver = mayTakeOver
    }
}

/// A state of the group that the sender holds ready to be fetched.
package struct SnapshotOffer: Hashable, Sendable {
    /// Identifies the state at its sender.
    package let snapshot: SnapshotID
    /// The last entry that is in it.
    package let anchor: LogAnchor

    package init(snapshot: SnapshotID, anchor: LogAnchor) {
        self.snapshot = snapshot
        self.anchor = anchor
    }
}

/// Identifies a snapshot among all that its node has ever made.
package struct SnapshotID: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: UInt64
    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
    package var description: String { "\(self.rawValue)" }
}
