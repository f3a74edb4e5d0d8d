import Primitives
import Wire

/// A message from a replica to the edges that follow its group's invalidations.
@Wire public enum InvalidationUpdate: WireMessage, Equatable {
    /// All names invalidated by the entries in `after + 1...through`, in log order.
    @Tag(1) @Limit(Self.maxNames) case names([InvalidatedName], after: LogIndex, through: LogIndex)
    /// The replica no longer has invalidations that far back. The edge must drop all values that it
    /// read before this index.
    @Tag(2) case reset(LogIndex)

    /// The maximum number of names per message, at 17 bytes each. An entry with more invalidates
    /// everything.
    public static let maxNames = 4_096

    private var isWellFormed: Bool {
        guard case .names(let names, let after, let through) = self else { return true }
        return after <= through && names.allSatisfy { after < $0.index && $0.index <= through }
            && zip(names, names.dropFirst()).allSatisfy { $0.index <= $1.index }
    }
}

/// A name and the log entry that invalidated it.
@Wire public struct InvalidatedName: WireMessage, Hashable {
    public let index: LogIndex
    public let hash: NameHash
}
