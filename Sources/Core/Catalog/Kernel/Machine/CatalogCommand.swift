import Primitives
import Wire

/// A command together with its identity, as sent to a group.
@Wire public struct CatalogCommand: WireMessage, Equatable {
    /// Lets the group detect a duplicate. It may be `nil` only if `operation.isIdempotent`.
    public let identity: CommandIdentity?
    public let operation: AnyCommand
    /// What to record with the change. It needs `ClusterVersion.secondRelease`.
    public var audit: CommandAudit?

    public init(identity: CommandIdentity? = nil, operation: AnyCommand) {
        self.identity = identity
        self.operation = operation
    }

    public init(identity: CommandIdentity? = nil, _ command: some Command) {
        self.init(identity: identity, operation: AnyCommand(command))
    }

    /// Decodes a command. One that can't be decoded gets the result `.malformed`, and doesn't
    /// affect the others in its entry.
    public init(reading bytes: ArraySlice<UInt8>) {
        do throws(FormatError) { self = try Self(decoding: bytes) } catch {
            self = Self(UnreadableCommand())
        }
    }

    private var isWellFormed: Bool { self.identity != nil || self.operation.isIdempotent }
}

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
