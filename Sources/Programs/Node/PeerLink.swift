import Primitives
import Telemetry

/// The state of this node's link to a peer, for `/status` and `/metrics`.
package struct PeerLink: Equatable, Sendable {
    /// The raw values are those of `holdfast_peer_link_state`.
    package enum State: Int64, Sendable {
        case up = 1
        /// Heartbeats stall repeatedly. Only links between meta nodes carry them.
        case lossy = 2
        /// The connection was lost or could not be established, and is being redialed.
        case down = 3
    }

    package let node: NodeID
    package let state: State

    package init(node: NodeID, state: State) {
        self.node = node
        self.state = state
    }

    /// Returns the links in the Prometheus text format. They aren't in the node's registry, where
    /// the series of a removed peer would remain.
    static func exposition(of links: [PeerLink]) -> String {
        let registry = MetricsRegistry()
        for link in links {
            registry.gauge(
                "holdfast_peer_link_state", ["peer": "\(link.node)"],
                help: "The link to another node. 1: up; 2: lossy; 3: down."
            ).set(link.state.rawValue)
        }
        return registry.exposition
    }
}
