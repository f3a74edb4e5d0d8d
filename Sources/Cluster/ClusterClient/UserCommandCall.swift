import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks a group's leader to propose a command on a user's behalf. The leader verifies the user's
/// token itself, so an edge can act only for users who send it requests.
package struct UserCommandRequest: WireMessage, Equatable {
    package let group: GroupID
    /// A `BearerToken`.
    package let secret: String
    /// An encoded `CatalogCommand`.
    package let command: [UInt8]
    /// See `CommandDeadline`.
    package let deadline: Timestamp?

    package init(group: GroupID, secret: String, command: [UInt8], deadline: Timestamp?) {
        self.group = group
        self.secret = secret
        self.command = command
        self.deadline = deadline
    }

    private static let secretLimitBytes = 256

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.writeString(self.secret)
        writer.writeBytes(self.command)
        writer.write(deadline: self.deadline)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.secret = try reader.readString(field: "secret", limit: Self.secretLimitBytes)
        self.command = Array(try reader.readBytes(field: "command"))
        self.deadline = try reader.readDeadline()
    }
}

/// The response to a command submitted on a user's behalf.
package enum UserCommandAnswer: WireMessage, Equatable {
    case decided(ProposeResponse)
    /// The token is invalid, or its user may not run the command.
    case forbidden

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .decided(let answer):
            writer.write(UInt8(1))
            answer.encode(into: &writer)
        case .forbidden: writer.write(UInt8(2))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .decided(try ProposeResponse(from: &reader))
        case 2: self = .forbidden
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension ClusterClient {
    /// Submits a command that needs a user's authorization. It must be idempotent and belong to a
    /// slot.
    ///
    /// - Parameters:
    ///   - secret: The user's session or invitation token.
    ///   - check: Decides before each attempt whether the command is still wanted.
    /// - Returns: The outcome, or `nil` if the user is not authorized.
    /// - Throws: `ClusterError.unavailable` at the deadline, `.diskFull` if the group has no space,
    ///   or `.malformed` if the result is a refusal.
    package func submit<C: Command>(
        _ command: C, with secret: String, deadline: Instant, check: CommandGuard? = nil
    ) async throws(ClusterError) -> C.Outcome? {
        guard let slot = command.slot, C.rules.isIdempotent else {
            brokenInvariant("a user's command belongs to a slot and is idempotent")
        }
        let bytes = CatalogCommand(command).encoded
        func request(group: GroupID, timeouts: Int) async throws(ClusterError) -> any WireMessage {
            try await check?()
            return UserCommandRequest(
                group: group, secret: secret, command: bytes,
                deadline: self.clock.commandDeadline(after: timeouts))
        }
        return try await self.callOwner(
            of: slot, MetaCallKind.userCommand, deadline: deadline, each: request
        ) { (answer: UserCommandAnswer) -> OwnerReply<C.Outcome?> in
            switch answer {
            case .forbidden: return .leader(.answer(nil))
            case .decided(.refused(let refusal)): return .leader(.refused(refusal))
            case .decided(.applied(_, let results)):
                guard let result = results.first else {
                    return .leader(.malformed("no result"))
                }
                if let outcome = result.read(as: C.Outcome.self) {
                    return .leader(.answer(outcome))
                }
                if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
                    return .slotNotOwned
                }
                return .leader(.malformed("unexpected command result: \(result)"))
            }
        }
    }

    /// Records a share notice in the recipient's group, then removes it from the drive's group.
    package func deliver(_ notice: ShareNotice, deadline: Instant) async throws(ClusterError) {
        _ = try await self.submit(RecordShare(notice), deadline: deadline)
        _ = try await self.submit(ConfirmNotice(notice), deadline: deadline)
    }
}
