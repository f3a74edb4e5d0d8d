import OrderedStorage
import Primitives
import Wire

/// A named group of users. Each membership is stored in the user's row, and mirrored in `members`.
package struct Team: Equatable, Sendable {
    package let name: UserName
    package let created: Timestamp
    /// The members, sorted by name; at most `CatalogLimits.usersPerTeam`. The list may briefly
    /// include a removed member, but never omits a current one.
    package internal(set) var members: [TeamMember] = []
    /// Whether the team is deleted. Its name is never reused.
    package internal(set) var isRemoved = false
    /// The name shown to users, or empty if there is none.
    package internal(set) var displayName = ""

    /// The display name, or else the name.
    package var title: String { self.displayName.isEmpty ? self.name.text : self.displayName }

    init(name: UserName, created: Timestamp) {
        self.name = name
        self.created = created
    }
}

/// A user and their role in a team.
package struct TeamMember: Equatable, Sendable {
    package let user: UserName
    package let role: DriveRole

    package init(_ user: UserName, _ role: DriveRole) {
        self.user = user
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
    /// Version 2 appends the display name, and is only written if there is one.
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.displayName.isEmpty ? 1 : Self.formatVersion)
        writer.write(self.name)
        writer.write(self.created)
        writer.writeMessages(self.members)
        writer.write(self.isRemoved)
        if !self.displayName.isEmpty { writer.writeString(self.displayName) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.init(name: try UserName(from: &reader), created: try reader.readTimestamp())
        self.members = try reader.readMessages(
            field: "members", limit: CatalogLimits.usersPerTeam)
        self.isRemoved = try reader.readBool()
        guard version >= 2 else { return }
        self.displayName = try reader.readString(
            field: "display name", bounds: 1...CatalogLimits.userLabelBytes)
    }
}

extension TeamMember: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.write(self.role.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let user = try UserName(from: &reader)
        self.init(user, try DriveRole(from: &reader))
    }
}
