import Primitives

/// Caches each group's presumed leader, and picks a node when it is unknown. A pure value.
package struct GroupRoutes: Sendable {
    private var metaNodes: [NodeID]
    private let local: NodeID
    private var leaders: [GroupID: NodeID] = [:]
    /// The round-robin position for groups without a known leader.
    private var turn = 0
    /// The nodes that timed out, and until when they are avoided.
    private var silentUntil: [NodeID: Instant] = [:]

    /// How long a node that timed out is avoided. An attempt times out after 1 s, and an election
    /// starts 1 to 2 s after a leader stops, usually soon after 1 s. A longer period would
    /// needlessly avoid a node that lost only one response.
    package static let silence: Duration = .milliseconds(600)

    /// - Parameters:
    ///   - metaNodes: All voters in ascending order. Must not be empty.
    ///   - local: This node, which is tried first.
    package init(metaNodes: [NodeID], local: NodeID) {
        invariant(!metaNodes.isEmpty, "a cluster has meta nodes")
        self.local = local
        self.metaNodes = Self.ordered(metaNodes, local)
    }

    private static func ordered(_ metaNodes: [NodeID], _ local: NodeID) -> [NodeID] {
        metaNodes.filter { $0 == local } + metaNodes.filter { $0 != local }
    }

    /// Replaces the voters. An empty list is ignored.
    package mutating func metaNodesChanged(to metaNodes: [NodeID]) {
        let ordered = Self.ordered(metaNodes, self.local)
        guard !ordered.isEmpty, ordered != self.metaNodes else { return }
        self.metaNodes = ordered
        self.leaders = self.leaders.filter { ordered.contains($0.value) }
    }

    /// Returns the node to call next, avoiding those that timed out recently if possible.
    package func target(of group: GroupID, at now: Instant) -> NodeID {
        if let leader = self.leaders[group] { return leader }
        let count = self.metaNodes.count
        let order = (0..<count).lazy.map { self.metaNodes[(self.turn + $0) % count] }
        return order.first { !self.isSilent($0, at: now) } ?? self.metaNodes[self.turn % count]
    }

    /// Records that `node` answered as the leader.
    package mutating func answered(_ node: NodeID, for group: GroupID) {
        self.leaders[group] = node
        self.silentUntil[node] = nil
    }

    /// Records that `node` is not the leader.
    ///
    /// - Returns: Whether its hint is followed. A hint at a node that timed out is not, because
    ///   followers keep naming a stopped leader until their election timeout.
    package mutating func refused(
        _ node: NodeID, for group: GroupID, hint: NodeID?, at now: Instant
    ) -> Bool {
        if let hint, hint != node, self.metaNodes.contains(hint), !self.isSilent(hint, at: now) {
            self.leaders[group] = hint
            return true
        }
        self.forget(node, for: group)
        return false
    }

    /// Records that a call to `node` failed.
    package mutating func failed(_ node: NodeID, for group: GroupID) {
        self.forget(node, for: group)
    }

    /// Records that a call to `node` timed out.
    package mutating func wasSilent(_ node: NodeID, for group: GroupID, at now: Instant) {
        self.silentUntil[node] = now + Self.silence
        self.forget(node, for: group)
    }

    private func isSilent(_ node: NodeID, at now: Instant) -> Bool {
        self.silentUntil[node].map { now < $0 } ?? false
    }

    private mutating func forget(_ node: NodeID, for group: GroupID) {
        if self.leaders[group] == node { self.leaders[group] = nil }
        self.turn += 1
    }
}
