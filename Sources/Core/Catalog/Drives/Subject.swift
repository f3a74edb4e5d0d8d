package import Primitives
internal import Wire

/// Who asks for something in a drive: a person with their teams, through a session or a link that may allow less
/// than the person may do.
///
/// Edges learn all of this at most a second before they ask. The drive's group decides by it alone.
package struct Subject: Equatable, Sendable {
    package let person: PersonName
    package var teams: [Membership] = []
    /// Nil: the session allows everything that the person may do.
    package var scope: AccessScope?
    /// Nil: the request leaves no trace in the audit log.
    package var origin: RequestOrigin?

    package init(_ person: PersonName) { self.person = person }
}

/// A person's role in a team. It holds for the drives that the team owns. What others share with the team is open to all
/// members alike.
package struct Membership: Equatable, Sendable {
    package let team: PersonName
    package let role: DriveRole

    package init(_ role: DriveRole, in team: PersonName) {
        self.team = team
        self.role = role
    }
}

/// The most that a session or a link allows, even if its person may do more.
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

/// A subject, or a person without teams who may do everything that is theirs.
package protocol SubjectConvertible {
    var subject: Subject { get }
}

extension Subject: SubjectConvertible {
    package var subject: Subject { self }
}

extension PersonName: SubjectConvertible {
    package var subject: Subject { Subject(self) }
}

/// A person alone is written as their name. Everything else begins with an empty name.
extension Subject: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        guard !self.teams.isEmpty || self.scope != nil || self.origin != nil else {
            return writer.write(self.person)
        }
        writer.writeString("")
        writer.write(Self.formatVersion)
        writer.write(self.person)
        writer.writeMessages(self.teams)
        writer.writeOptionalMessage(self.scope)
        writer.writeOptionalMessage(self.origin)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let at = reader.offset
        let text = try reader.readString(
            field: "person", limit: CatalogLimits.personNameBytes.upperBound)
        if let person = PersonName(text) {
            self.init(person)
            return
        }
        guard text.isEmpty else { throw .invalid(field: "person", offset: at) }
        try reader.readVersion(Self.formatVersion)
        self.init(try PersonName(from: &reader))
        self.teams = try reader.readMessages(field: "teams", limit: CatalogLimits.teamsPerPerson)
        self.scope = try reader.readOptionalMessage()
        self.origin = try reader.readOptionalMessage()
    }
}

extension Membership: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.team)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let team = try PersonName(from: &reader)
        self.init(try DriveRole(from: &reader), in: team)
    }
}

extension AccessScope: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.item)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let item = try reader.readOptionalMessage(DriveItem.self)
        self.init(try DriveRole(from: &reader), on: item)
    }
}

extension RequestOrigin: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeString(self.address)
        writer.writeString(self.label)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            address: try reader.readString(field: "address", limit: CatalogLimits.addressBytes),
            label: try reader.readString(field: "label", limit: CatalogLimits.personLabelBytes))
    }
}
