import Primitives

/// What a replica must persist besides its log (Raft thesis figure 3.1).
package struct HardState: Hashable, Sendable {
    package let term: Term
    /// The candidate for which the replica voted in `term`.
    package let vote: NodeID?
    /// The highest index that is known to be committed. It is only written with other changes. If
    /// it is too low at start, this costs only a repeated message.
    package let commit: LogIndex
    /// Where the log ended before its storage lost entries of it: the replica is *recovering* (see
    /// `RaftReplica+Recovery`). Nil while the log is whole.
    package let remembered: LogPosition?

    package init(term: Term, vote: NodeID?, commit: LogIndex, remembered: LogPosition? = nil) {
        self.term = term
        self.vote = vote
        self.commit = commit
        self.remembered = remembered
    }

    /// The hard state of a replica that starts for the first time.
    package static let initial = HardState(term: .zero, vote: nil, commit: .zero)
}

/// The log as its storage has it at start.
package struct RestoredLog: Hashable, Sendable {
    /// The last entry that was truncated away; zero if none was.
    package let truncated: LogAnchor
    /// The entry before the first of `entries`. It is not before `truncated`, and not after the
    /// last applied entry.
    package let before: LogAnchor
    /// All stored entries after `before`. The caller has checked that they are consecutive.
    package let entries: [Entry]

    package init(truncated: LogAnchor, before: LogAnchor, entries: [Entry]) {
        self.truncated = truncated
        self.before = before
        self.entries = entries
    }

    /// The log of a replica that starts for the first time.
    package static let empty = RestoredLog(truncated: .zero, before: .zero, entries: [])
}
