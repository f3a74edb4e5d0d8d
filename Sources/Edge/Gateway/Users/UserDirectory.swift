import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Finds users and teams by what someone has typed, and caches the account policy, the branding and
/// the configuration.
///
/// All methods throw 503 if metadata is unavailable.
@Memberwise package final class UserDirectory: Sendable {
    /// A user or team to share with.
    package struct Entry: Sendable {
        package let name: UserName
        package let isTeam: Bool
        package let displayName: String
        /// The confirmed email address, or empty if there is none or the caller may not see it.
        package fileprivate(set) var email = ""

        fileprivate init(_ user: User) {
            self.name = user.name
            self.isTeam = false
            self.displayName = user.displayName
            self.email = user.confirmedEmail == nil ? "" : user.email
        }

        fileprivate init(_ team: Team) {
            self.name = team.name
            self.isTeam = true
            self.displayName = team.title
        }
    }

    /// The account that a username or email address stands for.
    struct Account {
        /// The username. An unknown login gets one that nobody has, so that sign-ins with it take
        /// the same steps, and meet the same limits, as those of an existing user.
        let name: UserName
        let user: User?
    }

    private enum Key { case all }

    /// How long a change to the policy may take to reach every edge.
    private static let lifetime: Duration = .seconds(5)
    /// How long sessions outlast an outage of the group that holds the policy.
    private static let maxPolicyAge: Duration = .seconds(86_400)
    private static let listingTimeout: Duration = .seconds(3)
    private static let maxResults = 10
    /// Each new grantee of a policy is a notice for the global index. This rate keeps them well
    /// below what a group delivers, so that they delay no other user's.
    private static let timePerGrantee: Duration = .milliseconds(1)
    /// A policy can have thousands of grantees, so a turn for all of them would take seconds.
    private static let granteesPerTurn = 20

    private let environment: any Environment
    private let cluster: ClusterClient
    private let callTimeout: Duration
    private let admissions = FairBudget(capacity: 1)
    /// A lease may rest on the policy for a while longer.
    private let policies = TTLCache<Key, AccountPolicy>(
        lifetime: UserDirectory.lifetime - SessionKey.lifetime,
        maxStaleAge: UserDirectory.maxPolicyAge, maxEntries: 1)
    private let brands = UserDirectory.settingCache(of: PageBrand.self)
    private let configs = UserDirectory.settingCache(of: ClusterConfig.self)
    private let displayNames = TTLCache<UserName, String>(
        lifetime: UserDirectory.lifetime, maxStaleAge: UserDirectory.maxPolicyAge,
        maxEntries: 10_000)

    private static func settingCache<Value>(of _: Value.Type) -> TTLCache<Key, Value> {
        TTLCache(lifetime: Self.lifetime, maxStaleAge: Self.maxPolicyAge, maxEntries: 1)
    }

    /// The deadline for a call that starts now.
    var deadline: Instant { self.environment.now + self.callTimeout }

    package func policy(deadline: Instant? = nil) async throws -> AccountPolicy {
        try await self.policies.valueOrStale(
            .all, in: self.environment, deadline: deadline ?? self.deadline
        ) { [cluster] deadline in
            try await cluster.accountPolicy(deadline: deadline)
        } ?? AccountPolicy()
    }

    /// Evicts the policy from this edge's cache after it has changed.
    package func forgetPolicy() { self.policies.forget(.all) }

    /// Returns the configuration without its secrets. It may be 5 s old.
    package func config(deadline: Instant? = nil) async throws -> ClusterConfig {
        try await self.configs.valueOrStale(
            .all, in: self.environment, deadline: deadline ?? self.deadline
        ) { [cluster] in try await cluster.config(deadline: $0) } ?? ClusterConfig()
    }

    /// Evicts the configuration from this edge's cache after it has changed.
    package func forgetConfig() { self.configs.forget(.all) }

    /// Returns the branding. Pages don't depend on metadata for it: without an answer, this soon
    /// returns the last one known, or else Holdfast's own.
    package func brand() async -> PageBrand {
        let deadline = self.environment.now + MetadataOutage.timeout
        let brand: PageBrand?
        do {
            brand = try await self.brands.valueOrStale(
                .all, in: self.environment, deadline: deadline
            ) { try await self.find(BrandingQuery(), deadline: $0).map(PageBrand.init) }
        } catch { brand = self.brands.lastValue(.all) }
        return brand ?? PageBrand(Branding())
    }

    /// Evicts the branding from this edge's cache after it has changed.
    package func forgetBrand() { self.brands.forget(.all) }

    /// Returns the cached display name of a user or team. Returns the name itself if there is none,
    /// or if metadata doesn't answer soon.
    package func displayName(of name: UserName) async -> String {
        let deadline = self.environment.now + MetadataOutage.timeout
        do {
            return try await self.displayNames.valueOrStale(
                name, in: self.environment, deadline: deadline
            ) { (end: Instant) async throws -> String? in
                if let user = try await self.find(UserQuery(name), deadline: end) {
                    return user.displayName.isEmpty ? name.text : user.displayName
                }
                return try await self.find(TeamQuery(name), deadline: end)?.title ?? name.text
            } ?? name.text
        } catch { return name.text }
    }

    /// Prepares for the grantees that a bucket's policy gains, and returns the first that is no
    /// user, team or owner of an access key. Anybody could take such a name at single sign-on.
    ///
    /// An owner of keys loses the name with their last key. So the policy is preregistered under
    /// that name, which keeps it from being taken.
    package func admit(
        _ grantees: [OwnerID], to bucket: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws -> OwnerID? {
        guard !grantees.isEmpty else { return nil }
        for count in grantees.batches(of: Self.granteesPerTurn).map(\.count) {
            guard let turn = await self.admissions.take(1, cost: count, on: loop, by: deadline)
            else { throw OverloadError(.commands) }
            defer { self.admissions.release(turn) }
            try await loop.sleep(for: Self.timePerGrantee * count)
        }
        let names = grantees.compactMap { UserName($0.text) }.filter {
            !UserName.reserved.contains($0.text)
        }
        let users = try await self.find(all: names.map { UserQuery($0) }, deadline: deadline)
        var known = Set(users.map(\.name.owner))
        let others = names.filter { !known.contains($0.owner) }.map { TeamQuery($0) }
        let teams = try await self.find(all: others, deadline: deadline)
        known.formUnion(teams.filter { !$0.isRemoved }.map(\.name.owner))

        let owners = grantees.filter { !known.contains($0) }
        let index = self.cluster.index(deadline: deadline)
        known.formUnion(try await index.accessKeys(of: owners, isOneEnough: true).map(\.owner))
        if let unknown = owners.first(where: { !known.contains($0) }) { return unknown }
        try await index.preregister(owners.map { GlobalEntry(bucket, in: .policies, of: $0) })
        return nil
    }

    /// Looks up a username or confirmed email address, ignoring case. Returns `nil` if the text
    /// can be neither.
    func account(_ login: String, deadline: Instant) async throws -> Account? {
        guard let address = EmailAddress(login) else {
            guard let name = UserName(typed: login) else { return nil }
            let user = try await self.find(UserQuery(name), deadline: deadline)
            return Account(name: user == nil ? Self.nobody(for: name.text) : name, user: user)
        }
        let nobody = Self.nobody(for: address.text)
        let name = try await self.find(EmailClaimQuery(address), deadline: deadline) ?? nobody
        let user = try await self.find(UserQuery(name), deadline: deadline)
        return user?.confirmedEmail == address
            ? Account(name: name, user: user) : Account(name: nobody, user: nil)
    }

    /// Returns the name under which an unknown login is throttled. Typed in, that name is unknown
    /// too and gets another, so its throttle can't reveal whether the login is unknown.
    private static func nobody(for login: String) -> UserName {
        guard let name = UserName(Hex.encode(SHA256.hash(Array(login.utf8)).prefix(20))) else {
            brokenInvariant("40 hexadecimal digits are a valid user name")
        }
        return name
    }

    /// Returns the user who has a confirmed email address, if any.
    package func user(with address: EmailAddress) async throws -> UserName? {
        try await self.account(address.text, deadline: self.deadline)?.user?.name
    }

    /// Returns the user or team with exactly this name or address, followed by those with a word
    /// that begins with each word of the text. Without the directory, the latter are only the
    /// caller's own teams. A changed name is found after about a second.
    package func search(
        _ text: String, by caller: SessionUser, isExact: Bool = false
    ) async throws -> (exact: Entry?, others: [Entry], isTruncated: Bool) {
        let policy = try await self.policy(deadline: self.deadline)
        let seesAll =
            policy.hasDirectory || caller.actsAsAdministrator(at: self.cluster.clock.time)
        var exact = try await self.entry(text, deadline: self.deadline)
        if !seesAll, EmailAddress(text) == nil { exact?.email = "" }
        if isExact { return (exact, [], false) }
        let query = DirectoryQuery(
            text.prefix(bytes: CatalogLimits.userLabelBytes), kinds: [.user, .team],
            limit: Self.maxResults)
        let found = try await self.matches(query, amongTeams: seesAll ? nil : caller.user.teams)
        let others = found.users.map { Entry($0.user) } + found.teams.map { Entry($0) }
        return (
            exact, others.filter { $0.name != exact?.name }.sorted { $0.name < $1.name },
            found.isTruncated
        )
    }

    /// - Parameter teams: The only teams to search, or `nil` to search all users and teams.
    private func matches(_ query: DirectoryQuery, amongTeams teams: [Membership]?) async throws
        -> ClusterIndex.Matches
    {
        // A short timeout, so that the user soon learns to type the whole name instead.
        let deadline = min(self.deadline, self.environment.now + Self.listingTimeout)
        if let teams {
            let own = try await self.find(all: teams.map { TeamQuery($0.team) }, deadline: deadline)
            return ClusterIndex.Matches(users: [], teams: own).matching(query)
        }
        return try await self.cluster.index(deadline: deadline).search(query)
    }

    /// Bypasses the cache, so that a new user can be found at once.
    private func entry(_ text: String, deadline: Instant) async throws -> Entry? {
        guard let account = try await self.account(text, deadline: deadline) else { return nil }
        if let user = account.user { return user.isDisabled ? nil : Entry(user) }
        guard let name = UserName(typed: text) else { return nil }
        let team = try await self.find(TeamQuery(name), deadline: deadline)
        return team.flatMap { $0.isRemoved ? nil : Entry($0) }
    }

    func find<Q: Query>(_ query: Q, deadline: Instant) async throws -> Q.Answer? {
        try await self.cluster.query(query, deadline: deadline).found
    }

    private func find<Q: Query>(all queries: [Q], deadline: Instant) async throws -> [Q.Answer] {
        try await self.cluster.query(all: queries, deadline: deadline).compactMap {
            try $0.get().found
        }
    }
}
