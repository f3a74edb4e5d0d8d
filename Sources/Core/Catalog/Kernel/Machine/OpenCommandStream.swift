import OrderedStorage
import Primitives
import Wire

/// Opens a command stream. Repeating the command returns the same outcome.
@Wire public struct OpenCommandStream: Command {
    public static let rules = CommandRules(
        tag: 1, scope: .anyGroup, proposer: .edge, isIdempotent: true)

    @Label("_") public let stream: CommandStreamID

    @Wire public enum Outcome: CommandOutcome {
        @Tag(6) case streamOpened(firstSequence: UInt64)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .streamOpened(firstSequence: try entry.openStream(self.stream))
    }
}
