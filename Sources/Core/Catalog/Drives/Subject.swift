package import Primitives
internal import Wire

/// Who asks for something in a drive: a user with their teams, through a session or a link that may allow less
/// than the user may do.
///
/// Edges learn all of this at most a second before they ask. The drive's group decides by it alone.
package struct Subject: Equatable, Sendable {
    package let user: UserName
    package var teams: [Membership] = []
    /// Nil: the session allows everything that the user may do.
    package var scope: AccessScope?
    /// Nil: the request leaves no trace in the audit log.
    package var origin: RequestOrigin?

    package init(_ user: UserName) { self.user = user }
}

/// A user's role in a team. It holds for the drives that the team owns. What others share with the team is open to all
/// members alike.
package struct Membership: Equatable, Sendable {
    package let team: UserName
    package let role: DriveRole

    package init(_ role: DriveRole, in team: UserName) {
        self.team = team
        self.role = role
    }
}

/// The most that a session or a link allows, even if its user may do more.
package struct AccessScope: Equatable, Sendable {
    /// Only this item and everything below it; nil: all drives.
    package let item: DriveItem?
    /// The strongest role that is left.
    package let role: DriveRole

    package init(_ role: DriveRole, on item: DriveItem? = nil) {
        self.item = item
        self.role = role
    }
}

/// From where a request came, for the audit log.
package struct RequestOrigin: Equatable, Sendable {
    /// The client's.
    package let address: String
    /// The label of the session or link.
    package let label: String

    package init(address: String, label: String) {
        self.address = address
        self.label = label
    }
}

/// A subject, or a user without teams who may do everything that is theirs.
package protocol SubjectConvertible {
    var subject: Subject { get }
}

extension Subject: SubjectConvertible {
    package var subject: Subject { self }
}

extension UserName: SubjectConvertible {
    package var subject: Subject { Subject(self) }
}

/// A user alone is written as their name. Everything else begins with an empty name.
extension Subject: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        guard !self.teams.isEmpty || self.scope != nil || self.origin != nil else {
            return writer.write(self.user)
        }
        writer.writeString("")
        writer.write(Self.formatVersion)
        writer.write(self.user)
        writer.writeMessages(self.teams)
        writer.writeOptionalMessage(self.scope)
        writer.writeOptionalMessage(self.origin)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(
            field: "user", limit: CatalogLimits.userNameBytes.upperBound)
        if let user = UserName(text) {
            self.init(user)
            return
        }
        guard text.isEmpty else { throw .invalid(field: "user", offset: at) }
        try reader.readVersion(Self.formatVersion)
        self.init(try UserName(from: &reader))
        self.teams = try reader.readMessages(field: "teams", limit: CatalogLimits.teamsPerUser)
        self.scope = try reader.readOptionalMessage()
        self.origin = try reader.readOptionalMessage()
    }
}

extension Membership: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.team)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let team = try UserName(from: &reader)
        self.init(try DriveRole(from: &reader), in: team)
    }
}

extension AccessScope: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.item)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let item = try reader.readOptionalMessage(DriveItem.self)
        self.init(try DriveRole(from: &reader), on: item)
    }
}

extension RequestOrigin: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeString(self.address)
        writer.writeString(self.label)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            address: try reader.readString(field: "address", limit: CatalogLimits.addressBytes),
            label: try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes))
    }
}
