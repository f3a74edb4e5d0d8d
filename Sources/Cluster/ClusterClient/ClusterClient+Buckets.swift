import Catalog
import IORuntime
import Primitives

/// Account lookups, and listings across all data groups. They throw as `query` does.
extension ClusterClient {
    /// Returns an owner's buckets, sorted by name.
    package func buckets(
        of owner: OwnerID, deadline: Instant
    ) async throws(ClusterError) -> [Bucket] {
        let buckets = try await self.gather(deadline: deadline) {
            (group, last: Bucket?) async throws(ClusterError) in
            let list = ListBuckets(owner: owner, after: last?.name)
            let answer = try await self.query(
                BucketsQuery(list), in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("no bucket list from group \(group)")
            }
            return GroupPage(
                rows: page.buckets, slots: page.slots, isLast: page.buckets.count < list.limit)
        }
        return buckets.sorted { $0.name < $1.name }
    }

    /// Returns the drive whose quota covers an owner's buckets, or `nil` if there is none.
    package func ownDrive(
        of owner: UserName, deadline: Instant
    ) async throws(ClusterError) -> DriveUsage? {
        guard !UserName.reserved.contains(owner.text) else { return nil }
        return try await self.query(DriveQuery(owner.drive, for: owner), deadline: deadline).found
    }

    /// Returns all access keys without their secrets, sorted by owner and ID.
    package func accessKeys(deadline: Instant) async throws(ClusterError) -> [AccessKey] {
        let keys = try await self.gather(deadline: deadline) {
            (group, last: AccessKey?) async throws(ClusterError) in
            let list = ListAccessKeys(after: last?.id)
            let answer = try await self.query(
                AccessKeysQuery(list), in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("no access key list from group \(group)")
            }
            return GroupPage(
                rows: page.keys, slots: page.slots, isLast: page.keys.count < list.limit)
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
    package func users(deadline: Instant) async throws(ClusterError) -> [ListedUser] {
        let users = try await self.gather(deadline: deadline) {
            (group, last: ListedUser?) async throws(ClusterError) in
            let query = UsersQuery(after: last?.user.name)
            let answer = try await self.query(
                query, in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("no user list from group \(group)")
            }
            return GroupPage(
                rows: page.users, slots: page.slots, isLast: page.users.count < query.limit)
        }
        return users.sorted { $0.user.name < $1.user.name }
    }

    /// Returns all teams, sorted by name.
    package func teams(deadline: Instant) async throws(ClusterError) -> [Team] {
        let teams = try await self.gather(deadline: deadline) {
            (group, last: Team?) async throws(ClusterError) in
            let query = TeamsQuery(after: last?.name)
            let answer = try await self.query(
                query, in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("no team list from group \(group)")
            }
            return GroupPage(
                rows: page.teams, slots: page.slots, isLast: page.teams.count < query.limit)
        }
        return teams.sorted { $0.name < $1.name }
    }

    private struct GroupPage<Row> {
        let rows: [Row]
        /// The slots that the group owned when it answered.
        let slots: SlotTally
        let isLast: Bool
    }

    /// Collects all pages from every data group. `ask` receives the group's last row so far.
    ///
    /// A slot that moves between two answers could be listed twice or not at all. So each group
    /// reports its slots, and the listing restarts unless they cover every slot exactly once.
    private func gather<Row>(
        deadline: Instant,
        _ ask: (GroupID, Row?) async throws(ClusterError) -> GroupPage<Row>
    ) async throws(ClusterError) -> [Row] {
        while true {
            if let all = try await self.gatherOnce(ask) { return all }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Returns `nil` if slots moved during the listing.
    private func gatherOnce<Row>(
        _ ask: (GroupID, Row?) async throws(ClusterError) -> GroupPage<Row>
    ) async throws(ClusterError) -> [Row]? {
        let asked = self.allSlots
        var found: [Row] = []
        var answered = SlotTally()
        for group in self.dataGroups {
            var last: Row?
            var owned: SlotTally?
            while true {
                let page = try await ask(group, last)
                guard page.slots == owned ?? page.slots else { return nil }
                owned = page.slots
                found += page.rows
                last = page.rows.last
                if page.isLast { break }
            }
            answered = answered + (owned ?? SlotTally())
        }
        return answered == asked ? found : nil
    }
}
