import Primitives
import Wire

/// Uniquely identifies a command among all those that a client sends to a group (Raft thesis §6.3).
@Wire public struct CommandIdentity: WireMessage, Equatable {
    public let stream: CommandStreamID
    /// The sequence number. It starts at the `firstSequence` that `OpenCommandStream` returned and
    /// increases by one per command. A retry reuses the number.
    public let sequence: UInt64
    /// The lowest sequence number whose result the client still waits for.
    public let firstUnacknowledged: UInt64
    /// Drawn at random for each command. It tells a retry from another command that repeats the
    /// sequence number. A digest would not, since two deletions of one key have the same bytes.
    public private(set) var nonce: UInt64 = 0

    private var isWellFormed: Bool {
        self.firstUnacknowledged <= self.sequence
            && self.sequence - self.firstUnacknowledged < CatalogLimits.streamWindow
    }
}
