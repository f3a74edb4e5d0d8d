import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// Teams, their members and their drives.
extension Accounts {
    /// Every team that was not removed, in the order of their names.
    package func teams(deadline: Instant) async throws(AccountError) -> [Team] {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.teams(deadline: deadline).filter { !$0.isRemoved }
        }
    }

    package func team(_ name: UserName, deadline: Instant) async throws(AccountError) -> Team {
        let team = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.query(TeamQuery(name), deadline: deadline).found
        }
        guard let team, !team.isRemoved else { throw .noSuchTeam(name) }
        return team
    }

    /// Whether there is a user or a team of this name.
    package func isKnown(
        _ name: UserName, deadline: Instant
    ) async throws(AccountError) -> Bool {
        if try await self.exists(name, deadline: deadline) { return true }
        do throws(AccountError) {
            _ = try await self.team(name, deadline: deadline)
            return true
        } catch {
            guard case .noSuchTeam = error else { throw error }
            return false
        }
    }

    /// Creates a team and a drive of the same name.
    package func createTeam(
        _ name: UserName, quotaBytes: UInt64?, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        guard !UserName.reserved.contains(name.text) else { throw .nameReserved(name) }
        try await self.withNewKey(for: name.drive, deadline: deadline) {
            (key) async throws(AccountError) in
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
        _ drive: BucketName, of team: UserName, quotaBytes: UInt64?, by right: Right,
        deadline: Instant
    ) async throws(AccountError) {
        guard let name = UserName(drive.text), !UserName.reserved.contains(drive.text) else {
            throw .driveNameTaken(drive)
        }
        _ = try await self.team(team, deadline: deadline)
        try await self.withNewKey(for: name.drive, deadline: deadline) {
            (key) async throws(AccountError) in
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
        _ use: (_ wrappedKey: [UInt8]) async throws(AccountError) -> Bool
    ) async throws(AccountError) {
        for _ in 0..<Self.wrappingAttempts {
            let key = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.makeBucketKey(for: drive, deadline: deadline)
            }
            if try await use(key.bytes) { return }
        }
        throw .masterKeyChanges
    }

    /// Gives a user a role in a team, or takes it away.
    ///
    /// The team's list has a user before they have the role, and after they have lost it: so it lacks nobody.
    package func setRole(
        _ role: DriveRole?, of user: UserName, in team: UserName, by right: Right,
        deadline: Instant
    ) async throws(AccountError) {
        if role != nil {
            guard try await self.exists(user, deadline: deadline) else {
                throw .noSuchUser(user)
            }
            try await self.list(user, as: role, in: team, by: right, deadline: deadline)
            let drives = try await self.drives(of: team, deadline: deadline)
            try await self.audit(.memberAdded, name: user.text, in: drives, deadline: deadline)
        }
        let set = SetMembership(of: user, in: team, as: role)
        switch try await self.decide(set, by: right, deadline: deadline) {
        case .membershipSet: break
        // A user who is gone is still in the list.
        case .noSuchUser: if role != nil { throw .noSuchUser(user) }
        case .limitReached: throw .tooManyMembers
        }
        if role == nil {
            try await self.list(user, as: nil, in: team, by: right, deadline: deadline)
        }
    }

    private func list(
        _ user: UserName, as role: DriveRole?, in team: UserName, by right: Right,
        deadline: Instant
    ) async throws(AccountError) {
        let list = ListTeamMember(user, as: role, in: team)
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
        _ name: UserName, heir: UserName?, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        if let heir {
            guard heir != name else { throw .heirIsSame(name) }
            if !(try await self.exists(heir, deadline: deadline)) {
                _ = try await self.team(heir, deadline: deadline)
            }
        }
        let team = try await self.team(name, deadline: deadline)
        for member in team.members {
            try await self.setRole(
                nil, of: member.user, in: name, by: right, deadline: deadline)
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
