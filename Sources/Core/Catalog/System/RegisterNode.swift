import OrderedStorage
import Placement
import Primitives
import Wire

/// Adds a node, or changes an existing node's state or cache site. A new node's ID must exceed
/// every ID used before. Removal is permanent.
@Wire public struct RegisterNode: Command {
    public static let rules = CommandRules(
        tag: 176, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") public let record: NodeRecord

    public enum Outcome: UInt8, CommandOutcome {
        case nodeRegistered = 67
        /// The ID belongs to another node, or doesn't exceed every ID used before.
        case nodeIdentityUsed = 68
        /// The node was removed permanently.
        case nodeRemoved = 77
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var record = self.record
        if let known = try entry.view.node(record.id) {
            // The other fields may have changed since the operator read the record.
            record = known.with(self.record.descriptor.state)
            record.cacheSite = self.record.cacheSite
            guard !known.isRemoved || record == known else { return .nodeRemoved }
            // Two operators adding nodes concurrently may have picked the same ID.
            guard known.address == self.record.address, known.roles == self.record.roles,
                known.descriptor.zone == self.record.descriptor.zone
            else { return .nodeIdentityUsed }
            guard record != known else { return .nodeRegistered }
            // A removed node may keep the ACME keys that it had, so they must be replaced.
            if record.isRemoved { try entry.system.exposeACMEKeys(to: record.roles) }
        } else {
            guard record.id > (try entry.view.maxNodeID()) else { return .nodeIdentityUsed }
            entry.system.setMaxNodeID(record.id)
        }
        try entry.system.setNodes([record])
        return .nodeRegistered
    }
}
