import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Creates, changes and removes users. The operator's command line and the files API both do it here.
package struct Accounts: Sendable {
    /// By which right somebody changes accounts.
    package enum Right: Sendable {
        /// The process has the cluster's authority.
        case ofOperator
        /// A user has sent this secret. The group's leader checks it.
        case ofUser(secret: String)
    }

    let environment: any Environment
    let cluster: ClusterClient
    private let passwords: PasswordHashing
    /// The client that asks, or `nil` for the operator.
    package var origin: RequestOrigin?
    /// The signed-in user who asks, for the audit log.
    package var user: UserName?

    package static let passwordBytes = 8...1_024
    /// How long a user may take to accept an invitation.
    package static let invitationSeconds: UInt32 = 7 * 86_400
    /// How often a new key is wrapped again if the master key changes meanwhile.
    static let wrappingAttempts = 5

    package init(
        environment: any Environment, cluster: ClusterClient, passwords: PasswordHashing
    ) {
        self.environment = environment
        self.cluster = cluster
        self.passwords = passwords
    }

    func decide<Asked: Command>(
        _ command: Asked, by right: Right, deadline: Instant
    ) async throws(AccountError) -> Asked.Outcome {
        do throws(ClusterError) {
            switch right {
            case .ofOperator:
                return try await self.cluster.submitWithoutSession(command, deadline: deadline)
            case .ofUser(let secret):
                let outcome = try await self.cluster.submit(
                    command, with: secret, deadline: deadline)
                if let outcome { return outcome }
            }
        } catch { throw .cluster(error) }
        throw .forbidden
    }

    func ask<Value>(
        _ work: () async throws(ClusterError) -> Value
    ) async throws(AccountError) -> Value {
        do throws(ClusterError) { return try await work() } catch { throw .cluster(error) }
    }

    /// Writes an entry to the audit log of each drive, and waits until all are committed.
    ///
    /// Whatever opens a drive to somebody calls this before they get the role or the secret, so
    /// there is no such access without an entry. The operator's actions are not logged.
    func audit(
        _ action: AuditAction, name: String, in drives: [BucketName], deadline: Instant
    ) async throws(AccountError) {
        guard let user, let origin else { return }
        let entry = AuditEntry(
            action, by: user, from: origin, at: self.environment.wallClock, name: name)
        for drive in drives {
            _ = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.submit(RecordAudit([entry], in: drive), deadline: deadline)
            }
        }
    }

    /// Returns the drives that a user or team owns, including transferred ones.
    func drives(
        of owner: UserName, deadline: Instant
    ) async throws(AccountError) -> [BucketName] {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.buckets(of: owner.owner, deadline: deadline)
        }.filter(\.isDrive).map(\.name)
    }

    // MARK: Users

    /// Everybody who was not removed, in the order of their names.
    package func users(deadline: Instant) async throws(AccountError) -> [User] {
        try await self.ask { () async throws(ClusterError) in
            try await self.cluster.users(deadline: deadline).filter { !$0.isRemoved }
        }
    }

    package struct NewUser: Sendable {
        package let name: UserName
        package var isAdministrator = false
        /// Of the drive; nil: none.
        package var quotaBytes: UInt64?
        /// Nil for a user who is to be invited.
        package var password: String?
        /// Whether the user gets the access keys and buckets of an owner who has the same name.
        package var adoptsOwner = false

        package init(_ name: UserName) { self.name = name }
    }

    /// Creates a user and a drive of the same name.
    package func create(
        _ user: NewUser, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        let name = user.name
        guard !UserName.reserved.contains(name.text) else { throw .nameReserved(name) }
        if !user.adoptsOwner {
            let keys = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.accessKeys(deadline: deadline)
            }
            // Such a key would open the new drive.
            guard !keys.contains(where: { $0.owner == name.owner }) else { throw .nameTaken(name) }
        }
        var record: PasswordRecord?
        if let password = user.password { record = try await self.record(of: password) }
        for _ in 0..<Self.wrappingAttempts {
            let key = try await self.ask { () async throws(ClusterError) in
                try await self.cluster.makeBucketKey(for: name.drive, deadline: deadline)
            }
            let create = CreateUser(
                name: name, isAdministrator: user.isAdministrator, password: record,
                wrappedKey: key.bytes, quotaBytes: user.quotaBytes)
            switch try await self.decide(create, by: right, deadline: deadline) {
            case .userCreated: return
            case .nameTaken: throw .nameTaken(name)
            case .limitReached: throw .masterKeyChanges
            case .wrongMasterKey: continue
            }
        }
        throw .masterKeyChanges
    }

    package func change(
        _ name: UserName, _ changes: UserChanges, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchUser(name) }
        if changes.isAdministrator == false || changes.isDisabled == true {
            try await self.checkIsNotLast(name, deadline: deadline)
        }
        let change = ChangeUser(name, changes)
        guard try await self.decide(change, by: right, deadline: deadline) == .userChanged else {
            throw .noSuchUser(name)
        }
    }

    /// - Parameter quotaBytes: nil: no bound.
    package func setQuota(
        _ quotaBytes: UInt64?, of name: UserName, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        do throws(AccountError) {
            try await self.setQuota(quotaBytes, of: name.drive, by: right, deadline: deadline)
        } catch {
            guard case .noSuchDrive = error else { throw error }
            throw .noSuchUser(name)
        }
    }

    /// The same for any drive.
    package func setQuota(
        _ quotaBytes: UInt64?, of drive: BucketName, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        let set = SetQuota(quotaBytes, of: drive)
        guard try await self.decide(set, by: right, deadline: deadline) == .quotaSet else {
            throw .noSuchDrive(drive)
        }
    }

    /// How the cluster is.
    package func overview(by deadline: Instant) async -> ClusterOverview {
        await ClusterOverview.read(from: self.cluster, by: deadline)
    }

    /// Removes a user for good.
    ///
    /// - Parameter heir: who gets the drive; nil: it is deleted with everything in it.
    package func remove(
        _ name: UserName, heir: UserName?, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        if let heir {
            guard heir != name else { throw .heirIsSame(name) }
            guard try await self.isKnown(heir, deadline: deadline) else {
                throw .noSuchUser(heir)
            }
        }
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchUser(name) }
        try await self.checkIsNotLast(name, deadline: deadline)
        let user = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.query(UserQuery(name), deadline: deadline).found
        }
        for membership in user?.teams ?? [] {
            try await self.setRole(
                nil, of: name, in: membership.team, by: right, deadline: deadline)
        }
        let drives = try await self.drives(of: name, deadline: deadline)
        if let heir {
            try await self.audit(.driveTransferred, name: heir.text, in: drives, deadline: deadline)
        }
        for drive in drives where drive != name.drive {
            let handOver = HandOverDrive(drive, from: name, to: heir)
            _ = try await self.decide(handOver, by: right, deadline: deadline)
        }
        let remove = RemoveUser(name, heir: heir)
        guard try await self.decide(remove, by: right, deadline: deadline) == .userRemoved else {
            throw .noSuchUser(name)
        }
    }

    /// Throws if the user is the only one who may manage others.
    private func checkIsNotLast(
        _ name: UserName, deadline: Instant
    ) async throws(AccountError) {
        let administrators = try await self.users(deadline: deadline)
            .filter { $0.isAdministrator && !$0.isDisabled }.map(\.name)
        guard administrators != [name] else { throw .lastAdministrator(name) }
    }

    package func exists(
        _ name: UserName, deadline: Instant
    ) async throws(AccountError) -> Bool {
        let user = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.query(UserQuery(name), deadline: deadline).found
        }
        return user.map { !$0.isRemoved } ?? false
    }

    /// Users whose display names are asked for at once.
    private static let namesTogether = 32

    /// What users want to be called. Left out are those who haven't said it, and those whose group doesn't answer.
    package func displayNames(
        of names: Set<UserName>, deadline: Instant
    ) async -> [UserName: String] {
        await withTaskGroup(of: User?.self) { group in
            var found: [UserName: String] = [:]
            func note(_ user: User?) {
                guard let user, !user.displayName.isEmpty else { return }
                found[user.name] = user.displayName
            }
            for (place, name) in names.enumerated() {
                if place >= Self.namesTogether, let user = await group.next() { note(user) }
                group.addTask {
                    do throws(ClusterError) {
                        return try await self.cluster.query(UserQuery(name), deadline: deadline)
                            .found
                    } catch { return nil }
                }
            }
            for await user in group { note(user) }
            return found
        }
    }

    // MARK: Passwords

    /// Sets a password, and revokes the user's sessions and access keys.
    package func setPassword(
        _ password: String, of name: UserName, by right: Right, deadline: Instant
    ) async throws(AccountError) {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchUser(name) }
        let set = SetPassword(try await self.record(of: password), of: name)
        guard try await self.decide(set, by: right, deadline: deadline) == .passwordSet else {
            throw .noSuchUser(name)
        }
        // An operator sets passwords for users who can't sign in any more.
        if case .ofOperator = right {
            try await self.removeTwoFactor(of: name, by: right, deadline: deadline)
        }
    }

    /// Revokes a user's password, sessions and access keys. Returns the secret by which they choose a new password.
    package func invite(
        _ name: UserName, isReset: Bool = true, by right: Right, deadline: Instant
    ) async throws(AccountError) -> PersonalSecret {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchUser(name) }
        let secret = PersonalSecret(
            .invitation, in: name.slot,
            random: self.environment.randomBytes(PersonalSecret.randomBytes))
        let invite = InviteUser(
            name, token: SessionToken(of: secret.text), lifetimeSeconds: Self.invitationSeconds)
        guard try await self.decide(invite, by: right, deadline: deadline) == .userInvited else {
            throw .noSuchUser(name)
        }
        // A new user has no password to reset.
        if isReset {
            let drives = try await self.drives(of: name, deadline: deadline)
            try await self.audit(.passwordReset, name: name.text, in: drives, deadline: deadline)
        }
        return secret
    }

    /// Sets the password of a user who was invited.
    package func accept(
        invitation secret: String, of name: UserName, password: String, deadline: Instant
    ) async throws(AccountError) {
        let accept = AcceptInvitation(
            SessionToken(of: secret), of: name, password: try await self.record(of: password))
        let outcome: AcceptInvitation.Outcome
        do throws(AccountError) {
            outcome = try await self.decide(
                accept, by: .ofUser(secret: secret), deadline: deadline)
        } catch { throw error == .forbidden ? .invitationEnded : error }
        guard outcome == .passwordSet else { throw .invitationEnded }
    }

    private func record(of password: String) async throws(AccountError) -> PasswordRecord {
        guard Self.passwordBytes.contains(password.utf8.count) else { throw .badPassword }
        guard let record = await self.passwords.record(of: password, from: self.origin?.address)
        else {
            throw .cluster(.unavailable("too many passwords are being hashed"))
        }
        return record
    }
}

extension SessionToken {
    /// The hash of a secret.
    package init(of secret: String) {
        guard let token = Self(sha256: SHA256.hash(Array(secret.utf8))) else {
            brokenInvariant("a SHA-256 has 32 bytes")
        }
        self = token
    }
}
