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
