import Catalog
import ClusterClient
import IORuntime
import MetaNode
import OpenID
import Primitives
import Telemetry

/// Turns the verified claims of one sign-in into an account, its rights and a session.
///
/// The rows are in several groups. Each step is idempotent, and they are ordered so that a crash
/// between two of them grants nothing.
///
/// The identity's `IdentityClaim` names a user, but counts only while that user's row names the
/// identity too. So a claim that a crash has left without its user is ignored, and can be replaced.
struct ProviderSignIn {
    private static let maxClaimAttempts = 3

    private let claims: IdentityClaims
    private let flow: SignOnFlow
    private let origin: RequestOrigin
    private let provider: IdentityProvider
    private let id: TokenHash
    private let record: IdentityClaim.SignIn
    private let groups: [String]?

    private var cluster: ClusterClient { self.provider.meta.cluster }
    private var environment: any Environment { self.provider.meta.environment }
    private var deadline: Instant { self.provider.deadline }

    init(
        _ claims: IdentityClaims, of flow: SignOnFlow, from address: String,
        _ provider: IdentityProvider
    ) {
        self.claims = claims
        self.flow = flow
        self.provider = provider
        self.origin = RequestOrigin(address: address, label: flow.label)
        self.id = provider.id("sub", claims.subject)
        self.groups = claims.groups(in: provider.settings.values["groups_claim"])
        self.record = IdentityClaim.SignIn(
            nonce: TokenHash(of: flow.hash("nonce")),
            attempt: provider.meta.environment.randomNumber(),
            session: claims.session.map { provider.id("sid", $0) })
    }

    func finish(lifetimeSeconds: UInt32) async throws -> SignOnAnswer {
        let name = try await self.account()
        guard let user = try await self.find(UserQuery(name)), !user.isDisabled else {
            throw SignOnError.disabled
        }
        let isAgeUnknown = self.isAgeUnknown
        if isAgeUnknown, !user.isActive { throw OpenIDError.staleSignIn }
        let random = self.environment.randomBytes(BearerToken.randomBytes)
        var secret = BearerToken(.session, in: name.slot, random: random).text
        var (token, lifetime) = (TokenHash(of: secret), lifetimeSeconds)
        var options = SessionOptions()
        options.origin = self.origin
        var authenticated = self.claims.authenticated
        switch self.flow.purpose {
        case .browser, .invitation: break
        case .session(let existing):
            token = TokenHash(of: existing)
            secret = ""
            options.purpose = .reauthentication
            if authenticated == nil, self.provider.trustsMaxAge {
                authenticated = self.provider.meta.clock.time
            }
        case .app: options.scope = .allFiles
        case .pendingApp(let login):
            (token, secret, lifetime) = (login, "", LoginApproval.lifetimeSeconds)
            options.scope = .allFiles
            options.purpose = .pendingSession
        }
        let create = CreateIdentitySession(
            user: name, identity: self.id, token: token, lifetimeSeconds: lifetime,
            options: options, authenticated: authenticated,
            providerSession: self.record.session, rights: try await self.listInTeams(user),
            profile: try await self.profile(of: user), isAgeUnknown: isAgeUnknown,
            auditsTeams: true)
        guard try await self.submit(create) == .signedIn else { throw SignOnError.disabled }
        await Self.unlist(user, on: self.provider.meta, deadline: self.deadline)
        if options.purpose == .reauthentication, authenticated == nil,
            self.flow.route == nil || isAgeUnknown && user.identity?.warned != nil
        {
            // The user wants to take a sensitive action or to postpone their suspension, and must
            // learn why they can't.
            throw OpenIDError.staleSignIn
        }
        return .signedIn(name, token: secret)
    }

    /// Whether the sign-in must not postpone a suspension. Without `auth_time`, the user
    /// may have removed `max_age` from the URL, to reuse an old session at the provider.
    private var isAgeUnknown: Bool {
        self.claims.authenticated == nil && !self.provider.trustsMaxAge
    }

    private func find<Q: Query>(_ query: Q) async throws -> Q.Answer? {
        try await self.cluster.query(query, deadline: self.deadline).found
    }

    private func submit<C: Command>(_ command: C) async throws -> C.Outcome {
        try await self.cluster.submitIdempotent(command, deadline: self.deadline)
    }

    // MARK: The account

    /// Finds, links or creates the identity's account, and spends the nonce.
    private func account() async throws -> UserName {
        for _ in 1..<Self.maxClaimAttempts {
            // A simultaneous sign-in may have changed the claim. The next attempt follows it.
            do { return try await self.claimAccount() } catch SignOnError.noFreeName { continue }
        }
        return try await self.claimAccount()
    }

