package import OrderedStorage
internal import Placement
package import Primitives
internal import Wire

/// Adds a node, or changes the state of a known one. The identity of a new node must be greater
/// than all that were ever used. A removed node stays removed.
package struct RegisterNode: Command {
    package static let rules = CommandRules(
        tag: 176, scope: .systemGroup, proposer: .operator, mayRepeat: true)

    package let record: NodeRecord
    package init(_ record: NodeRecord) { self.record = record }

    package enum Outcome: UInt8, CommandOutcome {
        case nodeRegistered = 67
        /// The identity belongs to another node, or isn't greater than all that were ever used.
        case nodeIdentityUsed = 68
        /// The node was removed permanently.
        case nodeRemoved = 77
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let record = self.record
        if let known = try entry.view.node(record.id) {
            guard record != known else { return .nodeRegistered }
            guard known.descriptor.state != .removed else { return .nodeRemoved }
            // Two operators who add a node at the same time may choose the same identity.
            guard record == known.with(record.descriptor.state) else { return .nodeIdentityUsed }
        } else {
            guard record.id > (try entry.view.greatestNode()) else { return .nodeIdentityUsed }
            entry.system.setGreatestNode(record.id)
        }
        entry.put(CatalogFamilies.rows, CatalogKeys.node(record.id), record.row)
        try entry.system.countNodesChange()
        return .nodeRegistered
    }
}

extension RegisterNode: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.record) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try NodeRecord(from: &reader))
    }
}
