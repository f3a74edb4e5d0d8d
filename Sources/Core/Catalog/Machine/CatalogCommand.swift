import Primitives
import Wire

/// A command together with its session identity, as sent to a group.
package struct CatalogCommand: Equatable, Sendable {
    /// Lets the group detect a duplicate. It may be `nil` only if `operation.isIdempotent`.
    package let identity: CommandIdentity?
    package let operation: AnyCommand

    package init(identity: CommandIdentity? = nil, operation: AnyCommand) {
        self.identity = identity
        self.operation = operation
    }

    package init(identity: CommandIdentity? = nil, _ command: some Command) {
        self.init(identity: identity, operation: AnyCommand(command))
    }
}

/// Uniquely identifies a command among all those that a client sends to a group (Raft thesis §6.3).
package struct CommandIdentity: Equatable, Sendable {
    package let session: SessionID
    /// The sequence number. It starts at the `firstSequence` that `OpenSession` returned and
    /// increases by one per command. A retry reuses the number.
    package let sequence: UInt64
    /// The lowest sequence number whose result the client still waits for.
    package let firstUnacknowledged: UInt64
    /// Drawn at random for each command. It tells a retry from another command that repeats the
    /// sequence number. A digest would not, since two deletions of one key have the same bytes.
    package let nonce: UInt64

    package init(
        session: SessionID, sequence: UInt64, firstUnacknowledged: UInt64, nonce: UInt64 = 0
    ) {
        self.session = session
        self.sequence = sequence
        self.firstUnacknowledged = firstUnacknowledged
        self.nonce = nonce
    }
}

extension CatalogCommand: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeOptionalMessage(self.identity)
        writer.write(self.operation)
    }

    /// Decodes a command. One that can't be decoded gets the result `.malformed`, and doesn't
    /// affect the others in its entry.
    package init(reading bytes: ArraySlice<UInt8>) {
        do throws(FormatError) { self = try Self(decoding: bytes) } catch {
            self = Self(UnreadableCommand())
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let identity = try reader.readOptionalMessage(CommandIdentity.self)
        let at = reader.offset
        let operation = try AnyCommand(from: &reader)
        guard identity != nil || operation.isIdempotent else {
            throw .invalid(field: "command identity", offset: at)
        }
        self.init(identity: identity, operation: operation)
    }
}

extension CommandIdentity: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.session.rawValue)
        writer.write(self.sequence)
        writer.write(self.firstUnacknowledged)
        writer.write(self.nonce)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let session = SessionID(try reader.read())
        let at = reader.offset
        let sequence = try reader.read(UInt64.self)
        let first = try reader.read(UInt64.self)
        guard first <= sequence, sequence - first < CatalogLimits.sessionWindow else {
            throw .invalid(field: "command window", offset: at)
        }
        self.init(
            session: session, sequence: sequence, firstUnacknowledged: first,
            nonce: try reader.read())
    }
}
