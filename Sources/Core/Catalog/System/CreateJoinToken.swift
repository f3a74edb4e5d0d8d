import OrderedStorage
import Primitives
import Wire

/// Reserves a node ID for the holder of a join token, and deletes the tokens that have expired.
@Wire package struct CreateJoinToken: Command {
    package static let rules = CommandRules(
        tag: 154, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") package let offer: JoinOffer

    @Wire package enum Outcome: CommandOutcome {
        @Tag(154) case joinTokenCreated(NodeID)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let rows = CatalogFamilies.rows
        let cursor = entry.view.scan(rows, KeyRange(prefix: Enrollment.keys))
        var expired: [[UInt8]] = []
        while let pair = try cursor.next() {
            let row: Enrollment = try CatalogView.decode(pair.value, of: rows, pair.key)
            guard case .invited(let offer) = row else { continue }
            if offer == self.offer {
                let number = pair.key.suffix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                return .joinTokenCreated(NodeID(number))
            }
            if offer.expires <= entry.clock.settledTime { expired.append(pair.key) }
        }
        for key in expired { entry.delete(rows, key) }
        let node = NodeID(try entry.view.maxNodeID().rawValue &+ 1)
        entry.system.setMaxNodeID(node)
        entry.put(rows, Enrollment.key(of: node), Enrollment.invited(self.offer).row)
        return .joinTokenCreated(node)
    }
}
