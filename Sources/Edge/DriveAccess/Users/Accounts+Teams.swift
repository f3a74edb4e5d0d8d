import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// Teams, their members and their drives.
extension Accounts {
    /// Returns a page of the teams that weren't removed, by name. It may be short.
    package func teams(after: UserName?, limit: Int) async throws -> Page<Team, UserName> {
        try await self.index.teams(after: after, limit: limit)
    }

    /// Returns a team.
    ///
    /// - Throws: `.noSuchTeam` if it doesn't exist or was removed.
    package func team(_ name: UserName) async throws -> Team {
        let team = try await self.find(TeamQuery(name))
        guard let team, !team.isRemoved else { throw AccountError.noSuchTeam(name) }
        return team
    }

    /// Returns a page of a user's teams, sorted by name.
    package func teams(of user: User, after: UserName?, limit: Int) async throws
        -> Page<Team, UserName>
    {
        let names = user.teams.map(\.team).filter { name in after.map { $0 < name } ?? true }
            .sorted()
        let queries = names.prefix(limit).map { TeamQuery($0) }
        let teams = try await self.cluster.query(all: queries, deadline: self.deadline)
            .compactMap { try $0.get().found }
        let next = names.count > limit ? names[limit - 1] : nil
        return Page(teams.filter { !$0.isRemoved }, next: next)
    }

    /// Returns whether a user or team has this name.
    package func isKnown(_ name: UserName) async throws -> Bool {
        if try await self.exists(name) { return true }
        return try await self.find(TeamQuery(name))?.isRemoved == false
    }

    /// Creates a team and a drive of the same name.
    ///
    /// - Throws: `.nameTaken` or `.nameReserved` if the name isn't available.
    package func createTeam(_ name: UserName, quotaBytes: UInt64?) async throws {
        guard !UserName.reserved.contains(name.text) else { throw AccountError.nameReserved(name) }
        try await self.requireNoOwner(name)
        try await self.withNewKey(for: name.drive) { key in
            let create = CreateTeam(name, wrappedKey: key, quotaBytes: quotaBytes)
            switch try await self.submit(create) {
            case .teamCreated: return true
            case .nameTaken: throw AccountError.nameTaken(name)
            case .limitReached: throw AccountError.masterKeyRotating
            case .wrongMasterKey: return false
            }
        }
        await self.index.expedite([GlobalEntry(name, in: .teams)])
    }

    /// Sets a team's display name, or removes it if it is empty.
    ///
    /// - Throws: `.noSuchTeam`.
    package func renameTeam(_ name: UserName, to displayName: String) async throws {
        let rename = RenameTeam(name, to: displayName)
        guard try await self.submit(rename) == .teamRenamed
        else { throw AccountError.noSuchTeam(name) }
    }

    /// Sets whether a team's editors may have share links, in each of its drives.
    package func allowMemberLinks(_ isOn: Bool, in team: UserName) async throws {
        let text = AccountChange.text([isOn ? .memberLinksOn : .memberLinksOff], of: team.text)
        func allow(in drive: BucketName) async throws {
            _ = try await self.submit(
                AllowMemberLinks(isOn, in: drive, of: team),
                recording: self.events(.userChanged, name: text, in: [drive]), on: .memberLinksSet)
        }
        // The first command authorizes the caller, before anything reveals that the team exists.
        try await allow(in: team.drive)
        _ = try await self.team(team)
        for drive in try await self.drives(of: team) where drive != team.drive {
            try await allow(in: drive)
        }
    }

    /// Returns the setting of the team's first drive.
    private func allowsMemberLinks(in team: UserName) async throws -> Bool {
        try await self.find(DriveQuery(team.drive, for: team))?.row.allowsMemberLinks ?? false
    }

    /// Creates an additional drive for a team.
    ///
    /// - Throws: `.noSuchTeam`, or `.driveNameTaken` if the name isn't available.
    package func createDrive(
        _ drive: BucketName, of team: UserName, quotaBytes: UInt64?
    ) async throws {
        guard let name = UserName(drive.text), !UserName.reserved.contains(drive.text) else {
            throw AccountError.driveNameTaken(drive)
        }
        _ = try await self.team(team)
        // List the drive before it exists, so that no reader of the team's drives can miss it.
        try await self.preregister([drive], of: team)
        try await self.withNewKey(for: name.drive) { key in
            let create = CreateDrive(drive, of: team, wrappedKey: key, quotaBytes: quotaBytes)
            switch try await self.submit(create) {
            case .driveCreated: return true
            case .nameTaken: throw AccountError.driveNameTaken(drive)
            case .limitReached: throw AccountError.masterKeyRotating
            case .wrongMasterKey: return false
            }
        }
        if try await self.allowsMemberLinks(in: team) {
            _ = try await self.submit(AllowMemberLinks(true, in: drive, of: team))
        }
    }

    /// Calls `use` with a new wrapped key for a drive, and retries if it returns `false` because
    /// the master key changed.
    func withNewKey(
        for drive: BucketName, _ use: (_ wrappedKey: [UInt8]) async throws -> Bool
    ) async throws {
        for _ in 0..<Self.wrappingAttempts {
            let key = try await self.cluster.generateBucketKey(for: drive, deadline: self.deadline)
            if try await use(key.bytes) { return }
        }
        throw AccountError.masterKeyRotating
    }

