import OrderedStorage
import Primitives
import Wire

/// Opens a client session. Repeating the command returns the same outcome.
@Wire package struct OpenSession: Command {
    package static let rules = CommandRules(
        tag: 1, scope: .anyGroup, proposer: .edge, isIdempotent: true)

    @Label("_") package let session: SessionID

    @Wire package enum Outcome: CommandOutcome {
        @Tag(6) case sessionOpened(firstSequence: UInt64)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .sessionOpened(firstSequence: try entry.openSession(self.session))
    }
}
