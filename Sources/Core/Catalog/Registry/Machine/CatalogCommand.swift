import Primitives
import Wire

/// A command together with its identity, as sent to a group.
@Wire public struct CatalogCommand: WireMessage, Equatable {
    /// Lets the group detect a duplicate. It may be `nil` only if `operation.isIdempotent`.
    public let identity: CommandIdentity?
    public let operation: AnyCommand
    /// What to record with the change.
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

extension CatalogCommand {
    /// Returns who may propose an encoded command, decoding it only if that depends on its fields.
    ///
    /// - Throws: `FormatError` if this release can't decode the command, which no node may then
    ///   propose.
    public static func proposer(ofEncoded bytes: [UInt8]) throws(FormatError) -> CommandProposer {
        guard let type = CommandTable.type(of: Self.peek(bytes).tag) else {
            throw .invalid(field: "operation", offset: 0)
        }
        if let proposer = type.rules.proposer { return proposer }
        return try CatalogCommand(decoding: bytes).operation.proposer
    }

    /// Returns an encoded command's tag, and whether it has neither identity nor audit entries. If
    /// the input is malformed, returns the unused tag 0.
    public static func peek(_ bytes: [UInt8]) -> (tag: UInt16, isBare: Bool) {
        var reader = ByteReader(bytes)
        do throws(FormatError) {
            let fields = try reader.readFieldCount(2, to: .max)
            let identity = try reader.readOptionalMessage(CommandIdentity.self)
            return (try CommandTag.read(from: &reader), identity == nil && fields == 2)
        } catch { return (0, true) }
    }
}
