import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks a group's leader to propose a command for a user. The leader checks the user's secret itself, so an edge
/// can't use the rights of users who don't send it requests.
package struct PersonalRequest: WireMessage, Equatable {
    package let group: GroupID
    /// A `PersonalSecret`.
    package let secret: String
    /// A `CatalogCommand`, encoded.
    package let command: [UInt8]

    package init(group: GroupID, secret: String, command: [UInt8]) {
        self.group = group
        self.secret = secret
        self.command = command
    }

    private static let secretLimitBytes = 256

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.writeString(self.secret)
        writer.writeBytes(self.command)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.expectFirstVersion()
        self.group = GroupID(try reader.read())
        self.secret = try reader.readString(field: "secret", limit: Self.secretLimitBytes)
        self.command = Array(try reader.readBytes(field: "command"))
    }
}

package enum PersonalAnswer: WireMessage, Equatable {
    case decided(ProposeAnswer)
    /// The secret opens nothing any more, or its user may not ask for this.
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
        case 1: self = .decided(try ProposeAnswer(from: &reader))
        case 2: self = .forbidden
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension ClusterClient {
    /// Has a command decided that only users with a right may ask for. The command must be one that may repeat, and
    /// one that belongs to a slot.
    ///
    /// - Parameter secret: of the session or the invitation by which the user asks.
    /// - Returns: nil where the user may not ask for it.
    package func submit<Asked: Command>(
        _ command: Asked, with secret: String, deadline: Instant
    ) async throws(ClusterError) -> Asked.Outcome? {
        guard let slot = command.slot, Asked.rules.mayRepeat else {
            brokenInvariant("\(Asked.self) can't be asked for by users")
        }
        let bytes = CatalogCommand(command).encoded
        return try await self.askOwner(
            of: slot, MetaCallKind.personal, deadline: deadline,
            { PersonalRequest(group: $0, secret: secret, command: bytes) }
        ) { (answer: PersonalAnswer) -> OwnerReply<Asked.Outcome?> in
            switch answer {
            case .forbidden: return .leader(.answer(nil))
            case .decided(.refused(let refusal)): return .leader(.refused(refusal))
            case .decided(.applied(_, let results)):
                guard let result = results.first else {
                    return .leader(.malformed("a command came to nothing"))
                }
                if let outcome = result.read(as: Asked.Outcome.self) {
                    return .leader(.answer(outcome))
                }
                if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
                    return .slotNotOwned
                }
                return .leader(.malformed("\(Asked.self) came to \(result)"))
            }
        }
    }

    /// Has the recipient's group record a notice, and the drive's group forget it.
    package func deliver(_ notice: ShareNotice, deadline: Instant) async throws(ClusterError) {
        _ = try await self.submit(RecordShare(notice), deadline: deadline)
        _ = try await self.submit(ConfirmNotice(notice), deadline: deadline)
    }
}
