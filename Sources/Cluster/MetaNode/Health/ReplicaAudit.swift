import Consensus
import Primitives
import Wire

/// Sixteen bytes that identify everything that a replica has applied up to an index, and everything
/// in its log up to there. They are equal on all replicas of a group, unless one of them is wrong:
/// because of a bad disk, bad memory, or code that does not do the same everywhere.
package struct ReplicaDigest: Hashable, Sendable {
    /// See `AppliedPosition.digest`.
    package let state: UInt64
    /// See `Entry.chain`.
    package let log: UInt64

    package init(state: UInt64, log: UInt64) {
        self.state = state
        self.log = log
    }
}

/// A replica's digest at the last entry that it has applied, as heartbeats carry it.
package struct StateClaim: WireMessage, Equatable {
    package let group: GroupID
    package let applied: LogIndex
    package let digest: ReplicaDigest

    package init(group: GroupID, applied: LogIndex, digest: ReplicaDigest) {
        self.group = group
        self.applied = applied
        self.digest = digest
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.group.rawValue)
        writer.write(self.applied.rawValue)
        writer.write(self.digest.state)
        writer.write(self.digest.log)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.group = GroupID(try reader.read())
        self.applied = LogIndex(try reader.read())
        self.digest = ReplicaDigest(state: try reader.read(), log: try reader.read())
    }
}

/// Compares this node's replica of a group with the others, claim by claim. It is a pure decision.
///
/// No single node is believed. Every node compares the claims of the others with its own digest at
/// the same index. Only a majority of the voters that differs from its own replica proves that this
/// replica is wrong. A minority that differs is reported, and finds out by the same rule that it is
/// wrong. (If no majority agrees, no state can be trusted, and every node finds that out.)
package struct ReplicaAudit: Sendable {
    /// How many digests are kept, back from the last applied entry.
    package static let digestsRemembered = 4_096

    package enum Finding: Hashable, Sendable {
        case same
        /// The logs were equal, but the states made from them are not.
        case otherState(at: LogIndex)
        case otherLog(at: LogIndex)
    }

    package enum Standing: Hashable, Sendable {
        /// No majority contradicts this replica.
        case inOrder
        /// A majority holds another state. This replica answers no query, and has to fetch that
        /// state.
        case wrongState(at: LogIndex)
        /// A majority holds another log: this replica's log is damaged.
        case wrongLog(at: LogIndex)
    }

    /// The digest of the entry at index n is at n modulo `digestsRemembered`.
    private var digests: [ReplicaDigest?] = []
    private var first = LogIndex.zero
    private var last = LogIndex.zero
    /// Claims about entries that this replica has not applied yet, one of each node. A later claim
    /// does not replace an earlier one. Otherwise a replica that always lags a little would never
    /// be compared.
    private var open: [NodeID: (applied: LogIndex, digest: ReplicaDigest)] = [:]
    private var findings: [NodeID: Finding] = [:]

    package init() {}

    /// Starts with a state that was restored, or that came with a snapshot. Nothing before it is
    /// known.
    package mutating func begin(at applied: LogIndex, _ digest: ReplicaDigest?) {
        self = ReplicaAudit()
        self.last = applied
        self.first = applied
        guard let digest, applied > .zero else { return }
        self.remember(digest, at: applied)
    }

    /// This replica's own claim. Nil while there is nothing to claim.
    package var digest: (applied: LogIndex, digest: ReplicaDigest)? {
        self.digest(at: self.last).map { (self.last, $0) }
    }

    /// This replica has applied its next entry. Returns the nodes whose claims that has decided.
    package mutating func applied(_ digest: ReplicaDigest, at index: LogIndex) -> [NodeID] {
        invariant(index == self.last.next, "digests come in the order of the log")
        self.last = index
        self.remember(digest, at: index)
        let due = self.open.filter { $0.value.applied == index }.keys.sorted()
        return due.filter { node in
            guard let claim = self.open.removeValue(forKey: node) else { return false }
            return self.compare(claim.digest, at: index, of: node)
        }
    }

    /// Another replica claims a digest. Returns whether that changed the finding about it.
    package mutating func claimed(
        _ digest: ReplicaDigest, at index: LogIndex, by node: NodeID
    ) -> Bool {
        guard index > self.last else { return self.compare(digest, at: index, of: node) }
        if self.open[node] == nil { self.open[node] = (index, digest) }
        return false
    }

    /// A message proves that a replica holds another log. Returns whether that is news.
    package mutating func differs(inLogAt index: LogIndex, _ node: NodeID) -> Bool {
        self.found(.otherLog(at: index), of: node)
    }

    package func finding(of node: NodeID) -> Finding? { self.findings[node] }

    /// Whether a replica is not known to differ from this one, so that it may take over.
    package func isSound(_ node: NodeID) -> Bool { (self.findings[node] ?? .same) == .same }

    /// The nodes whose replicas differ, in order.
    package var differing: [NodeID] {
        self.findings.filter { $0.value != .same }.keys.sorted()
    }

    /// Whether a majority of `voters` contradicts this replica.
    package func standing(among voters: [NodeID]) -> Standing {
        let majority = voters.count / 2 + 1
        var (states, logs): ([LogIndex], [LogIndex]) = ([], [])
        for voter in voters {
            switch self.findings[voter] {
            case .otherState(let index): states.append(index)
            case .otherLog(let index): logs.append(index)
            case .same, nil: break
            }
        }
        if logs.count >= majority, let index = logs.min() { return .wrongLog(at: index) }
        if states.count + logs.count >= majority, let index = (states + logs).min() {
            return .wrongState(at: index)
        }
        return .inOrder
    }

    private mutating func compare(
        _ digest: ReplicaDigest, at index: LogIndex, of node: NodeID
    ) -> Bool {
        guard let own = self.digest(at: index) else { return false }
        let finding: Finding =
            if own.log != digest.log {
                .otherLog(at: index)
            } else if own.state != digest.state {
                .otherState(at: index)
            } else {
                .same
            }
        return self.found(finding, of: node)
    }

    /// Keeps the first index of a difference.
    private mutating func found(_ finding: Finding, of node: NodeID) -> Bool {
        switch (self.findings[node], finding) {
        case (.otherState, .otherState), (.otherLog, .otherLog), (.same, .same): return false
        case (_, _):
            let isNews = self.findings[node] != nil || finding != .same
            self.findings[node] = finding
            return isNews
        }
    }

    private mutating func remember(_ digest: ReplicaDigest, at index: LogIndex) {
        let place = Int(index.rawValue % UInt64(Self.digestsRemembered))
        if self.digests.count <= place {
            // It grows only as far as needed, so that an idle group needs little memory.
            self.digests.append(
                contentsOf: repeatElement(nil, count: place + 1 - self.digests.count))
        }
        self.digests[place] = digest
    }

    private func digest(at index: LogIndex) -> ReplicaDigest? {
        guard index >= self.first, index <= self.last, index > .zero,
            self.last.rawValue - index.rawValue < UInt64(Self.digestsRemembered)
        else { return nil }
        let place = Int(index.rawValue % UInt64(Self.digestsRemembered))
        return place < self.digests.count ? self.digests[place] : nil
    }
}