    private func claimAccount() async throws -> UserName {
        let claimant = try await self.find(IdentityClaimQuery(self.id))
        var owner: User?
        if let claimant { owner = try await self.find(UserQuery(claimant)) }
        let isBeingCreated =
            claimant != nil && owner == nil
            && self.provider.settings.createsAccount(for: self.groups ?? [])
        if owner?.identity?.id != self.id { owner = nil }
        let (name, proof): (UserName, TokenHash)
        // A deleted user's claim keeps them out, so only a proven link may replace it.
        var claimsFirst = owner?.isRemoved != true
        switch self.flow.purpose {
        case .browser, .app, .pendingApp:
            guard let owner else { return try await self.createAccount(replacing: claimant) }
            try await self.claim(for: owner.name, replacing: claimant)
            return owner.name
        case .invitation(let token, let invited):
            (name, proof) = (invited, TokenHash(of: token))
            // A wrong token must not leave a claim behind. `LinkIdentity` has the last word.
            if try await !self.isInvitation(proof, of: name) { claimsFirst = false }
        case .session(let token):
            proof = TokenHash(of: token)
            guard let slot = BearerToken(token)?.slot,
                let signedIn = try await self.find(UserSessionQuery(proof, in: slot))
            else { throw SignOnError.disabled }
            let (user, now) = (signedIn.user, self.provider.meta.clock.time)
            guard user.identity?.id ?? self.id == self.id else { throw SignOnError.otherAccount }
            guard user.identity != nil || signedIn.session.isRecentlyAuthenticated(at: now) else {
                throw SignOnError.cannotLink
            }
            name = user.name
        }
        if let owner, owner.name != name, !owner.isRemoved { throw SignOnError.linkedElsewhere }
        if isBeingCreated { throw SignOnError.linkedElsewhere }
        if claimsFirst { try await self.claim(for: name, replacing: claimant) }
        let link = LinkIdentity(self.id, to: name, proof: proof, origin: self.origin)
        guard try await self.submit(link) == .userChanged else { throw SignOnError.cannotLink }
        if !claimsFirst { try await self.claim(for: name, replacing: claimant) }
        return name
    }

    private func isInvitation(_ token: TokenHash, of name: UserName) async throws -> Bool {
        guard self.cluster.isSupportedByAllNodes(.release04) else { return false }
        return try await self.find(InvitationQuery(token, of: name)) != nil
    }

    private func claim(for name: UserName, replacing previous: UserName?, isCreation: Bool = false)
        async throws
    {
        var claim = ClaimIdentity(self.id, for: name, replacing: previous, signIn: self.record)
        claim.isCreation = isCreation && self.cluster.isSupportedByAllNodes(.release04)
        switch try await self.submit(claim) {
        case .identityClaimed: return
        case .nameTaken: throw SignOnError.noFreeName
        case .nonceSpent: throw SignOnError.replayed
        case .limitReached: throw SignOnError.tooFrequent
        }
    }

    /// Creates an account under the first free name.
    ///
    /// The claimed name comes first: a simultaneous sign-in may be about to create that user, so
    /// any other name would give the identity a second account.
    private func createAccount(replacing claimant: UserName?) async throws -> UserName {
        let settings = self.provider.settings
        guard settings.createsAccount(for: self.groups ?? []) else { throw SignOnError.noAccount }
        let suffixes = ["", "-2", "-3", "-4", "-" + Hex.encode(self.id.sha256.prefix(4))]
        let names = suffixes.map { self.claims.username + $0 } + ["user-\(self.record.nonce)"]
        let candidates: [UserName?] = [claimant] + names.map { UserName($0) }
        var previous = claimant
        for case let name? in candidates where !UserName.reserved.contains(name.text) {
            // Users may choose their name at the provider, and must not get an owner's access.
            let isFree = try await !self.cluster.index(deadline: self.deadline).hasRights(
                name.owner)
            // Read last, because those keys and buckets may belong to the identity's new account.
            let existing = try await self.find(UserQuery(name))
            guard existing.map({ $0.identity?.id == self.id }) ?? isFree else { continue }
            try await self.claim(for: name, replacing: previous, isCreation: true)
            previous = name
            let key = try await self.cluster.generateBucketKey(
                for: name.drive, deadline: self.deadline)
            let create = CreateUser(
                name: name, isAdministrator: false, password: nil, wrappedKey: key.bytes,
                quotaBytes: settings.values.number("quota_gb").map { UInt64($0) * 1_000_000_000 },
                identity: self.id)
            let outcome = try await self.submit(create)
            if try await self.find(UserQuery(name))?.identity?.id == self.id { return name }
            guard outcome == .nameTaken else { break }
        }
        throw SignOnError.noFreeName
    }

