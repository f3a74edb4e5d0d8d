package import OrderedStorage
package import Primitives
internal import Wire

/// Changes the list of a team. The role itself stands in the person's row: `SetMembership`.
package struct ListTeamMember: Command {
    package static let rules = CommandRules(
        tag: 59, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let team: PersonName
    package let person: PersonName
    /// Nil takes the person from the list.
    package let role: DriveRole?

    package init(_ person: PersonName, as role: DriveRole?, in team: PersonName) {
        self.team = team
        self.person = person
        self.role = role
    }

    package enum Outcome: UInt8, CommandOutcome {
        case memberListed = 37
        case noSuchTeam = 38
        case limitReached = 5
    }

    package var slot: Slot? { self.team.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool {
        proof.isOfAdministrator || proof.isOfManager(of: self.team)
            || self.role == nil && proof.isOf(self.person.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard var team = try entry.view.people.team(self.team), !team.isRemoved else {
            return .noSuchTeam
        }
        team.members.removeAll { $0.person == self.person }
        if let role {
            guard team.members.count < CatalogLimits.peoplePerTeam else { return .limitReached }
            team.members.append(TeamMember(self.person, role))
            team.members.sort { $0.person < $1.person }
        }
        entry.set(team)
        return .memberListed
    }
}

/// Gives a person a role in a team, or takes it away. Drives check this row, not the team's list of members.
package struct SetMembership: Command {
    package static let rules = CommandRules(
        tag: 60, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let person: PersonName
    package let team: PersonName
    /// Nil: the person leaves the team.
    package let role: DriveRole?

    package init(of person: PersonName, in team: PersonName, as role: DriveRole?) {
        self.person = person
        self.team = team
        self.role = role
    }

    package enum Outcome: UInt8, CommandOutcome {
        case membershipSet = 39
        case noSuchPerson = 51
        case limitReached = 5
    }

    package var slot: Slot? { self.person.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool {
        proof.isOfAdministrator || proof.isOfManager(of: self.team)
            || self.role == nil && proof.isOf(self.person.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard var person = try entry.view.people.person(self.person), !person.isRemoved else {
            return .noSuchPerson
        }
        person.teams.removeAll { $0.team == self.team }
        if let role {
            guard person.teams.count < CatalogLimits.teamsPerPerson else { return .limitReached }
            person.teams.append(Membership(role, in: self.team))
            person.teams.sort { $0.team < $1.team }
        }
        try entry.set(person)
        return .membershipSet
    }
}

extension ByteReader {
    fileprivate mutating func readRole() throws(FormatFault) -> DriveRole? {
        try self.readOptional { (reader) throws(FormatFault) in try DriveRole(from: &reader) }
    }
}

extension ListTeamMember: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.team)
        writer.write(self.person)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let team = try PersonName(from: &reader)
        let person = try PersonName(from: &reader)
        self.init(person, as: try reader.readRole(), in: team)
    }
}

extension SetMembership: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.write(self.team)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let person = try PersonName(from: &reader)
        let team = try PersonName(from: &reader)
        self.init(of: person, in: team, as: try reader.readRole())
    }
}
