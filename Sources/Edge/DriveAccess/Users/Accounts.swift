import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Manages users, teams and their credentials, for both the command line and the files API.
///
/// A value serves one operation, all of whose calls share its deadline.
///
/// Methods throw `AccountError.forbidden` if the credential doesn't allow the change, and
/// a `ClusterError` if metadata is unavailable.
package struct Accounts: Sendable {
    /// What authorizes a change.
    package enum Credential: Sendable {
        /// The process has the cluster's own authority, as the operator's commands do.
        case clusterOperator
        /// A user's token, which the group's leader verifies.
        case signedInUser(secret: String)
    }

    let environment: any Environment
    let cluster: ClusterClient
    private let passwords: PasswordHashing
    var credential: Credential
    var deadline: Instant
    /// The client that sent the request, or `nil` for the operator.
    package var origin: RequestOrigin?
    /// The signed-in user who sent the request, for the audit log.
    package var user: UserName?
    /// The request's authorization, which drops a command whose client has disconnected. The leader
    /// itself checks the permission.
    private var authority = Authority.system

    package static let passwordBytes = 8...1_024
    /// The lifetime of an invitation.
    package static let invitationSeconds: UInt32 = 7 * 86_400
    /// The number of attempts to wrap a new key while the master key is changing.
    static let wrappingAttempts = 5

    package init(
        environment: any Environment, cluster: ClusterClient, passwords: PasswordHashing,
        by credential: Credential, deadline: Instant
    ) {
        self.environment = environment
        self.cluster = cluster
        self.passwords = passwords
        self.credential = credential
        self.deadline = deadline
    }

    /// Creates the accounts for one request.
    package init(_ drives: DriveAccess, by credential: Credential, deadline: Instant) {
        self.init(
            environment: drives.environment, cluster: drives.objects.metadata.cluster,
            passwords: drives.passwords, by: credential, deadline: deadline)
        self.authority = drives.authority
    }

    var index: ClusterIndex { self.cluster.index(deadline: self.deadline) }

    func find<Q: Query>(_ query: Q) async throws -> Q.Answer? {
        try await self.cluster.query(query, deadline: self.deadline).found
    }

    func submit<C: Command>(_ command: C, audit: CommandAudit? = nil) async throws -> C.Outcome {
        switch self.credential {
        case .clusterOperator:
            return try await self.cluster.submitIdempotent(command, deadline: self.deadline)
        case .signedInUser(let secret):
            let outcome = try await self.cluster.submit(
                command, with: secret, audit: audit, deadline: self.deadline
            ) { [authority] () throws(ClusterError) in
                if case .request(let request) = authority { try request.requireClient() }
            }
            if let outcome {
                if case .request(let request) = self.authority { request.noteWrite() }
                return outcome
            }
        }
        throw AccountError.forbidden
    }

    /// Returns the drives that a user or team owns, including transferred ones.
    func drives(of owner: UserName) async throws -> [BucketName] {
        try await self.index.buckets(of: [owner.owner], in: [.drives]).map(\.name)
    }

    /// Lists drives among those of the user or team who is about to own them.
    func preregister(_ drives: [BucketName], of owner: UserName) async throws {
        try await self.index.preregister(
            drives.map { GlobalEntry($0, in: .drives, of: owner.owner) })
    }

    // MARK: Users

    /// Returns all users that weren't removed, sorted by name.
    package func users(skipping: [GroupID] = []) async throws -> [ListedUser] {
        try await self.cluster.users(skipping: skipping, deadline: self.deadline).filter {
            !$0.user.isRemoved
        }
    }

    /// Returns a page of the users who weren't removed, by name. It may be short.
    package func users(after: UserName?, limit: Int) async throws -> Page<ListedUser, UserName> {
        try await self.index.users(after: after, limit: limit)
    }

    /// Returns users, also disabled ones, who have a word that begins with each word of a text.
    package func users(matching text: String, limit: Int) async throws -> (
        users: [ListedUser], isTruncated: Bool
    ) {
        let query = DirectoryQuery(
            text.prefix(bytes: CatalogLimits.userLabelBytes), kinds: [.user, .disabledUser],
            limit: limit)
        let found = try await self.index.search(query)
        return (found.users, found.isTruncated)
    }

    /// The parameters of a user to create.
    package struct NewUser: Sendable {
        package let name: UserName
        package var isAdministrator = false
        /// The drive's quota in bytes, or `nil` if it is unlimited.
        package var quotaBytes: UInt64?
        /// The initial password, or `nil` if the user will be invited.
        package var password: String?
        /// Whether the user takes over the access keys and buckets of an existing owner with the
        /// same name.
        package var adoptsOwner = false
        /// The profile and further permissions.
        package var changes = UserChanges()

        package init(_ name: UserName) { self.name = name }
    }

    /// Creates a user and a drive of the same name.
    ///
    /// - Throws: `.nameTaken` or `.nameReserved` if the name isn't available, `.badPassword`,
    ///   `.badEmail` or `.emailTaken`.
    package func create(_ user: NewUser) async throws {
        let name = user.name
        guard !UserName.reserved.contains(name.text) else { throw AccountError.nameReserved(name) }
        if !user.adoptsOwner { try await self.requireNoOwner(name) }
        // Claimed first, so that an address in use doesn't leave a user without a profile.
        try await self.claimEmail(in: user.changes, for: name)
        var record: PasswordRecord?
        if let password = user.password { record = try await self.record(of: password) }
        try await self.withNewKey(for: name.drive) { key in
            let create = CreateUser(
                name: name, isAdministrator: user.isAdministrator, password: record,
                wrappedKey: key, quotaBytes: user.quotaBytes)
            let events = self.events([.created], of: name)
            switch try await self.submit(create, recording: events, on: .userCreated) {
            case .userCreated: return true
            case .nameTaken: throw AccountError.nameTaken(name)
            case .limitReached: throw AccountError.masterKeyRotating
            case .wrongMasterKey: return false
            }
        }
        let lists: [IndexList.Kind] = user.isAdministrator ? [.users, .administrators] : [.users]
        await self.index.expedite(lists.map { GlobalEntry(name, in: $0) })
        if user.changes != UserChanges() { try await self.change(name, user.changes, isNew: true) }
    }

    /// Throws `.nameTaken` if a new user or team of this name would get another owner's access.
    func requireNoOwner(_ name: UserName) async throws {
        if try await self.index.hasRights(name.owner) { throw AccountError.nameTaken(name) }
    }

    /// Changes a user's profile, permissions or status.
    ///
    /// - Throws: `.noSuchUser`, `.badEmail`, `.emailTaken`, or `.lastAdministrator` if no
    ///   administrator would be left.
    package func change(_ name: UserName, _ changes: UserChanges, isNew: Bool = false) async throws
    {
        try await self.requireUser(name)
        if changes.isAdministrator == false || changes.isDisabled == true {
            try await self.requireOtherAdministrator(name)
        }
        try await self.claimEmail(in: changes, for: name)
        // Whoever has the address can reset the password.
        if let email = changes.email, name != self.user, !isNew,
            try await self.find(UserQuery(name))?.confirmedEmail != EmailAddress(email)
        {
            try await self.audit(.emailChanged, name: name.text, in: [name.drive])
        }
        let change = ChangeUser(name, changes)
        let events = isNew ? [] : self.events(AccountChange.all(in: changes), of: name)
        guard try await self.submit(change, recording: events, on: .userChanged) == .userChanged
        else {
            throw AccountError.noSuchUser(name)
        }
        if changes.isAdministrator == true {
            await self.index.expedite([GlobalEntry(name, in: .administrators)])
        }
        if changes.isDisabled == true { await self.revokeClaims(of: name) }
    }

    /// Claims the email address that the changes confirm, if any.
    private func claimEmail(in changes: UserChanges, for name: UserName) async throws {
        guard changes.confirmsEmail, let email = changes.email, !email.isEmpty else { return }
        guard let address = EmailAddress(email) else { throw AccountError.badEmail }
        let claimant = try await self.find(EmailClaimQuery(address))
        guard claimant != name else { return }
        if let claimant {
            let other = try await self.find(UserQuery(claimant))
            guard other?.confirmedEmail != address else { throw AccountError.emailTaken(address) }
        }
        let claim = ClaimEmail(address, for: name, replacing: claimant)
        guard try await self.submit(claim) == .emailClaimed
        else { throw AccountError.emailTaken(address) }
    }

    package func policy() async throws -> AccountPolicy {
        try await self.cluster.accountPolicy(deadline: self.deadline)
    }

    package func setBranding(_ branding: Branding) async throws {
        let events = self.events([.branding], of: nil)
        _ = try await self.submit(SetBranding(branding), recording: events, on: .brandingSet)
    }

    package func changePolicy(_ change: ChangeAccountPolicy) async throws {
        var noted: [AccountChange] = []
        if let isOn = change.hasDirectory { noted.append(isOn ? .directoryOn : .directoryOff) }
        if let isOn = change.requiresTwoFactor {
            noted.append(isOn ? .twoFactorRequired : .twoFactorOptional)
        }
        let events = self.events(noted, of: nil)
        _ = try await self.submit(change, recording: events, on: .policyChanged)
    }

    /// Sets the quota of a user's drive in bytes, or removes it if `quotaBytes` is `nil`.
    ///
    /// - Throws: `.noSuchUser`.
    package func setQuota(_ quotaBytes: UInt64?, of name: UserName) async throws {
        let set = SetQuota(quotaBytes, of: name.drive)
        let events = self.events([.quota], of: name, [.quota: AuditDetails.text(quotaBytes)])
        guard try await self.submit(set, recording: events, on: .quotaSet) == .quotaSet else {
            throw AccountError.noSuchUser(name)
        }
    }

    /// Sets the quota of any drive in bytes, or removes it if `quotaBytes` is `nil`.
    ///
    /// - Throws: `.noSuchDrive`.
    package func setQuota(_ quotaBytes: UInt64?, of drive: BucketName) async throws {
        let set = SetQuota(quotaBytes, of: drive)
        guard try await self.submit(set) == .quotaSet else {
            throw AccountError.noSuchDrive(drive)
        }
    }

    /// Permanently removes a user.
    ///
    /// - Parameter newOwner: Who receives their drives and buckets, or `nil` to delete them with
    ///   their contents.
    /// - Returns: The buckets that were transferred, and to whom. See `transferBuckets`.
    /// - Throws: `.noSuchUser` if the user or the new owner doesn't exist, or `.lastAdministrator`.
    @discardableResult
    package func remove(_ name: UserName, newOwner: UserName?) async throws
        -> [(BucketName, UserName)]
    {
        if let newOwner {
            guard newOwner != name else { throw AccountError.newOwnerIsSame(name) }
            guard try await self.isKnown(newOwner) else {
                throw AccountError.noSuchUser(newOwner)
            }
        }
        try await self.requireUser(name)
        try await self.requireOtherAdministrator(name)
        let user = try await self.find(UserQuery(name))
        for membership in user?.teams ?? [] {
            try await self.setRole(nil, of: name, in: membership.team)
        }
        let drives = try await self.drives(of: name)
        if let newOwner {
            try await self.audit(.driveTransferred, name: newOwner.text, in: drives)
            try await self.preregister(drives, of: newOwner)
        }
        for drive in drives where drive != name.drive {
            let handOver = TransferDrive(drive, from: name, to: newOwner)
            _ = try await self.submit(handOver)
        }
        let transferred = try await self.transferBuckets(of: name, to: newOwner)
        let remove = RemoveUser(name, newOwner: newOwner)
        // The account's own log is deleted or transferred with its drive.
        let events = self.events(.userRemoved, name: name.text)
        guard try await self.submit(remove, recording: events, on: .userRemoved) == .userRemoved
        else {
            throw AccountError.noSuchUser(name)
        }
        await self.revokeClaims(of: name)
        // The user may have created another one meanwhile.
        return try await transferred + self.transferBuckets(of: name, to: newOwner)
    }

    /// Transfers an owner's buckets, or deletes them if `newOwner` is `nil`. Those that may have
    /// locked versions then go to the acting administrator, or to `root` for the operator.
    func transferBuckets(of name: UserName, to newOwner: UserName?) async throws
        -> [(BucketName, UserName)]
    {
        guard let administrator = self.user ?? UserName("root") else {
            brokenInvariant("root is a valid user name")
        }
        let recipient = newOwner ?? administrator
        let logs = Set([name, recipient, self.user ?? name].map(\.drive)).sorted()
        let buckets = try await self.index.buckets(of: [name.owner], in: [.buckets])
        var transferred: [(BucketName, UserName)] = []
        for bucket in buckets.map(\.name) {
            if newOwner == nil {
                let outcome = try await self.submit(
                    TransferBucket(bucket, from: name, to: nil),
                    recording: self.events(.bucketDeleted, name: bucket.text, in: logs),
                    on: .bucketTransferred)
                if outcome != .bucketNotEmpty { continue }
            }
            try await self.audit(
                .bucketTransferred, name: bucket.text, [.user: recipient.text], in: logs)
            let entry = GlobalEntry(bucket, in: .buckets, of: recipient.owner)
            try await self.index.preregister([entry])
            _ = try await self.submit(TransferBucket(bucket, from: name, to: recipient))
            transferred.append((bucket, recipient))
        }
        // The new owner may have been removed meanwhile, and nobody could reach their buckets.
        if recipient != administrator, try await !self.isKnown(recipient) {
            return try await self.transferBuckets(of: recipient, to: administrator)
        }
        return transferred
    }

    /// Throws if the user is the only enabled local administrator. The others depend on the
    /// identity provider.
    private func requireOtherAdministrator(_ name: UserName) async throws {
        func counts(_ user: User) -> Bool {
            user.isAdministrator && !user.isDisabled && user.mayHavePassword
        }
        // The listing needs other groups, and disabling an ordinary user must not.
        guard try await self.find(UserQuery(name)).map(counts) == true else { return }
        guard
            try await self.index.administrators().contains(where: { $0.name != name && counts($0) })
        else { throw AccountError.lastAdministrator(name) }
    }

    /// Sets the profile of a user whose `create` was interrupted before that step.
    ///
    /// - Returns: `false`, without a change, unless the user has no profile and never signed in.
    /// - Throws: `.badEmail` or `.emailTaken`.
    package func finishCreating(_ new: NewUser) async throws -> Bool {
        guard let user = try await self.find(UserQuery(new.name)), !user.isDisabled,
            user.lastSignIn == nil, user.displayName.isEmpty, user.email.isEmpty,
            user.isAdministrator == new.isAdministrator
        else { return false }
        var finished = user
        new.changes.apply(to: &finished)
        guard finished != user else { return false }
        try await self.change(new.name, new.changes)
        return true
    }

    /// Returns whether a user exists and wasn't removed.
    package func exists(_ name: UserName) async throws -> Bool {
        let user = try await self.find(UserQuery(name))
        return user.map { !$0.isRemoved } ?? false
    }

    func requireUser(_ name: UserName) async throws {
        guard try await self.exists(name) else { throw AccountError.noSuchUser(name) }
    }

    /// Returns the display names of users and teams, omitting those who have none or whose group is
    /// unavailable.
    package func displayNames(of names: Set<UserName>) async -> [UserName: String] {
        let names = names.sorted()
        let users = await self.cluster.query(
            all: names.map { UserQuery($0) }, deadline: self.deadline)
        var (found, teams) = ([UserName: String](), [TeamQuery]())
        for case (let name, .success(let result)) in zip(names, users) {
            found[name] = result.found?.displayName
            if result.found == nil { teams.append(TeamQuery(name)) }
        }
        let results = await self.cluster.query(all: teams, deadline: self.deadline)
        for case .success(let result) in results {
            if let team = result.found { found[team.name] = team.displayName }
        }
        return found.filter { !$0.value.isEmpty }
    }

    // MARK: Share links

    /// Revokes a link. Returns `false` if there is no such link.
    package func revoke(_ link: RevokeShareLink) async throws -> Bool {
        try await self.submit(link) == .linkDeleted
    }

    /// Records in an administrator's audit log that they are shown other users' links.
    package func noteListing(of count: Int, linksBy creator: UserName?) async throws {
        guard let user, count > 0 else { return }
        try await self.audit(.linksListed, name: creator?.text ?? "all users", in: [user.drive])
    }

    // MARK: Passwords

    /// Sets a password, and revokes the user's sessions and access keys.
    ///
    /// - Throws: `.noSuchUser`, `.noPassword` or `.badPassword`.
    package func setPassword(_ password: String, of name: UserName) async throws {
        try await self.requirePasswordUser(name)
        let set = SetPassword(try await self.record(of: password), of: name)
        let events = self.events(.passwordChanged, name: name.text, in: [name.drive])
        switch try await self.submit(set, recording: events, on: .passwordSet) {
        case .passwordSet: break
        case .noSuchUser: throw AccountError.noSuchUser(name)
        case .hasIdentity: throw AccountError.noPassword
        }
        // The operator resets passwords for users who are locked out, so turn off two-factor too.
        if case .clusterOperator = self.credential {
            try await self.removeRecentAddress(of: name)
            try await self.removeTwoFactor(of: name)
        }
    }

    /// Revokes a user's password, sessions and access keys. Returns an invitation token with which
    /// they can set a new password. The invitation is also mailed to `invitationAddress`.
    ///
    /// - Throws: `.noSuchUser`.
    package func invite(_ name: UserName, isReset: Bool = true) async throws -> BearerToken {
        try await self.requireUser(name)
        let secret = BearerToken(
            .invitation, in: name.slot,
            random: self.environment.randomBytes(BearerToken.randomBytes))
        let invite = InviteUser(
            name, token: TokenHash(of: secret.text), lifetimeSeconds: Self.invitationSeconds)
        // A new user has no password to reset.
        let known = isReset && self.user != nil ? await self.knownDrives(of: name) : []
        let events = self.events(.passwordReset, name: name.text, in: known)
        switch try await self.submit(invite, recording: events, on: .userInvited) {
        case .userInvited: break
        case .noSuchUser: throw AccountError.noSuchUser(name)
        case .hasIdentity: throw AccountError.noPassword
        }
        if isReset {
            try await self.removeRecentAddress(of: name)
            let drives = try await self.drives(of: name).filter { !known.contains($0) }
            try await self.audit(.passwordReset, name: name.text, in: drives)
        }
        return secret
    }

    /// Returns a user's drives, or only their own if another group is unavailable, which must not
    /// prevent a revocation.
    private func knownDrives(of name: UserName) async -> [BucketName] {
        var brief = self
        brief.deadline = min(self.deadline, self.environment.now + Self.revocationTimeout)
        do {
            let drives = try await brief.drives(of: name)
            return Array(drives.prefix(CatalogLimits.auditEntriesPerCommand))
        } catch { return [name.drive] }
    }

    /// Sets the password of an invited user.
    ///
    /// - Throws: `.invitationExpired` if the token is invalid, or `.badPassword`.
    package func accept(
        invitation secret: String, of name: UserName, password: String
    ) async throws {
        var accept = AcceptInvitation(
            TokenHash(of: secret), of: name, password: try await self.record(of: password))
        accept.origin = self.origin
        var invited = self
        invited.credential = .signedInUser(secret: secret)
        do {
            if try await invited.submit(accept) == .passwordSet { return }
        } catch AccountError.forbidden {}
        // The error doesn't depend on the user, since anybody can ask.
        let allowsPasswords = try await self.config().allowsPasswords
        throw allowsPasswords ? AccountError.invitationExpired : AccountError.noPassword
    }

    private func record(of password: String) async throws -> PasswordRecord {
        guard Self.passwordBytes.contains(password.utf8.count) else {
            throw AccountError.badPassword
        }
        return try await self.passwords.record(of: password)
    }
}

extension TokenHash {
    /// The public ID of a session or link. It can't be used as a credential.
    package var id: String { Hex.encode(self.sha256.prefix(12)) }
}
