import Catalog
import IORuntime
import Primitives
import Wire

/// Lists rows that are spread over the groups, through the `GlobalIndex`.
///
/// A list is read in two steps: its keys from one group, and then their rows, with one query for
/// each group that has any. While the index is being built, that waits until the deadline, so a
/// listing is complete or fails.
///
/// A value serves one operation, all of whose calls share its deadline. Methods throw as
/// `ClusterClient.query` does.
package struct ClusterIndex: Sendable {
    let cluster: ClusterClient
    let deadline: Instant

    private static let buildPoll: Duration = .milliseconds(200)

    // MARK: What an owner has

    /// Returns the drives or buckets of owners, sorted by name, and without keys and rules.
    package func buckets(of owners: [OwnerID], in kinds: [IndexList.Kind] = [.drives, .buckets])
        async throws(ClusterError) -> [Bucket]
    {
        let lists = owners.flatMap { owner in kinds.map { IndexList($0, of: owner) } }
        return try await self.rows(in: lists, Self.listedBucket, where: Self.isOwned)
            .sorted { $0.name < $1.name }
    }

    private static func listedBucket(_ key: [UInt8]) -> BucketQuery? {
        BucketName(String(repairing: key)).map { BucketQuery($0, isForListing: true) }
    }

    private static func isOwned(_ bucket: Bucket, by list: IndexList) -> Bool {
        bucket.owner == list.owner && bucket.isDrive == (list.kind == .drives)
    }

    /// Returns the access keys of owners without their secrets, sorted by owner and ID.
    ///
    /// - Parameter isOneEnough: Whether to stop at the first few keys of each owner.
    package func accessKeys(of owners: [OwnerID], isOneEnough: Bool = false)
        async throws(ClusterError) -> [AccessKey]
    {
        try await self.rows(
            in: owners.map { IndexList(.accessKeys, of: $0) }, isOneEnough: isOneEnough,
            { AccessKeyID(String(repairing: $0)).map { AccessKeyQuery($0) } },
            where: { $0.owner == $1.owner }
        ).sorted { ($0.owner, $0.id) < ($1.owner, $1.id) }
    }

    /// Returns whether a new user or team of this name would get another's access: through access
    /// keys, as the owner of buckets, or by a policy that has outlived an owner of that name.
    package func hasRights(_ name: OwnerID) async throws(ClusterError) -> Bool {
        guard try await self.accessKeys(of: [name], isOneEnough: true).isEmpty else { return true }
        return try await !self.someBuckets(in: [.buckets, .policies], of: name).isEmpty
    }

    /// Returns some of the buckets whose policies grant access to a former owner's name.
    package func bucketsGranting(formerOwner name: OwnerID) async throws(ClusterError) -> [Bucket] {
        let granting = try await self.someBuckets(in: [.policies], of: name)
        guard !granting.isEmpty, try await self.accessKeys(of: [name], isOneEnough: true).isEmpty
        else { return [] }
        return granting.filter { $0.owner != name }
    }

    private func someBuckets(in kinds: [IndexList.Kind], of name: OwnerID)
        async throws(ClusterError) -> [Bucket]
    {
        try await self.rows(
            in: kinds.map { IndexList($0, of: name) }, isOneEnough: true,
            { BucketName(String(repairing: $0)).map { BucketQuery($0) } },
            where: { $1.kind == .policies ? $0.grantees.contains(name) : Self.isOwned($0, by: $1) })
    }

    /// Returns a user's webhooks, oldest first.
    package func webhooks(of user: UserName) async throws(ClusterError) -> [Webhook] {
        try await self.rows(
            in: [IndexList(.webhooks, of: user.owner)],
            { (try? WebhookID(decoding: $0)).map { WebhookQuery($0) } },
            where: { webhook, _ in webhook.creator == user }
        ).sorted { ($0.created, $0.id.number) < ($1.created, $1.id.number) }
    }

    /// Returns one page of the share links in all drives. The query's limit must be positive.
    package func shareLinks(_ query: ClusterShareLinksQuery) async throws(ClusterError)
        -> Page<NamedShareLink, KeySuffix>
    {
        if let creator = query.creator {
            let list = IndexList(.shareLinks, of: creator.owner)
            return try await self.pages(
                [IndexQuery(list, after: query.after, limit: query.limit)],
                { NamedShareLinkQuery(at: $0) },
                where: { named, _ in named.link.creator == creator })[0]
        }
        let pages = try await self.cluster.gatherPages(deadline: self.deadline, onlyFirst: true) {
            _ in query
        }
        return NamedShareLink.merge(pages, limit: query.limit)
    }

    /// Returns one page of the findings in all drives. The query's limit must be positive.
    package func findings(_ query: FindingsQuery) async throws(ClusterError)
        -> Page<ScanFinding, KeySuffix>
    {
        let pages = try await self.cluster.gatherPages(deadline: self.deadline, onlyFirst: true) {
            _ in query
        }
        return Page.merge(pages, limit: query.limit) { $0.position }
    }

    // MARK: Users and teams

    /// Returns a page of the users who weren't removed, by name. It may be short.
    package func users(after: UserName?, limit: Int) async throws(ClusterError)
        -> Page<ListedUser, UserName>
    {
        try await self.page(of: .users, after: after, limit: limit) {
            ListedUserQuery($0)
        } where: {
            !$0.user.isRemoved
        }
    }

    /// Returns a page of the teams that weren't removed, by name. It may be short.
    package func teams(after: UserName?, limit: Int) async throws(ClusterError) -> Page<
        Team, UserName
    > {
        try await self.page(of: .teams, after: after, limit: limit) {
            TeamQuery($0)
        } where: {
            !$0.isRemoved
        }
    }

    /// Returns the administrators who weren't removed, by name. Some may be disabled.
    package func administrators() async throws(ClusterError) -> [User] {
        try await self.rows(
            in: [IndexList(.administrators)],
            { UserName(String(repairing: $0)).map { UserQuery($0) } },
            where: { user, _ in user.isAdministrator && !user.isRemoved })
    }

    /// The users and teams that match what someone has typed.
    @Memberwise package struct Matches: Sendable {
        package var users: [ListedUser]
        package var teams: [Team]
        /// Whether there may be more.
        package var isTruncated: Bool = false

        /// Returns the first of those that match a query, by name.
        package func matching(_ query: DirectoryQuery) -> Matches {
            let words = DirectoryEntry.words(of: query.text)
            func matches(_ entry: DirectoryEntry) -> Bool {
                query.kinds.contains(entry.kind) && entry.matches(words)
            }
            let users = self.users.filter { !$0.user.isRemoved && matches(DirectoryEntry($0.user)) }
            let teams = self.teams.filter { !$0.isRemoved && matches(DirectoryEntry($0)) }
            let names = Set(
                (users.map(\.user.name) + teams.map(\.name)).sorted().prefix(query.limit))
            return Matches(
                users: users.filter { names.contains($0.user.name) }.sorted {
                    $0.user.name < $1.user.name
                },
                teams: teams.filter { names.contains($0.name) }.sorted { $0.name < $1.name },
                isTruncated: self.isTruncated || users.count + teams.count > query.limit)
        }
    }

    /// Searches the directory.
    package func search(_ query: DirectoryQuery) async throws(ClusterError) -> Matches {
        let names = try await self.read([query])[0]
        return Matches(
            users: try await self.find(names.users.map { ListedUserQuery($0) }).compactMap { $0 },
            teams: try await self.find(names.teams.map { TeamQuery($0) }).compactMap { $0 },
            isTruncated: names.isTruncated
        ).matching(query)
    }

    // MARK: Reading lists

    private func page<Q: Query>(
        of kind: IndexList.Kind, after: UserName?, limit: Int, _ lookup: (UserName) -> Q,
        where isListed: (Q.Answer) -> Bool
    ) async throws(ClusterError) -> Page<Q.Answer, UserName> {
        let query = IndexQuery(
            IndexList(kind), after: after.map { KeySuffix(Array($0.text.utf8)) }, limit: limit)
        let page = try await self.pages(
            [query], { UserName(String(repairing: $0)).map(lookup) },
            where: { row, _ in isListed(row) })[0]
        return Page(page.items, next: page.next.flatMap { UserName(String(repairing: $0.bytes)) })
    }

    /// Returns the rows of all pages of the lists. See `pages`.
    private func rows<Q: Query>(
        in lists: [IndexList], isOneEnough: Bool = false, _ lookup: ([UInt8]) -> Q?,
        where isListed: (Q.Answer, IndexList) -> Bool
    ) async throws(ClusterError) -> [Q.Answer] {
        var queries = lists.map { IndexQuery($0, limit: isOneEnough ? 4 : CatalogLimits.listPage) }
        var rows: [Q.Answer] = []
        while !queries.isEmpty {
            let pages = try await self.pages(queries, lookup, where: isListed)
            rows += pages.joined()
            queries = zip(queries, pages).filter { $1.hasMore && ($1.isEmpty || !isOneEnough) }.map
            {
                IndexQuery($0.list, after: $1.next, limit: $0.limit)
            }
        }
        return rows
    }

    /// Reads a page of each list, and the rows that it points to.
    ///
    /// - Parameters:
    ///   - lookup: Returns the query for the row of an entry's key.
    ///   - isListed: Whether a row belongs in a list. The entry may be stale.
    private func pages<Q: Query>(
        _ queries: [IndexQuery], _ lookup: ([UInt8]) -> Q?,
        where isListed: (Q.Answer, IndexList) -> Bool
    ) async throws(ClusterError) -> [Page<Q.Answer, KeySuffix>] {
        let keys = try await self.read(queries)
        let lookups = keys.enumerated().flatMap { place, page in
            page.compactMap { lookup($0.bytes) }.map { (place: place, query: $0) }
        }
        var pages = keys.map { Page<Q.Answer, KeySuffix>(next: $0.next) }
        for case (let place, let row?) in zip(
            lookups.map(\.place), try await self.find(lookups.map(\.query)))
        where isListed(row, queries[place].list) {
            pages[place].items.append(row)
        }
        return pages
    }

    /// Returns the answers to queries for lists, which have none while their group builds them.
    private func read<Q: Query>(_ queries: [Q]) async throws(ClusterError) -> [Q.Answer] {
        while true {
            let answers = try await self.find(queries).compactMap { $0 }
            if answers.count == queries.count { return answers }
            let building = ClusterError.unavailable("the global index is being built")
            guard self.cluster.environment.now + Self.buildPoll < self.deadline else {
                throw building
            }
            do { try await self.cluster.loop.sleep(for: Self.buildPoll) } catch { throw building }
        }
    }

    private func find<Q: Query>(_ queries: [Q]) async throws(ClusterError) -> [Q.Answer?] {
        try await self.cluster.query(all: queries, deadline: self.deadline).map {
            (result) throws(ClusterError) in try result.get().found
        }
    }
}
