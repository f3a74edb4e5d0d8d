import OrderedStorage
import Primitives
import Wire

/// Removes the first access key from group 0 once its data group has stored it. Otherwise group 0
/// could restore the key after it was deleted.
@Wire public struct FinishBootstrap: Command {
    public static let rules = CommandRules(
        tag: 33, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    public enum Outcome: UInt8, CommandOutcome {
        case bootstrapFinished = 66
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.cluster(), let key = present.firstAccessKey {
            try entry.secrets.count(key.wrappedSecret, isAdded: false)
            entry.put(Tables.cluster.key, present.with(\.firstAccessKey, nil))
        }
        return .bootstrapFinished
    }
}
