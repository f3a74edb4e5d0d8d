import OrderedStorage
import Placement
import Primitives
import Wire

/// Changes the records of several nodes at once, so that no layout follows only some changes.
@Wire public struct UpdateNodes: Command {
    public static let rules = CommandRules(
        tag: 179, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.nodes) public let updates: [NodeID: NodeUpdate]

    public enum Outcome: UInt8, CommandOutcome {
        case nodesUpdated = 179
        /// A node is unknown or removed, or a weight is out of range. Nothing changed.
        case nodeUpdateRefused = 180
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var changed: [NodeRecord] = []
        for (node, update) in self.updates.sorted(by: { $0.key < $1.key }) {
            guard let known = try entry.view.node(node), !known.isRemoved else {
                return .nodeUpdateRefused
            }
            var record = known
            switch update {
            case .zone(let zone): record.descriptor = known.descriptor.with(zone: zone)
            case .weight(let weight):
                guard 1...NodeDescriptor.weightLimit ~= weight else { return .nodeUpdateRefused }
                record.descriptor = known.descriptor.with(weight: weight)
            case .pause(let end): record.pausedUntil = end
            case .resume: record.pausedUntil = nil
            case .zoneDown(let isDown): record.isZoneDown = isDown
            }
            if record != known { changed.append(record) }
        }
        if !changed.isEmpty { try entry.system.setNodes(changed) }
        return .nodesUpdated
    }
}

/// A new value for one field of a `NodeRecord`.
@Wire public enum NodeUpdate: WireMessage, Equatable {
    @Tag(1) @Limit(NodeDescriptor.zoneLimitBytes) case zone(String)
    @Tag(2) case weight(UInt32)
    @Tag(3) case pause(until: Timestamp)
    @Tag(4) case resume
    @Tag(5) case zoneDown(Bool)
}