    /// Sets a user's role in a team, or removes the user if `role` is `nil`.
    ///
    /// The team lists a user before they get the role and until after they lose it, so its list
    /// never misses a member.
    ///
    /// - Throws: `.noSuchUser`, `.noSuchTeam` or `.tooManyMembers`.
    package func setRole(_ role: DriveRole?, of user: UserName, in team: UserName) async throws {
        if role != nil {
            try await self.requireUser(user)
            try await self.list(user, as: role, in: team)
            let drives = try await self.drives(of: team)
            try await self.audit(
                .memberAdded, name: user.text, [.role: AuditDetails.text(role)], in: drives,
                notifiesManagers: self.notifiesManagers())
        }
        let set = SetMembership(of: user, in: team, as: role)
        let events = try await self.events(of: set)
        switch try await self.submit(set, recording: events, on: .membershipSet) {
        case .membershipSet: break
        // A removed user may still be on the team's list.
        case .noSuchUser: if role != nil { throw AccountError.noSuchUser(user) }
        case .limitReached: throw AccountError.tooManyMembers
        }
        if role ?? .viewer < .editor {
            await self.revokeClaims(of: user, through: [team])
        }
        if role == nil {
            try await self.list(user, as: nil, in: team)
        }
    }

    /// Releases the locks and uploads that a user's current account and teams no longer allow.
    ///
    /// Revoking access must not depend on the groups of other drives, so errors are ignored. A
    /// claim that is missed can't be used, and its group's `ClaimReview` releases it.
    ///
    /// - Parameter teams: The teams whose drives and shares to visit, or `nil` to visit those of
    ///   the user and all their teams.
    func revokeClaims(of name: UserName, through teams: [UserName]? = nil) async {
        var brief = self
        brief.deadline = min(self.deadline, self.environment.now + Self.revocationTimeout)
        do {
            let user = try await brief.find(UserQuery(name))
            let remaining = user.flatMap { $0.isDisabled || $0.isRemoved ? nil : $0.teams }
            let principals: [UserName] = teams ?? [name] + (user?.teams.map(\.team) ?? [])
            let lists = await principals.concurrentResults(limit: DriveAccess.maxCalls) {
                [brief] principal in
                try await brief.cluster.drives(reachableBy: principal, deadline: brief.deadline)
            }
            var drives: Set<BucketName> = []
            for case .success(let list) in lists { drives.formUnion(list) }
            _ = await drives.sorted().concurrentResults(limit: DriveAccess.maxCalls) {
                [brief] drive in
                try await brief.cluster.revokeClaims(
                    of: name, in: drive, keeping: remaining, deadline: brief.deadline)
            }
        } catch {
            // `ClaimReview` releases the remaining claims.
        }
    }

    static let revocationTimeout: Duration = .seconds(2)

    /// Describes a new role for the user's log, and a removal also for the team's.
    private func events(of set: SetMembership) async throws -> [Event] {
        let own = self.events(
            .userChanged, name: set.team.text, [.role: AuditDetails.text(set.role)],
            in: [set.user.drive])
        guard set.role == nil, !own.isEmpty else { return own }
        // Anybody may leave any team, which must not let them write to any drive's log.
        let teams = try await self.find(UserQuery(set.user))?.teams ?? []
        guard teams.contains(where: { $0.team == set.team }) else { return own }
        return own + self.events(.memberRemoved, name: set.user.text, in: [set.team.drive])
    }

    /// Returns whether a team's managers are notified of the roles that the caller gives.
    private func notifiesManagers() async throws -> Bool {
        guard let user else { return false }
        return try await self.find(UserQuery(user))?.isAdministrator == true
    }

    private func list(_ user: UserName, as role: DriveRole?, in team: UserName) async throws {
        let list = SetTeamMember(user, as: role, in: team)
        switch try await self.submit(list) {
        case .teamMemberSet: return
        case .noSuchTeam: throw AccountError.noSuchTeam(team)
        case .limitReached: throw AccountError.tooManyMembers
        }
    }

    /// Permanently removes a team.
    ///
    /// - Parameter newOwner: Who receives its drives and buckets, or `nil` to delete them.
    /// - Throws: `.noSuchTeam` if the team or the new owner doesn't exist.
    package func removeTeam(_ name: UserName, newOwner: UserName?) async throws {
        if let newOwner {
            guard newOwner != name else { throw AccountError.newOwnerIsSame(name) }
            guard try await self.isKnown(newOwner) else { throw AccountError.noSuchTeam(newOwner) }
        }
        let team = try await self.team(name)
        for member in team.members {
            try await self.setRole(nil, of: member.user, in: name)
        }
        let drives = try await self.drives(of: name)
        if let newOwner {
            try await self.audit(.driveTransferred, name: newOwner.text, in: drives)
            try await self.preregister(drives, of: newOwner)
        }
        for drive in drives {
            let handOver = TransferDrive(drive, from: name, to: newOwner)
            _ = try await self.submit(handOver)
        }
        _ = try await self.transferBuckets(of: name, to: newOwner)
        guard try await self.submit(RemoveTeam(name)) == .teamRemoved
        else { throw AccountError.noSuchTeam(name) }
        // The team may have received another one meanwhile.
        _ = try await self.transferBuckets(of: name, to: newOwner)
    }
}
