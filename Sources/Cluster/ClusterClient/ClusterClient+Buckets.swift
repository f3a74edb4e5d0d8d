import Catalog
import IORuntime
import Primitives

/// Account lookups, and listings across all data groups. They throw as `query` does.
///
/// A listing that is `skipping` groups lacks their rows, so it is only good for display.
extension ClusterClient {
    /// Returns an owner's buckets, sorted by name.
    package func buckets(
        of owner: OwnerID, deadline: Instant
    ) async throws(ClusterError) -> [Bucket] {
        let buckets = try await self.gather(deadline: deadline) {
            BucketsQuery(owner: owner, after: $0)
        }
        return buckets.sorted { $0.name < $1.name }
    }

    /// Returns whether a new user or team of this name would get access to existing buckets: as
    /// their owner, or by a policy that has outlived an owner of that name.
    package func hasBucketRights(_ name: OwnerID, deadline: Instant) async throws(ClusterError)
        -> Bool
    {
        let owned = try await self.buckets(of: name, deadline: deadline)
        guard owned.allSatisfy(\.isDrive) else { return true }
        guard try await self.hasReached(.secondRelease, by: deadline) else { return false }
        let granting = try await self.gather(deadline: deadline) {
            BucketsQuery(owner: nil, after: $0, grantee: name)
        }
        return !granting.isEmpty
    }

    /// Returns the drive whose quota covers an owner's buckets, or `nil` if there is none.
    package func ownDrive(
        of owner: UserName, deadline: Instant
    ) async throws(ClusterError) -> DriveUsage? {
        guard !UserName.reserved.contains(owner.text) else { return nil }
        return try await self.query(DriveQuery(owner.drive, for: owner), deadline: deadline).found
    }

    /// Reserves quota at a drive and passes it to the bucket. Returns the drive's answer.
    func reserve(_ reservation: ReserveQuota, deadline: Instant) async throws(ClusterError)
        -> ReserveQuota.Outcome
    {
        guard self.environment.now < deadline else {
            throw .unavailable("no quota was reserved before the deadline")
        }
        do throws(ClusterError) {
            let outcome = try await self.submit(reservation, deadline: deadline)
            guard case .quotaReserved(let limit, let items) = outcome else { return outcome }
            let raise = RaiseBucketLimit(to: limit, after: reservation, items: items)
            _ = try await self.submit(raise, deadline: deadline)
            return outcome
        } catch {
            // The write that waits for the quota has certainly not happened.
            if case .outcomeUnknown(let reason) = error { throw .unavailable(reason) }
            throw error
        }
    }

    /// Returns all access keys without their secrets, sorted by owner and ID.
    package func accessKeys(skipping: [GroupID] = [], deadline: Instant) async throws(ClusterError)
        -> [AccessKey]
    {
        let keys = try await self.gather(skipping: skipping, deadline: deadline) {
            AccessKeysQuery(after: $0)
        }
        return keys.sorted { ($0.owner, $0.id) < ($1.owner, $1.id) }
    }

    /// Returns the user for an owner, or `nil` if the owner is not a user.
    package func user(_ owner: OwnerID, deadline: Instant) async throws(ClusterError) -> User? {
        // No user has a reserved name, such as that of the first key's owner.
        guard !UserName.reserved.contains(owner.text), let name = UserName(owner.text) else {
            return nil
        }
        return try await self.query(UserQuery(name), deadline: deadline).found
    }

    package func accountPolicy(deadline: Instant) async throws(ClusterError) -> AccountPolicy {
        guard let policy = try await self.query(AccountPolicyQuery(), deadline: deadline).found
        else { throw .malformed("no account policy") }
        return policy
    }

    /// Returns all users without their password hashes, sorted by name.
    package func users(skipping: [GroupID] = [], deadline: Instant) async throws(ClusterError)
        -> [ListedUser]
    {
        let users = try await self.gather(skipping: skipping, deadline: deadline) {
            UsersQuery(after: $0)
        }
        return users.sorted { $0.user.name < $1.user.name }
    }

    /// Returns a user's webhooks, or everybody's, oldest first.
    package func webhooks(of user: UserName?, deadline: Instant) async throws(ClusterError)
        -> [Webhook]
    {
        let webhooks = try await self.gather(deadline: deadline) {
            WebhooksQuery(of: user, after: $0)
        }
        return webhooks.sorted { ($0.created, $0.id.number) < ($1.created, $1.id.number) }
    }

    /// Returns all teams, sorted by name.
    package func teams(deadline: Instant) async throws(ClusterError) -> [Team] {
        let teams = try await self.gather(deadline: deadline) { TeamsQuery(after: $0) }
        return teams.sorted { $0.name < $1.name }
    }

    package func driveRules(deadline: Instant) async throws(ClusterError) -> DriveRules {
        guard let rules = try await self.query(DriveRulesQuery(), deadline: deadline).found else {
            throw .malformed("no rules for drives")
        }
        return rules
    }

    /// Returns one page of the share links in all drives. `limit` must be positive.
    package func shareLinks(
        _ query: ClusterShareLinksQuery, deadline: Instant
    ) async throws(ClusterError) -> Page<NamedShareLink, KeySuffix> {
        let pages = try await self.gatherPages(deadline: deadline, onlyFirst: true) { _ in query }
        return NamedShareLink.merge(pages, limit: query.limit)
    }

    /// Collects all pages from every data group. `query` receives the cursor of a page.
    ///
    /// A slot that moves between two answers could be listed twice or not at all. So each group
    /// reports its slots, and the listing restarts unless they cover every slot exactly once.
    private func gather<Q: Query, Row, Cursor>(
        skipping: [GroupID] = [], deadline: Instant, _ query: (Cursor?) -> Q
    ) async throws(ClusterError) -> [Row] where Q.Answer == GroupPage<Row, Cursor> {
        try await self.gatherPages(skipping: skipping, deadline: deadline, onlyFirst: false, query)
            .flatMap(\.items)
    }

    private func gatherPages<Q: Query, Row, Cursor>(
        skipping: [GroupID] = [], deadline: Instant, onlyFirst: Bool, _ query: (Cursor?) -> Q
    ) async throws(ClusterError) -> [Page<Row, Cursor>] where Q.Answer == GroupPage<Row, Cursor> {
        while true {
            let pages = try await self.gatherOnce(
                skipping: skipping, deadline: deadline, onlyFirst: onlyFirst, query)
            if let pages { return pages }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Returns `nil` if slots moved during the listing.
    private func gatherOnce<Q: Query, Row, Cursor>(
        skipping: [GroupID], deadline: Instant, onlyFirst: Bool, _ query: (Cursor?) -> Q
    ) async throws(ClusterError) -> [Page<Row, Cursor>]? where Q.Answer == GroupPage<Row, Cursor> {
        let asked = self.allSlots
        var found: [Page<Row, Cursor>] = []
        var answered = SlotTally()
        for group in self.dataGroups where !skipping.contains(group) {
            var after: Cursor?
            var owned: SlotTally?
            repeat {
                let answer = try await self.query(
                    query(after), in: group, freshness: .linearizable, deadline: deadline)
                guard let page = answer.found else {
                    throw .malformed("no list from group \(group)")
                }
                guard page.slots == owned ?? page.slots else { return nil }
                owned = page.slots
                found.append(page.rows)
                after = onlyFirst ? nil : page.rows.next
            } while after != nil
            answered = answered + (owned ?? SlotTally())
        }
        return answered == asked || !skipping.isEmpty ? found : nil
    }
}