    /// Returns what the user's profile lacks. An address counts as confirmed only if the provider
    /// has verified it, and no other user has it.
    private func profile(of user: User) async throws -> UserChanges {
        var changes = UserChanges()
        if user.displayName.isEmpty {
            changes.displayName = self.claims.displayName?.prefix(
                bytes: CatalogLimits.userLabelBytes)
        }
        guard user.email.isEmpty, let email = self.claims.email,
            let address = EmailAddress(email.address)
        else { return changes }
        changes.email = email.address
        guard email.isVerified else { return changes }
        let claimant = try await self.find(EmailClaimQuery(address))
        if let claimant, try await self.find(UserQuery(claimant))?.confirmedEmail == address {
            return changes
        }
        let claim = ClaimEmail(address, for: user.name, replacing: claimant)
        changes.confirmsEmail = try await self.submit(claim) == .emailClaimed
        return changes
    }

    // MARK: Teams

    /// Returns what the user's groups give, or `nil` to leave their rights until they lapse.
    ///
    /// A single name with commas may be a list, or a group that somebody named `x,admins`. So its
    /// parts grant nothing, but if they explain the user's rights, those aren't removed at once.
    private func mappedRights(of user: User) -> MappedRights? {
        guard let groups = self.groups else { return nil }
        let rights = self.provider.settings.rights(of: groups)
        guard groups.count == 1 else { return rights }
        let parts = groups[0].splitBytes(separator: ",").map { String($0.drop { $0 == " " }) }
        let asList = self.provider.settings.rights(of: groups + parts)
        var listed = user
        listed.map(asList)
        let keepsTeams = user.teams.allSatisfy { held in
            listed.teams.contains { $0.team == held.team && $0.role >= held.role }
        }
        let keepsAll = keepsTeams && (listed.isAdministrator || !user.isAdministrator)
        return asList != rights && keepsAll ? nil : rights
    }

    /// Lists the user in the teams that they are about to join, notifies those, and returns the
    /// user's rights. A team that is missing or full doesn't fail the sign-in.
    private func listInTeams(_ user: User) async throws -> MappedRights? {
        guard var rights = self.mappedRights(of: user) else { return nil }
        var mapped = user
        mapped.map(rights)
        // A team beyond the user's limit must not take the place of one that fails below.
        rights.teams.removeAll { rule in !mapped.teams.contains { $0.team == rule.team } }
        for new in mapped.teams where !user.teams.contains(new) {
            let list = SetTeamMember(user.name, as: new.role, in: new.team)
            guard try await self.submit(list) == .teamMemberSet else {
                rights.teams.removeAll { $0.team == new.team }
                continue
            }
            // Administrators write the rules, so a team is notified when one of them joins.
            let event = AuditEntry(
                .memberAdded, by: mapped.isAdministrator ? user.name : .system, from: .provider,
                at: self.provider.meta.clock.time, name: user.name.text,
                details: [.role: "\(new.role)"])
            let index = self.cluster.index(deadline: self.deadline)
            for drive in try await index.buckets(of: [new.team.owner], in: [.drives]) {
                let record = RecordAudit([event], in: drive.name, notifiesManagers: true)
                _ = try await self.cluster.submit(record, deadline: self.deadline)
            }
        }
        return rights
    }

    /// Takes a user off the lists of the teams that they have lost since `before`, and releases
    /// their locks and uploads there. None of these grants anything, so a failure is only logged.
    static func unlist(_ before: User, on meta: MetaNode, deadline: Instant) async {
        guard let mapped = before.identity?.teams, !mapped.isEmpty else { return }
        let (cluster, name) = (meta.cluster, before.name)
        do {
            let teams = try await cluster.query(UserQuery(name), deadline: deadline).found?.teams
            for team in mapped where teams?.contains(where: { $0.team == team }) == false {
                let unlist = SetTeamMember(name, as: nil, in: team)
                _ = try await cluster.submitIdempotent(unlist, deadline: deadline)
            }
            for old in before.teams where teams?.contains(old) == false {
                let drives = try await cluster.drives(reachableBy: old.team, deadline: deadline)
                for drive in drives {
                    try await cluster.revokeClaims(
                        of: name, in: drive, keeping: teams, deadline: deadline)
                }
            }
        } catch {
            meta.logger.warning(
                "cannot clean up after a team's former member",
                ["user": "\(name)", "reason": "\(error)"])
        }
    }
}
