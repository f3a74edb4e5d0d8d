import Primitives

/// The state that a replica must persist besides its log (Raft thesis figure 3.1).
@Memberwise public struct HardState: Hashable, Sendable {
    public let term: Term
    /// The candidate that the replica voted for in `term`.
    public let vote: NodeID?
    /// The highest index known to be committed. It is only written along with other changes; a
    /// stale value at startup costs only a repeated message.
    public let commit: LogIndex
    /// The position where the log ended before storage lost entries, or `nil` if the log is intact.
    /// See `RaftReplica+Recovery.swift`.
    public private(set) var recoveryTarget: LogPosition?

    /// The hard state of a new replica.
    public static let initial = HardState(term: .zero, vote: nil, commit: .zero)
}

/// The log as read from storage at startup.
@Memberwise public struct RestoredLog: Hashable, Sendable {
    /// The last compacted entry, or zero if there is none.
    public let truncated: LogAnchor
    /// The entry before the first of `entries`. It lies between `truncated` and the last applied
    /// entry, inclusive.
    public let before: LogAnchor
    /// All stored entries after `before`. The caller must have verified that they are consecutive.
    public let entries: [Entry]

    /// The log of a new replica.
    public static let empty = RestoredLog(truncated: .zero, before: .zero, entries: [])
}
