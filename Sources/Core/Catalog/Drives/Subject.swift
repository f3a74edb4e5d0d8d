import Primitives
import Wire

/// The principal of a drive request: a user, their teams, and the scope of their session or link.
///
/// The edge supplies these from a cache that is at most one second old. The drive's group
/// authorizes the request from the subject alone.
package struct Subject: Equatable, Sendable {
    package let user: UserName
    package var teams: [Membership] = []
    /// The scope, or `nil` if the session has all of the user's permissions.
    package var scope: AccessScope?
    /// The origin of the request, or `nil` if it isn't audited.
    package var origin: RequestOrigin?
    /// The lock tokens that the request presents, at most `CatalogLimits.lockTokensPerRequest`.
    package var lockTokens: [LockToken] = []
    /// The token with which a sync client lets a later `FenceWriter` cancel the request.
    package var fencingToken: FencingToken?

    package init(_ user: UserName) { self.user = user }
}

/// A user's role in a team. It applies to the drives that the team owns. Items shared with the team
/// are equally accessible to all members.
package struct Membership: Equatable, Sendable {
    package let team: UserName
    package let role: DriveRole

    package init(_ role: DriveRole, in team: UserName) {
        self.team = team
        self.role = role
    }
}

/// An upper bound on the permissions of a session or link, regardless of its user's.
package struct AccessScope: Equatable, Sendable {
    /// The subtree that may be accessed, or `nil` for all drives.
    package let item: DriveItem?
    /// The strongest role allowed.
    package let role: DriveRole

    package init(_ role: DriveRole, on item: DriveItem? = nil) {
        self.item = item
        self.role = role
    }
}

/// The origin of a request, for the audit log.
package struct RequestOrigin: Equatable, Sendable {
    /// The client's network address.
    package let address: String
    /// The label of the session or link.
    package let label: String

    package init(address: String, label: String) {
        self.address = address
        self.label = label
    }
}

/// A subject, or a user name, which stands for that user without teams or scope.
package protocol SubjectConvertible {
    var subject: Subject { get }
}

extension Subject: SubjectConvertible {
    package var subject: Subject { self }
}

extension UserName: SubjectConvertible {
    package var subject: Subject { Subject(self) }
}

/// A plain user is encoded as just the name. The full form starts with an empty name.
extension Subject: WireMessage {
    /// Version 2 appends `lockTokens`, and 3 `fencingToken`. The lowest that suffices is written.
    private static let formatVersion: UInt8 = 3

    package func encode(into writer: inout ByteWriter) {
        let hasTokens = !self.lockTokens.isEmpty || self.fencingToken != nil
        guard !self.teams.isEmpty || self.scope != nil || self.origin != nil || hasTokens else {
            return writer.write(self.user)
        }
        writer.writeString("")
        writer.write(self.fencingToken != nil ? Self.formatVersion : hasTokens ? 2 : 1)
        writer.write(self.user)
        writer.writeMessages(self.teams)
        writer.writeOptionalMessage(self.scope)
        writer.writeOptionalMessage(self.origin)
        if hasTokens { writer.writeMessages(self.lockTokens) }
        if let fencingToken { writer.write(fencingToken) }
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
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.init(try UserName(from: &reader))
        self.teams = try reader.readMessages(field: "teams", limit: CatalogLimits.teamsPerUser)
        self.scope = try reader.readOptionalMessage()
        self.origin = try reader.readOptionalMessage()
        guard version >= 2 else { return }
        self.lockTokens = try reader.readMessages(
            field: "lock tokens", limit: CatalogLimits.lockTokensPerRequest)
        if version >= 3 { self.fencingToken = try FencingToken(from: &reader) }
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
