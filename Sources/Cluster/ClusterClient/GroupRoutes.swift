import Catalog
import Primitives

/// Caches the route to each group's presumed leader, and picks a node when there is none. A pure
/// value.
package struct GroupRoutes: Sendable {
    /// The path of one call.
    @Memberwise package struct Route: Equatable, Sendable {
        /// The node that should answer.
        @Label("_") package let node: NodeID
        /// The voter that forwards the call, or `nil` to call `node` directly.
        @Label("via") package private(set) var forwarder: NodeID?

        /// The node to which the caller connects.
        package var firstHop: NodeID { self.forwarder ?? self.node }
    }

    private var metaNodes: [NodeID]
    /// The nodes that may lead. The group table names the desired voters, and a node that is no
    /// longer among them leads until another has taken over.
    private var possibleLeaders: Set<NodeID>
    private let local: NodeID
    private var replicas: [GroupID: [NodeID]] = [:]
    private var leaders: [GroupID: Route] = [:]
    /// The round-robin position for groups without a known leader.
    private var turn = 0
    /// The voters that did not respond to a direct call, and haven't since.
    private var suspects: Set<NodeID> = []

    /// - Parameters:
    ///   - metaNodes: All voters in ascending order. Must not be empty.
    ///   - local: This node, which is tried first.
    package init(metaNodes: [NodeID], local: NodeID) {
        invariant(!metaNodes.isEmpty, "a cluster has meta nodes")
        self.local = local
        self.metaNodes = Self.ordered(metaNodes, local)
        self.possibleLeaders = Set(metaNodes)
    }

    private static func ordered(_ metaNodes: [NodeID], _ local: NodeID) -> [NodeID] {
        metaNodes.filter { $0 == local } + metaNodes.filter { $0 != local }
    }

    /// Replaces the voters. An empty list is ignored.
    ///
    /// - Parameter standbys: Other nodes with the meta role, which are called if a hint names them.
    package mutating func metaNodesChanged(to metaNodes: [NodeID], standbys: [NodeID] = []) {
        guard !metaNodes.isEmpty else { return }
        let possible = Set(metaNodes + standbys)
        self.metaNodes = Self.ordered(metaNodes, self.local)
        self.possibleLeaders = possible
        self.leaders = self.leaders.filter {
            possible.contains($0.value.node) && possible.contains($0.value.firstHop)
        }
        self.suspects.formIntersection(possible)
    }

    /// Limits the search for each group's leader to the group's own set.
    package mutating func groupsChanged(to groups: [GroupDescriptor]) {
        for group in groups { self.replicas[group.id] = Self.ordered(group.replicas, self.local) }
    }

    // MARK: Leaders

    /// Returns a group's presumed leader, if any.
    package func leader(of group: GroupID) -> NodeID? { self.leaders[group]?.node }

    /// Returns the route for the next call, avoiding suspects if possible.
    package func route(to group: GroupID) -> Route {
        if let leader = self.leaders[group] { return leader }
        let own = (self.replicas[group] ?? []).filter(self.possibleLeaders.contains)
        // If the whole set is silent, the table may be outdated.
        let nodes = own.allSatisfy(self.isSuspect) ? self.metaNodes : own
        let order = nodes.indices.lazy.map { nodes[(self.turn + $0) % nodes.count] }
        return Route(order.first { !self.isSuspect($0) } ?? nodes[self.turn % nodes.count])
    }

    /// Records that the route's node answered as the leader.
    package mutating func answered(_ route: Route, for group: GroupID) {
        self.responded(route.firstHop)
        // A suspect has answered only through the forwarder, so later calls must take that path.
        self.leaders[group] = self.isSuspect(route.node) ? route : Route(route.node)
    }

    /// Records that the route's node is not the leader.
    ///
    /// If its hint names a suspect, either that node has stopped and its followers haven't noticed,
    /// or only the link to it is broken. The sender of the hint can tell, so it is asked to
    /// forward.
    ///
    /// - Returns: Whether the hint is followed.
    package mutating func refused(_ route: Route, for group: GroupID, hint: NodeID?) -> Bool {
        self.responded(route.firstHop)
        guard let hint, hint != route.node, self.possibleLeaders.contains(hint),
            !self.isSuspect(hint) || route.firstHop != self.local
        else {
            self.failed(route, for: group)
            return false
        }
        self.leaders[group] = Route(hint, via: self.isSuspect(hint) ? route.firstHop : nil)
        return true
    }

    /// Records that a call failed.
    package mutating func failed(_ route: Route, for group: GroupID) {
        if self.leaders[group] == route { self.leaders[group] = nil }
        self.turn += 1
    }

    // MARK: Suspects

    package func isSuspect(_ node: NodeID) -> Bool { self.suspects.contains(node) }

    /// Records that a direct call to `node` timed out or could not connect.
    ///
    /// - Returns: Whether it is a new suspect, which the caller must ping until it responds.
    package mutating func suspect(_ node: NodeID) -> Bool {
        guard node != self.local, self.possibleLeaders.contains(node) else { return false }
        self.leaders = self.leaders.filter { $0.value.firstHop != node }
        return self.suspects.insert(node).inserted
    }

    /// Records that `node` responded to a direct call. Calls to it are no longer forwarded.
    package mutating func responded(_ node: NodeID) {
        guard self.suspects.remove(node) != nil else { return }
        self.leaders = self.leaders.mapValues { $0.node == node ? Route(node) : $0 }
    }
}
