import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// Teams, their members and their drives.
extension Accounts {
    /// Every team that was not removed, in the order of their names.
    package func teams(deadline: Instant) async throws(AccountFault) -> [Team] {
        try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.teams(deadline: deadline).filter { !$0.isRemoved }
        }
    }

    package func team(_ name: PersonName, deadline: Instant) async throws(AccountFault) -> Team {
        let team = try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.query(TeamQuery(name), deadline: deadline).found
        }
        guard let team, !team.isRemoved else { throw .noSuchTeam(name) }
        return team
    }

    /// Whether there is a person or a team of this name.
    package func isKnown(
        _ name: PersonName, deadline: Instant
    ) async throws(AccountFault) -> Bool {
        if try await self.exists(name, deadline: deadline) { return true }
        do throws(AccountFault) {
            _ = try await self.team(name, deadline: deadline)
            return true
        } catch {
            guard case .noSuchTeam = error else { throw error }
            return false
        }
    }

    /// Creates a team and a drive of the same name.
    package func createTeam(
        _ name: PersonName, quotaBytes: UInt64?, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        guard !PersonName.reserved.contains(name.text) else { throw .nameReserved(name) }
        try await self.withNewKey(for: name.drive, deadline: deadline) {
            (key) async throws(AccountFault) in
            let create = CreateTeam(name, wrappedKey: key, quotaBytes: quotaBytes)
            switch try await self.decide(create, by: right, deadline: deadline) {
            case .teamCreated: return true
            case .nameTaken: throw .nameTaken(name)
            case .limitReached: throw .masterKeyChanges
            case .wrongMasterKey: return false
            }
        }
    }

    /// Gives a team another drive.
    package func createDrive(
        _ drive: BucketName, of team: PersonName, quotaBytes: UInt64?, by right: Right,
        deadline: Instant
    ) async throws(AccountFault) {
        guard let name = PersonName(drive.text), !PersonName.reserved.contains(drive.text) else {
            throw .driveNameTaken(drive)
        }
        _ = try await self.team(team, deadline: deadline)
        try await self.withNewKey(for: name.drive, deadline: deadline) {
            (key) async throws(AccountFault) in
            let create = CreateDrive(drive, of: team, wrappedKey: key, quotaBytes: quotaBytes)
            switch try await self.decide(create, by: right, deadline: deadline) {
            case .driveCreated: return true
            case .nameTaken: throw .driveNameTaken(drive)
            case .limitReached: throw .masterKeyChanges
            case .wrongMasterKey: return false
            }
        }
    }

    /// Makes a key for a drive, again if the master key changes meanwhile.
    private func withNewKey(
        for drive: BucketName, deadline: Instant,
        _ use: (_ wrappedKey: [UInt8]) async throws(AccountFault) -> Bool
    ) async throws(AccountFault) {
        for _ in 0..<Self.wrappingAttempts {
            let key = try await self.ask { () async throws(ClusterFault) in
                try await self.cluster.makeBucketKey(for: drive, deadline: deadline)
            }
            if try await use(key.bytes) { return }
        }
        throw .masterKeyChanges
    }

    /// Gives a person a role in a team, or takes it away.
    ///
    /// The team's list has a person before they have the role, and after they have lost it: so it lacks nobody.
    package func setRole(
        _ role: DriveRole?, of person: PersonName, in team: PersonName, by right: Right,
        deadline: Instant
    ) async throws(AccountFault) {
        if role != nil {
            guard try await self.exists(person, deadline: deadline) else {
                throw .noSuchPerson(person)
            }
            try await self.list(person, as: role, in: team, by: right, deadline: deadline)
            let drives = try await self.drives(of: team, deadline: deadline)
            try await self.audit(.memberAdded, name: person.text, in: drives, deadline: deadline)
        }
        let set = SetMembership(of: person, in: team, as: role)
        switch try await self.decide(set, by: right, deadline: deadline) {
        case .membershipSet: break
        // A person who is gone is still in the list.
        case .noSuchPerson: if role != nil { throw .noSuchPerson(person) }
        case .limitReached: throw .tooManyMembers
        }
        if role == nil {
            try await self.list(person, as: nil, in: team, by: right, deadline: deadline)
        }
    }

    private func list(
        _ person: PersonName, as role: DriveRole?, in team: PersonName, by right: Right,
        deadline: Instant
    ) async throws(AccountFault) {
        let list = ListTeamMember(person, as: role, in: team)
        switch try await self.decide(list, by: right, deadline: deadline) {
        case .memberListed: return
        case .noSuchTeam: throw .noSuchTeam(team)
        case .limitReached: throw .tooManyMembers
        }
    }

    /// Removes a team for good.
    ///
    /// - Parameter heir: who gets its drives; nil: they are deleted with everything in them.
    package func removeTeam(
        _ name: PersonName, heir: PersonName?, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        if let heir {
            guard heir != name else { throw .heirIsSame(name) }
            if !(try await self.exists(heir, deadline: deadline)) {
                _ = try await self.team(heir, deadline: deadline)
            }
        }
        let team = try await self.team(name, deadline: deadline)
        for member in team.members {
            try await self.setRole(
                nil, of: member.person, in: name, by: right, deadline: deadline)
        }
        let drives = try await self.drives(of: name, deadline: deadline)
        if let heir {
            try await self.audit(.driveTransferred, name: heir.text, in: drives, deadline: deadline)
        }
        for drive in drives {
            let handOver = HandOverDrive(drive, from: name, to: heir)
            _ = try await self.decide(handOver, by: right, deadline: deadline)
        }
        guard try await self.decide(RemoveTeam(name), by: right, deadline: deadline) == .teamRemoved
        else { throw .noSuchTeam(name) }
    }
}
