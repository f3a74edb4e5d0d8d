import Primitives

/// The voters of a configuration. In a joint configuration, every decision needs a majority of both
/// the new and the old voters (Raft thesis §4.3).
public struct Quorum: Hashable, Sendable {
    /// The new voters, sorted.
    public let incoming: [NodeID]
    /// The old voters of a joint configuration, sorted. Otherwise empty.
    public let outgoing: [NodeID]

    public init(
        voters incoming: some Sequence<NodeID>, leaving outgoing: some Sequence<NodeID> = []
    ) {
        self.incoming = Set(incoming).sorted()
        self.outgoing = Set(outgoing).sorted()
    }

    /// All voters, sorted and without duplicates.
    public var members: [NodeID] {
        self.outgoing.isEmpty ? self.incoming : Set(self.incoming + self.outgoing).sorted()
    }

    public func contains(_ node: NodeID) -> Bool {
        self.incoming.contains(node) || self.outgoing.contains(node)
    }

    /// Returns the highest value that a quorum has reached, given each voter's `value`.
    public func reached<Value: Comparable>(_ value: (NodeID) -> Value) -> Value {
        let incoming = Self.reached(by: self.incoming, value)
        guard !self.outgoing.isEmpty else { return incoming }
        return min(incoming, Self.reached(by: self.outgoing, value))
    }

    private static func reached<Value: Comparable>(
        by voters: [NodeID], _ value: (NodeID) -> Value
    ) -> Value {
        let values = voters.map(value).sorted()
        // Of n ascending values, those from index (n - 1) / 2 on form a majority.
        return values[(values.count - 1) / 2]
    }

    /// The state of a vote.
    public enum Verdict: Sendable {
        case won
        case lost
        case open
    }

    /// Returns the result of an election so far. `answer` returns a voter's vote, or `nil` if it
    /// has not voted.
    public func verdict(_ answer: (NodeID) -> Bool?) -> Verdict {
        let incoming = Self.verdict(of: self.incoming, answer)
        guard !self.outgoing.isEmpty else { return incoming }
        switch (incoming, Self.verdict(of: self.outgoing, answer)) {
        case (.won, .won): return .won
        case (.lost, _), (_, .lost): return .lost
        case (.open, _), (_, .open): return .open
        }
    }

    private static func verdict(of voters: [NodeID], _ answer: (NodeID) -> Bool?) -> Verdict {
        let majority = voters.count / 2 + 1
        let answers = voters.map(answer)
        let granted = answers.count { $0 == true }
        let refused = answers.count { $0 == false }
        if granted >= majority { return .won }
        return voters.count - refused < majority ? .lost : .open
    }
}
