import OrderedStorage
import Primitives
import Wire

/// Reserves a node ID for the holder of a join token, and deletes the tokens that have expired.
@Wire public struct CreateJoinToken: Command {
    public static let rules = CommandRules(
        tag: 154, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") public let offer: JoinOffer

    @Wire public enum Outcome: CommandOutcome {
        @Tag(154) case joinTokenCreated(NodeID)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let cursor = entry.view.scan(Tables.enrollments.all)
        var expired: [RowKey<Enrollment>] = []
        while let pair = try cursor.next() {
            guard case .invited(let offer) = try pair.value() else { continue }
            // A retry gets the ID that its first attempt has reserved.
            if offer == self.offer { return .joinTokenCreated(try pair.fields()) }
            // `settledTime` ignores recent jumps of the date. If one is corrected, a token that
            // only seemed expired works again, so it must not have been deleted.
            if offer.expires <= entry.clock.settledTime { expired.append(pair.key) }
        }
        for key in expired { entry.delete(key) }
        let node = NodeID(try entry.view.maxNodeID().rawValue &+ 1)
        entry.system.setMaxNodeID(node)
        entry.put(Tables.enrollments[node], Enrollment.invited(self.offer))
        return .joinTokenCreated(node)
    }
}
