public import Primitives

/// Decides whether a write's copies are in enough zones to acknowledge it: two, unless group 0 has
/// committed that the stores of all other zones are down.
public struct ZoneRule: Sendable {
    private let layout: Layout
    public let down: Set<NodeID>

    public init(_ layout: Layout, down: Set<NodeID>) {
        self.layout = layout
        self.down = down
    }

    public func allows(_ holders: [NodeID]) -> Bool {
        // Three stores settle for any two, so that each of them can be restarted.
        if self.layout.minCopies < 3 { return true }
        let zones = self.layout.zones(of: holders)
        if zones.count > 1 { return true }
        let up = self.layout.nodes.lazy.filter { $0.state == .active && !self.down.contains($0.id) }
        let zone = zones.first ?? up.first?.zone
        return up.allSatisfy { $0.zone == zone }
    }
}
