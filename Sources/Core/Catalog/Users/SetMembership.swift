import OrderedStorage
import Primitives
import Wire

/// Updates a team's member list. The authoritative role is in the user's row: see `SetMembership`.
package struct SetTeamMember: Command {
    package static let rules = CommandRules(
        tag: 59, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let team: UserName
    package let user: UserName
    /// The member's role, or `nil` to remove them from the list.
    package let role: DriveRole?

    package init(_ user: UserName, as role: DriveRole?, in team: UserName) {
        self.team = team
        self.user = user
        self.role = role
    }

    package enum Outcome: UInt8, CommandOutcome {
        case teamMemberSet = 37
        case noSuchTeam = 38
        case limitReached = 5
    }

    package var slot: Slot? { self.team.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.team)
            || self.role == nil && proof.isUser(self.user.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.team), !team.isRemoved else {
            return .noSuchTeam
        }
        team.members.removeAll { $0.user == self.user }
        if let role {
            guard team.members.count < CatalogLimits.usersPerTeam else { return .limitReached }
            team.members.append(TeamMember(self.user, role))
            team.members.sort { $0.user < $1.user }
        }
        entry.set(team)
        return .teamMemberSet
    }
}

/// Sets or removes a user's role in a team. Authorization uses this row, not the team's member
/// list.
package struct SetMembership: Command {
    package static let rules = CommandRules(
        tag: 60, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let user: UserName
    package let team: UserName
    /// The user's role, or `nil` to remove them from the team.
    package let role: DriveRole?

    package init(of user: UserName, in team: UserName, as role: DriveRole?) {
        self.user = user
        self.team = team
        self.role = role
    }

    package enum Outcome: UInt8, CommandOutcome {
        case membershipSet = 39
        case noSuchUser = 51
        case limitReached = 5
    }

    package var slot: Slot? { self.user.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.team)
            || self.role == nil && proof.isUser(self.user.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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

extension ByteReader {
    fileprivate mutating func readRole() throws(FormatError) -> DriveRole? {
        try self.readOptional { (reader) throws(FormatError) in try DriveRole(from: &reader) }
    }
}

extension SetTeamMember: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.team)
        writer.write(self.user)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let team = try UserName(from: &reader)
        let user = try UserName(from: &reader)
        self.init(user, as: try reader.readRole(), in: team)
    }
}

extension SetMembership: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.write(self.team)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let user = try UserName(from: &reader)
        let team = try UserName(from: &reader)
        self.init(of: user, in: team, as: try reader.readRole())
    }
}
