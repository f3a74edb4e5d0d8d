import OrderedStorage
import Primitives
import Wire

/// The names and memberships in a backup. A user and their team are often in different groups.
struct AccountSurvey: AreaSurvey {
    /// A user and one of their teams.
    struct Member: Hashable {
        let user: UserName
        let team: UserName
    }

    /// The names of all users and teams, including deleted ones.
    private(set) var names: Set<UserName> = []
    /// The memberships in users' rows.
    private(set) var roles: [Member: DriveRole] = [:]
    /// The memberships in teams' lists.
    private(set) var listed: Set<Member> = []

    mutating func note(_ row: SlotRowName, _ value: [UInt8]) throws(FormatError) {
        switch row.section {
        case Tables.users.section:
            let user = try User(decoding: value)
            self.names.insert(user.name)
            for membership in user.teams {
                self.roles[Member(user: user.name, team: membership.team)] = membership.role
            }
        case Tables.teams.section:
            let team = try Team(decoding: value)
            self.names.insert(team.name)
            self.listed.formUnion(team.members.map { Member(user: $0.user, team: team.name) })
        case _: break
        }
    }
}

extension RestoreRule where Value == User {
    /// Keeps the memberships that the teams list too. The others began or ended during the backup.
    static var withListedTeams: Self {
        Self.rewritten { _, old, context in
            let listed = context.survey(AccountSurvey.self).listed
            var user = old
            user.teams.removeAll { !listed.contains(.init(user: old.name, team: $0.team)) }
            return user
        }
    }
}

extension RestoreRule where Value == Team {
    /// Keeps the members whose own rows have the team, with the role that they have there.
    static var withConfirmedMembers: Self {
        Self.rewritten { _, old, context in
            let roles = context.survey(AccountSurvey.self).roles
            var team = old
            team.members = old.members.compactMap { member in
                roles[.init(user: member.user, team: old.name)].map { TeamMember(member.user, $0) }
            }
            return team
        }
    }
}
