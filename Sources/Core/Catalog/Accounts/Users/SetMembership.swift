import OrderedStorage
import Primitives
import Wire

/// Updates a team's member list. The authoritative role is in the user's row: see `SetMembership`.
@Wire public struct SetTeamMember: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 59, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let user: UserName
    /// The member's role, or `nil` to remove them from the list.
    @Label("as") public let role: DriveRole?
    @Label("in") public let team: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case teamMemberSet = 37
        case noSuchTeam = 38
        case limitReached = 5
    }

    public var slot: Slot? { self.team.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.team)
            || self.role == nil && proof.isUser(self.user.owner)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.team), !team.isRemoved else {
            return .noSuchTeam
        }
        team.members.removeAll { $0.user == self.user }
        if let role {
            guard team.members.count < CatalogLimits.usersPerTeam else { return .limitReached }
            team.members.append(TeamMember(self.user, role))
            team.members.sort { $0.user < $1.user }
        }
        try entry.set(team)
        return .teamMemberSet
    }
}

/// Sets or removes a user's role in a team. Authorization uses this row, not the team's member
/// list.
@Wire public struct SetMembership: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 60, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("of") public let user: UserName
    @Label("in") public let team: UserName
    /// The user's role, or `nil` to remove them from the team.
    @Label("as") public let role: DriveRole?

    public enum Outcome: UInt8, CommandOutcome {
        case membershipSet = 39
        case noSuchUser = 51
        case limitReached = 5
    }

    public var slot: Slot? { self.user.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.team)
            || self.role == nil && proof.isUser(self.user.owner)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.user), !user.isRemoved else {
            return .noSuchUser
        }
        user.teams.removeAll { $0.team == self.team }
        if let role {
            guard user.teams.count < CatalogLimits.teamsPerUser else { return .limitReached }
            user.teams.append(Membership(role, in: self.team))
            user.teams.sort { $0.team < $1.team }
        }
        try entry.set(user)
        return .membershipSet
    }
}
