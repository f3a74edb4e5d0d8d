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
        /// The folded words of the names and the address.
        fileprivate let words: [ArraySlice<UInt8>]

        fileprivate init(_ user: User) {
            self.name = user.name
            self.isTeam = false
            self.displayName = user.displayName
            self.email = user.confirmedEmail == nil ? "" : user.email
            self.words = UserDirectory.words(of: "\(user.name) \(user.displayName) \(self.email)")
        }

        fileprivate init(_ team: Team) {
            self.name = team.name
            self.isTeam = true
            self.displayName = team.title
            self.words = UserDirectory.words(of: "\(team.name) \(team.displayName)")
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

    /// How long a change to the policy, or to the suggestions, may take to reach every edge.
    private static let lifetime: Duration = .seconds(5)
    /// How long sessions outlast an outage of the group that holds the policy.
    private static let maxPolicyAge: Duration = .seconds(86_400)
    private static let listingTimeout: Duration = .seconds(3)
    private static let maxResults = 10
    private static let maxWords = 8

    private let environment: any Environment
    private let cluster: ClusterClient
    private let callTimeout: Duration
    private let policies = UserDirectory.settingCache(of: AccountPolicy.self)
    private let brands = UserDirectory.settingCache(of: PageBrand.self)
    private let configs = UserDirectory.settingCache(of: ClusterConfig.self)
    private let entries = TTLCache<Key, [Entry]>(
        lifetime: UserDirectory.lifetime, refreshAge: UserDirectory.lifetime, maxEntries: 1)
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

    /// Returns the configuration without its secrets. It is as fresh as the policy.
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

    /// Returns the first name that belongs to no user, team or owner of an access key.
    package func firstUnknown(of owners: [OwnerID], deadline: Instant) async throws -> OwnerID? {
        var keys: [AccessKey]?
        for owner in owners {
            if try await self.cluster.user(owner, deadline: deadline) != nil { continue }
            if let name = UserName(owner.text),
                try await self.find(TeamQuery(name), deadline: deadline)?.isRemoved == false
            {
                continue
            }
            if keys == nil { keys = try await self.cluster.accessKeys(deadline: deadline) }
            guard keys?.contains(where: { $0.owner == owner }) == true else { return owner }
        }
        return nil
    }

    /// Looks up a username or confirmed email address, ignoring case. Returns `nil` if the text
    /// can be neither.
    func account(_ login: String, deadline: Instant) async throws -> Account? {
        guard let address = EmailAddress(login) else {
            guard let name = UserName(login.lowercased()) else { return nil }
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
    /// caller's own teams.
    package func search(
        _ text: String, by caller: SignedInUser, isExact: Bool = false
    ) async throws -> (exact: Entry?, others: [Entry]) {
        let policy = try await self.policy(deadline: self.deadline)
        let seesAll =
            policy.hasDirectory || caller.actsAsAdministrator(at: self.cluster.clock.time)
        var exact = try await self.entry(text, deadline: self.deadline)
        if !seesAll, EmailAddress(text) == nil { exact?.email = "" }
        if isExact { return (exact, []) }
        let words = Self.words(of: text).prefix(Self.maxWords)
        let teams = Set(caller.user.teams.map(\.team))
        var others: [Entry] = []
        for entry in await self.allEntries(deadline: self.deadline)
        where entry.name != exact?.name && (seesAll || teams.contains(entry.name)) {
            guard others.count < Self.maxResults else { break }
            let matches = words.allSatisfy { word in
                entry.words.contains { $0.starts(with: word) }
            }
            if matches { others.append(entry) }
        }
        return (exact, others)
    }

    /// Bypasses the cache, so that a new user can be found at once.
    private func entry(_ text: String, deadline: Instant) async throws -> Entry? {
        guard let account = try await self.account(text, deadline: deadline) else { return nil }
        if let user = account.user { return user.isDisabled ? nil : Entry(user) }
        guard let name = UserName(text.lowercased()) else { return nil }
        let team = try await self.find(TeamQuery(name), deadline: deadline)
        return team.flatMap { $0.isRemoved ? nil : Entry($0) }
    }

    /// Returns all teams and enabled users, sorted by name. Returns none while any group is
    /// unavailable, so that sharing by a whole name still works.
    private func allEntries(deadline: Instant) async -> [Entry] {
        let deadline = min(deadline, self.environment.now + Self.listingTimeout)
        do {
            return try await self.entries.value(.all, in: self.environment, deadline: deadline) {
                let users = try await self.cluster.users(deadline: deadline).map(\.user)
                let teams = try await self.cluster.teams(deadline: deadline)
                let entries: [Entry] =
                    users.filter { !$0.isDisabled }.map { Entry($0) }
                    + teams.filter { !$0.isRemoved }.map { Entry($0) }
                return entries.sorted { $0.name < $1.name }
            } ?? []
        } catch { return [] }
    }

    func find<Q: Query>(_ query: Q, deadline: Instant) async throws -> Q.Answer? {
        try await self.cluster.query(query, deadline: deadline).found
    }

    /// Folds a text, and splits it at spaces and ASCII punctuation.
    private static func words(of text: String) -> [ArraySlice<UInt8>] {
        FoldedName.withoutAccents(text).split {
            $0 < 0x80 && !(0x30...0x39).contains($0) && !(0x61...0x7a).contains($0)
        }
    }
}
