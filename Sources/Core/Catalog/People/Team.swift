internal import OrderedStorage
package import Primitives
internal import Wire

/// A named set of people. What a person may do through a team stands in the person's own row; the team's list repeats it.
package struct Team: Equatable, Sendable {
    package let name: PersonName
    package let created: Timestamp
    /// At most `CatalogLimits.peoplePerTeam`, in the order of their names. Somebody in the list may have lost the role a
    /// moment ago, and nobody with a role is missing.
    package internal(set) var members: [TeamMember] = []
    /// The team is gone. Its name is never given out again.
    package internal(set) var isRemoved = false

    init(name: PersonName, created: Timestamp) {
        self.name = name
        self.created = created
    }
}

package struct TeamMember: Equatable, Sendable {
    package let person: PersonName
    package let role: DriveRole

    package init(_ person: PersonName, _ role: DriveRole) {
        self.person = person
        self.role = role
    }
}

enum TeamRows: SlotRowKind {
    static let section: UInt8 = 31
    static let firstByte: CatalogKeys.Kind? = .team
}

extension OpenEntry {
    func set(_ team: Team) {
        self.put(CatalogFamilies.rows, CatalogKeys.team(team.name), team.encoded)
    }
}

extension Team: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.name)
        writer.write(self.created)
        writer.writeMessages(self.members)
        writer.write(self.isRemoved)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        try reader.readVersion(Self.formatVersion)
        self.init(name: try PersonName(from: &reader), created: try reader.readTimestamp())
        self.members = try reader.readMessages(
            field: "members", limit: CatalogLimits.peoplePerTeam)
        self.isRemoved = try reader.readBool()
    }
}

extension TeamMember: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let person = try PersonName(from: &reader)
        self.init(person, try DriveRole(from: &reader))
    }
}
