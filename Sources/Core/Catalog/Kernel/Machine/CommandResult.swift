import Primitives
import Wire

/// An encoded command outcome, as stored in command streams and sent between nodes. It is identical
/// on every replica, and a duplicate command gets the same result.
///
/// Its meaning depends on the command's type; see `outcome(of:)`.
@Wire public struct CommandResult: WireMessage, Equatable {
    @Limit(CatalogLimits.entryBytes) public let bytes: [UInt8]

    public init(_ outcome: some CommandOutcome) { self.bytes = outcome.encoded }

    public static func refused(_ refusal: CommandRefusal) -> Self { Self(refusal) }

    /// Decodes the outcome of a command of the given type.
    ///
    /// - Throws: The group's refusal, or `.malformed` if the bytes are neither outcome nor refusal.
    public func outcome<C: Command>(of type: C.Type) throws(CommandRefusal) -> C.Outcome {
        if let outcome = self.read(as: C.Outcome.self) { return outcome }
        throw self.read(as: CommandRefusal.self) ?? .malformed
    }

    /// Decodes the result as the given outcome type, or returns `nil` if it isn't one.
    public func read<Outcome: CommandOutcome>(as type: Outcome.Type) -> Outcome? {
        do throws(FormatError) { return try Outcome(decoding: self.bytes) } catch { return nil }
    }
}

/// A reason for refusing any kind of command. A refused command changes nothing.
@Wire public enum CommandRefusal: Error, CommandOutcome {
    /// The group can't decode the command, or this release can't decode the result.
    @Tag(1) case malformed
    /// A command for group 0 was sent to a data group, or vice versa.
    @Tag(2) case wrongGroup
    /// The command stream doesn't exist, has expired, no longer holds the command's result, or has
    /// another command under its number. It was not applied this time, but may have been earlier.
    @Tag(3) case streamUnknown
    /// The group doesn't own the slot. The epoch is the latest it knows for the slot, or 0.
    @Tag(4) case slotNotOwned(Epoch)
    /// Too many audit entries wait for a drive's group. See `AuditQueue`.
    @Tag(252) case auditQueueFull
    /// The command's bucket must reserve quota first. Submit this, and then the command again.
    @Tag(253) case needsQuota(ReserveQuota)
    /// The command exceeded `CatalogLimits.rowsPerCommand`, `entryBytes` or a limit of a row, and
    /// was rolled back.
    @Tag(254) case overBudget
    /// The command read or wrote an invalid row, and was rolled back.
    @Tag(255) case invalidRow
}

extension CommandRefusal {
    /// Creates the refusal of a command whose new row fails validation.
    init(writing error: FormatError) {
        if case .tooLarge = error { self = .overBudget } else { self = .invalidRow }
    }
}

extension CommandRefusal: CustomStringConvertible {
    public var description: String {
        switch self {
        case .malformed: "the command or its result could not be decoded"
        case .wrongGroup: "the command was sent to the wrong kind of group"
        case .streamUnknown: "the command stream is unknown or has expired"
        case .slotNotOwned(let epoch): "the group does not own the slot (epoch \(epoch.rawValue))"
        case .auditQueueFull: "too many entries are waiting for the audit log"
        case .needsQuota: "the bucket has reserved too little quota"
        case .overBudget: "the command accessed too much data"
        case .invalidRow: "the command read or would have written an invalid row"
        }
    }
}
