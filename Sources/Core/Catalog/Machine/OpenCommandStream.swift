import OrderedStorage
import Primitives
import Wire

/// Opens a command stream. Repeating the command returns the same outcome.
@Wire package struct OpenCommandStream: Command {
    package static let rules = CommandRules(
        tag: 1, scope: .anyGroup, proposer: .edge, isIdempotent: true)

    @Label("_") package let stream: CommandStreamID

    @Wire package enum Outcome: CommandOutcome {
        @Tag(6) case streamOpened(firstSequence: UInt64)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .streamOpened(firstSequence: try entry.openStream(self.stream))
    }
}
