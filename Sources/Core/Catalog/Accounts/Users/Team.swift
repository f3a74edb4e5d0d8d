import Primitives
import Wire

/// A named group of users. Each membership is stored in the user's row, and mirrored in `members`.
@Wire public struct Team: WireMessage, Equatable {
    public let name: UserName
    public let created: Timestamp
    /// The members, sorted by name. The list may briefly include a removed member, but never
    /// omits a current one.
    @Limit(CatalogLimits.usersPerTeam) public internal(set) var members: [TeamMember] = []
    /// Whether the team is deleted. Its name is never reused.
    public internal(set) var isRemoved = false
    /// The name shown to users, or empty if there is none.
    @Limit(CatalogLimits.userLabelBytes) public internal(set) var displayName = ""

    /// The display name, or else the name.
    public var title: String { self.displayName.isEmpty ? self.name.text : self.displayName }
}

/// A user and their role in a team.
@Wire public struct TeamMember: WireMessage, Equatable {
    @Label("_") public let user: UserName
    @Label("_") public let role: DriveRole
}
