/// Decides from the nodes' reports whether the cluster is degraded, and why.
package struct ClusterHealth: Sendable {
    /// A node's condition. The raw values appear in `holdfast status --json`.
    package enum State: String, Encodable, Sendable {
        case up
        /// It has not joined the cluster since it started.
        case joining
        /// It is cut off from most of its peers, although they are not known to be down.
        case unreachable
        /// It cannot reach most of its peers, whose admin ports don't respond either.
        case isolated
        /// Its admin port does not respond.
        case down
    }

    private struct Link {
        let from: UInt32
        let to: UInt32
        let state: NodeStatus.Link.State
    }

    private let results: [NodeStatusResult]
    private let statuses: [NodeStatus]
    private let links: [Link]

    package init(_ results: [NodeStatusResult]) {
        self.results = results
        self.statuses = results.compactMap(\.status)
        self.links = self.statuses.flatMap { status in
            (status.links ?? []).map { Link(from: status.node, to: $0.node, state: $0.state) }
        }
    }

    package var isDegraded: Bool { !self.problems.isEmpty }

    /// The reasons why the cluster is degraded, one phrase each.
    package var problems: [String] {
        let states = self.results.map(self.state)
        let groups = self.statuses.flatMap { $0.groups ?? [] }
        let repairs = self.statuses.flatMap { $0.repairs ?? [] }
        let counts = [
            (states.count { $0 == .down }, "node", "down"),
            (states.count { $0 == .unreachable }, "node", "unreachable"),
            (states.count { $0 == .joining }, "node", "joining"),
            (self.pairCount(.down), "link", "broken"),
            (self.pairCount(.lossy), "link", "lossy"),
            (self.leaderlessGroups.count, "group", "without a leader"),
            (groups.count { $0.recovering != nil }, "log", "recovering"),
            (self.statuses.count { ($0.disk?.space ?? "ample") != "ample" }, "disk", "nearly full"),
        ]
        var problems = counts.filter { $0.0 > 0 }.map { count, noun, condition in
            "\(count) \(noun)\(count == 1 ? "" : "s") \(condition)"
        }
        if repairs.contains(where: { $0.copiesPending > 0 || $0.chunksWithoutCopy > 0 }) {
            problems.append("copies missing")
        }
        if Set(self.statuses.map(\.cluster)).count > 1 { problems.append("different clusters") }
        return problems
    }

    // MARK: Nodes

    package func state(of result: NodeStatusResult) -> State {
        guard let status = result.status else { return .down }
        let own = self.links.filter { $0.from == status.node }
        func isMostlyBroken(_ links: [Link]) -> Bool {
            2 * links.count { $0.state == .down } > links.count
        }
        if isMostlyBroken(own) {
            return isMostlyBroken(own.filter { !self.isDown($0.to) }) ? .unreachable : .isolated
        }
        return status.ready == false ? .joining : .up
    }

    /// Returns whether a node is presumably one of those whose admin ports did not respond.
    private func isDown(_ node: UInt32) -> Bool {
        self.statuses.count < self.results.count && !self.statuses.contains { $0.node == node }
    }

    // MARK: Links

    /// Returns, for each node that reports links in this state, the peers at their other ends.
    /// Links to nodes that are down are left out, because those are reported as down.
    func peers(withLinks state: NodeStatus.Link.State) -> [(node: UInt32, peers: [UInt32])] {
        let links = self.links.filter { $0.state == state && !self.isDown($0.to) }
        return Set(links.map(\.from)).sorted().map { node in
            (node, Set(links.filter { $0.from == node }.map(\.to)).sorted())
        }
    }

    private func pairCount(_ state: NodeStatus.Link.State) -> Int {
        let pairs = self.peers(withLinks: state).flatMap { node, peers in
            peers.map { Set([node, $0]) }
        }
        return Set(pairs).count
    }

    // MARK: Groups

    /// The groups for which no responding node knows a leader, sorted.
    var leaderlessGroups: [UInt32] {
        Set(self.statuses.flatMap { $0.groups ?? [] }.map(\.group))
            .filter { self.leader(of: $0) == nil }.sorted()
    }

    /// Returns a group's leader as reported by itself, or by a follower if the leader didn't
    /// respond.
    func leader(of group: UInt32) -> UInt32? {
        let all = self.statuses.flatMap { status in
            (status.groups ?? []).filter { $0.group == group }
                .map { (node: status.node, group: $0) }
        }
        let latest = all.filter { $0.group.term == all.map(\.group.term).max() }
        return latest.first { $0.group.role == "leader" }?.node
            ?? latest.compactMap(\.group.leader).first { leader in
                leader != 0 && !self.statuses.contains { $0.node == leader }
            }
    }
}
