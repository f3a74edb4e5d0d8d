import Consensus
import Primitives
import Wire

/// Hashes of a replica's state and log up to an index. They are equal on all replicas, unless a bad
/// disk, bad memory or nondeterministic code has corrupted one.
@Wire package struct ReplicaDigest: WireMessage, Hashable {
    /// See `AppliedPosition.digest`.
    package let state: UInt64
    /// See `Entry.chain`.
    package let log: UInt64
}

/// A replica's digest at its applied index, as sent with heartbeats. The type's name is
/// recorded in `Tests/Formats`; it has nothing to do with a drive's claims.
@Wire package struct StateClaim: WireMessage, Equatable {
    package let group: GroupID
    package let applied: LogIndex
    package let digest: ReplicaDigest
}

/// Compares a replica's digests with those that its peers report. A pure value.
///
/// Only a differing majority of the voters proves this replica wrong. A differing minority is
/// logged, and detects its own divergence by the same rule. If no majority agrees, every node
/// concludes that its state cannot be trusted.
package struct ReplicaAgreement: Sendable {
    /// The number of recent digests kept.
    package static let digestsRemembered = 4_096

    /// The result of a comparison with one peer.
    package enum Finding: Hashable, Sendable {
        case same
        /// The logs match, but the states differ.
        case otherState(at: LogIndex)
        case otherLog(at: LogIndex)
    }

    /// What the comparisons imply about this replica.
    package enum Verdict: Hashable, Sendable {
        /// No majority contradicts this replica.
        case consistent
        /// A majority has a different state. This replica must stop serving and fetch a snapshot.
        case wrongState(at: LogIndex)
        /// A majority has a different log, so this one is corrupt.
        case wrongLog(at: LogIndex)
    }

    /// A ring buffer, indexed by log index modulo `digestsRemembered`.
    private var digests: [ReplicaDigest?] = []
    private var first = LogIndex.zero
    private var last = LogIndex.zero
    /// Each peer's oldest report about an entry not yet applied here. Later reports don't replace
    /// it, or a replica that always lags would never be compared.
    private var open: [NodeID: (applied: LogIndex, digest: ReplicaDigest)] = [:]
    private var findings: [NodeID: Finding] = [:]

    package init() {}

    /// Resets the comparison after a restore or a snapshot.
    package mutating func begin(at applied: LogIndex, _ digest: ReplicaDigest?) {
        self = ReplicaAgreement()
        self.last = applied
        self.first = applied
        guard let digest, applied > .zero else { return }
        self.remember(digest, at: applied)
    }

    /// This replica's latest digest, if it has one.
    package var digest: (applied: LogIndex, digest: ReplicaDigest)? {
        self.digest(at: self.last).map { (self.last, $0) }
    }

    /// Records the next entry's digest. Returns the peers whose finding changed as a result.
    package mutating func applied(_ digest: ReplicaDigest, at index: LogIndex) -> [NodeID] {
        invariant(index == self.last.next, "digests arrive in log order")
        self.last = index
        self.remember(digest, at: index)
        let due = self.open.filter { $0.value.applied == index }.keys.sorted()
        return due.filter { node in
            guard let report = self.open.removeValue(forKey: node) else { return false }
            return self.compare(report.digest, at: index, of: node)
        }
    }

    /// Records a peer's digest. Returns whether the finding about that peer changed.
    package mutating func reported(
        _ digest: ReplicaDigest, at index: LogIndex, by node: NodeID
    ) -> Bool {
        guard index > self.last else { return self.compare(digest, at: index, of: node) }
        if self.open[node] == nil { self.open[node] = (index, digest) }
        return false
    }

    /// Records proof that a peer's log differs. Returns whether the finding changed.
    package mutating func differs(inLogAt index: LogIndex, _ node: NodeID) -> Bool {
        self.found(.otherLog(at: index), of: node)
    }

    package func finding(of node: NodeID) -> Finding? { self.findings[node] }

    /// Returns whether a peer is not known to differ, so that it may take over as leader.
    package func isConsistent(_ node: NodeID) -> Bool { (self.findings[node] ?? .same) == .same }

    /// The peers whose replicas differ, sorted.
    package var differing: [NodeID] {
        self.findings.filter { $0.value != .same }.keys.sorted()
    }

    /// Returns whether a majority of `voters` contradicts this replica, and how.
    package func verdict(among voters: [NodeID]) -> Verdict {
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
        return .consistent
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

    /// Updates a finding, keeping the first index of a difference. Returns whether to report it.
    private mutating func found(_ finding: Finding, of node: NodeID) -> Bool {
        switch (self.findings[node], finding) {
        case (.otherState, .otherState), (.otherLog, .otherLog), (.same, .same): return false
        case (_, _):
            let hasChanged = self.findings[node] != nil || finding != .same
            self.findings[node] = finding
            return hasChanged
        }
    }

    private mutating func remember(_ digest: ReplicaDigest, at index: LogIndex) {
        let place = Int(index.rawValue % UInt64(Self.digestsRemembered))
        if self.digests.count <= place {
            // Grow lazily, so that an idle group uses little memory.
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
