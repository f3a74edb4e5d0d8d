import Primitives

/// The faults that are in effect at one moment. The initial value has none.
package struct NetworkState: Equatable, Sendable {
    /// One direction between two nodes, whichever of them opened the connection.
    @Memberwise package struct PeerLink: Hashable, Sendable {
        package let from: NodeID
        package let to: NodeID

        var reversed: PeerLink { PeerLink(from: self.to, to: self.from) }

        /// Returns all links between `nodes`, in a fixed order.
        package static func all(among nodes: [NodeID]) -> [PeerLink] {
            nodes.flatMap { from in nodes.filter { $0 != from }.map { PeerLink(from: from, to: $0) }
            }
        }
    }

    package var cut: Set<PeerLink> = []
    package var delays: [PeerLink: Duration] = [:]
    /// The node that has been killed (SIGKILL).
    package var killed: NodeID?
    /// The node that has been paused (SIGSTOP).
    package var paused: NodeID?

    package init() {}

    /// Cuts both directions between each of `some` and each of `others`.
    package init(separating some: some Sequence<NodeID>, from others: some Collection<NodeID>) {
        let links = some.flatMap { from in others.map { PeerLink(from: from, to: $0) } }
        self.cut = Set(links + links.map(\.reversed))
    }

    /// Whether both directions pass, as they must for a connection to be opened or refused.
    package func connects(_ link: PeerLink) -> Bool {
        !self.cut.contains(link) && !self.cut.contains(link.reversed)
    }
}
