import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Creates, changes and removes people. The operator's command line and the files API both do it here.
package struct Accounts: Sendable {
    /// By which right somebody changes accounts.
    package enum Right: Sendable {
        /// The process has the cluster's authority.
        case ofOperator
        /// A person has sent this secret. The group's leader checks it.
        case ofPerson(secret: String)
    }

    let environment: any Environment
    let cluster: ClusterClient
    private let passwords: PasswordHashing
    /// The client that asks, or `nil` for the operator.
    package var origin: RequestOrigin?
    /// The signed-in user who asks, for the audit log.
    package var user: PersonName?

    package static let passwordBytes = 8...1_024
    /// How long a person may take to accept an invitation.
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
    ) async throws(AccountFault) -> Asked.Outcome {
        do throws(ClusterFault) {
            switch right {
            case .ofOperator:
                return try await self.cluster.submitWithoutSession(command, deadline: deadline)
            case .ofPerson(let secret):
                let outcome = try await self.cluster.submit(
                    command, with: secret, deadline: deadline)
                if let outcome { return outcome }
            }
        } catch { throw .cluster(error) }
        throw .forbidden
    }

    func ask<Value>(
        _ work: () async throws(ClusterFault) -> Value
    ) async throws(AccountFault) -> Value {
        do throws(ClusterFault) { return try await work() } catch { throw .cluster(error) }
    }

    /// Writes an entry to the audit log of each drive, and waits until all are committed.
    ///
    /// Whatever opens a drive to somebody calls this before they get the role or the secret, so
    /// there is no such access without an entry. The operator's actions are not logged.
    func audit(
        _ action: AuditAction, name: String, in drives: [BucketName], deadline: Instant
    ) async throws(AccountFault) {
        guard let user, let origin else { return }
        let entry = AuditEntry(
            action, by: user, from: origin, at: self.environment.wallClock, name: name)
        for drive in drives {
            _ = try await self.ask { () async throws(ClusterFault) in
                try await self.cluster.submit(RecordAudit([entry], in: drive), deadline: deadline)
            }
        }
    }

    /// Returns the drives that a user or team owns, including transferred ones.
    func drives(
        of owner: PersonName, deadline: Instant
    ) async throws(AccountFault) -> [BucketName] {
        try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.buckets(of: owner.owner, deadline: deadline)
        }.filter(\.isDrive).map(\.name)
    }

    // MARK: People

    /// Everybody who was not removed, in the order of their names.
    package func people(deadline: Instant) async throws(AccountFault) -> [Person] {
        try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.people(deadline: deadline).filter { !$0.isRemoved }
        }
    }

    package struct NewPerson: Sendable {
        package let name: PersonName
        package var isAdministrator = false
        /// Of the drive; nil: none.
        package var quotaBytes: UInt64?
        /// Nil for a person who is to be invited.
        package var password: String?
        /// Whether the person gets the access keys and buckets of an owner who has the same name.
        package var adoptsOwner = false

        package init(_ name: PersonName) { self.name = name }
    }

    /// Creates a person and a drive of the same name.
    package func create(
        _ person: NewPerson, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        let name = person.name
        guard !PersonName.reserved.contains(name.text) else { throw .nameReserved(name) }
        if !person.adoptsOwner {
            let keys = try await self.ask { () async throws(ClusterFault) in
                try await self.cluster.accessKeys(deadline: deadline)
            }
            // Such a key would open the new drive.
            guard !keys.contains(where: { $0.owner == name.owner }) else { throw .nameTaken(name) }
        }
        var record: PasswordRecord?
        if let password = person.password { record = try await self.record(of: password) }
        for _ in 0..<Self.wrappingAttempts {
            let key = try await self.ask { () async throws(ClusterFault) in
                try await self.cluster.makeBucketKey(for: name.drive, deadline: deadline)
            }
            let create = CreatePerson(
                name: name, isAdministrator: person.isAdministrator, password: record,
                wrappedKey: key.bytes, quotaBytes: person.quotaBytes)
            switch try await self.decide(create, by: right, deadline: deadline) {
            case .personCreated: return
            case .nameTaken: throw .nameTaken(name)
            case .limitReached: throw .masterKeyChanges
            case .wrongMasterKey: continue
            }
        }
        throw .masterKeyChanges
    }

    package func change(
        _ name: PersonName, _ changes: PersonChanges, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchPerson(name) }
        if changes.isAdministrator == false || changes.isDisabled == true {
            try await self.checkIsNotLast(name, deadline: deadline)
        }
        let change = ChangePerson(name, changes)
        guard try await self.decide(change, by: right, deadline: deadline) == .personChanged else {
            throw .noSuchPerson(name)
        }
    }

    /// - Parameter quotaBytes: nil: no bound.
    package func setQuota(
        _ quotaBytes: UInt64?, of name: PersonName, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        do throws(AccountFault) {
            try await self.setQuota(quotaBytes, of: name.drive, by: right, deadline: deadline)
        } catch {
            guard case .noSuchDrive = error else { throw error }
            throw .noSuchPerson(name)
        }
    }

    /// The same for any drive.
    package func setQuota(
        _ quotaBytes: UInt64?, of drive: BucketName, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        let set = SetQuota(quotaBytes, of: drive)
        guard try await self.decide(set, by: right, deadline: deadline) == .quotaSet else {
            throw .noSuchDrive(drive)
        }
    }

    /// How the cluster is.
    package func overview(by deadline: Instant) async -> ClusterOverview {
        await ClusterOverview.read(from: self.cluster, by: deadline)
    }

    /// Removes a person for good.
    ///
    /// - Parameter heir: who gets the drive; nil: it is deleted with everything in it.
    package func remove(
        _ name: PersonName, heir: PersonName?, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        if let heir {
            guard heir != name else { throw .heirIsSame(name) }
            guard try await self.isKnown(heir, deadline: deadline) else {
                throw .noSuchPerson(heir)
            }
        }
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchPerson(name) }
        try await self.checkIsNotLast(name, deadline: deadline)
        let person = try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.query(PersonQuery(name), deadline: deadline).found
        }
        for membership in person?.teams ?? [] {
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
        let remove = RemovePerson(name, heir: heir)
        guard try await self.decide(remove, by: right, deadline: deadline) == .personRemoved else {
            throw .noSuchPerson(name)
        }
    }

    /// Throws if the person is the only one who may manage others.
    private func checkIsNotLast(
        _ name: PersonName, deadline: Instant
    ) async throws(AccountFault) {
        let administrators = try await self.people(deadline: deadline)
            .filter { $0.isAdministrator && !$0.isDisabled }.map(\.name)
        guard administrators != [name] else { throw .lastAdministrator(name) }
    }

    package func exists(
        _ name: PersonName, deadline: Instant
    ) async throws(AccountFault) -> Bool {
        let person = try await self.ask { () async throws(ClusterFault) in
            try await self.cluster.query(PersonQuery(name), deadline: deadline).found
        }
        return person.map { !$0.isRemoved } ?? false
    }

    /// People whose display names are asked for at once.
    private static let namesTogether = 32

    /// What people want to be called. Left out are those who haven't said it, and those whose group doesn't answer.
    package func displayNames(
        of names: Set<PersonName>, deadline: Instant
    ) async -> [PersonName: String] {
        await withTaskGroup(of: Person?.self) { group in
            var found: [PersonName: String] = [:]
            func note(_ person: Person?) {
                guard let person, !person.displayName.isEmpty else { return }
                found[person.name] = person.displayName
            }
            for (place, name) in names.enumerated() {
                if place >= Self.namesTogether, let person = await group.next() { note(person) }
                group.addTask {
                    do throws(ClusterFault) {
                        return try await self.cluster.query(PersonQuery(name), deadline: deadline)
                            .found
                    } catch { return nil }
                }
            }
            for await person in group { note(person) }
            return found
        }
    }

    // MARK: Passwords

    /// Sets a password, and revokes the user's sessions and access keys.
    package func setPassword(
        _ password: String, of name: PersonName, by right: Right, deadline: Instant
    ) async throws(AccountFault) {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchPerson(name) }
        let set = SetPassword(try await self.record(of: password), of: name)
        guard try await self.decide(set, by: right, deadline: deadline) == .passwordSet else {
            throw .noSuchPerson(name)
        }
        // An operator sets passwords for people who can't sign in any more.
        if case .ofOperator = right {
            try await self.removeSecondFactor(of: name, by: right, deadline: deadline)
        }
    }

    /// Revokes a user's password, sessions and access keys. Returns the secret by which they choose a new password.
    package func invite(
        _ name: PersonName, isReset: Bool = true, by right: Right, deadline: Instant
    ) async throws(AccountFault) -> PersonalSecret {
        guard try await self.exists(name, deadline: deadline) else { throw .noSuchPerson(name) }
        let secret = PersonalSecret(
            .invitation, in: name.slot,
            random: self.environment.randomBytes(PersonalSecret.randomBytes))
        let invite = InvitePerson(
            name, token: SessionToken(of: secret.text), lifetimeSeconds: Self.invitationSeconds)
        guard try await self.decide(invite, by: right, deadline: deadline) == .personInvited else {
            throw .noSuchPerson(name)
        }
        // A new user has no password to reset.
        if isReset {
            let drives = try await self.drives(of: name, deadline: deadline)
            try await self.audit(.passwordReset, name: name.text, in: drives, deadline: deadline)
        }
        return secret
    }

    /// Sets the password of a person who was invited.
    package func accept(
        invitation secret: String, of name: PersonName, password: String, deadline: Instant
    ) async throws(AccountFault) {
        let accept = AcceptInvitation(
            SessionToken(of: secret), of: name, password: try await self.record(of: password))
        let outcome: AcceptInvitation.Outcome
        do throws(AccountFault) {
            outcome = try await self.decide(
                accept, by: .ofPerson(secret: secret), deadline: deadline)
        } catch { throw error == .forbidden ? .invitationEnded : error }
        guard outcome == .passwordSet else { throw .invitationEnded }
    }

    private func record(of password: String) async throws(AccountFault) -> PasswordRecord {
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
