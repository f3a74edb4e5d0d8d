import Catalog
import IORuntime
import Primitives

/// What is spread over all data groups.
extension ClusterClient {
    /// Every bucket of an owner, in the order of their names.
    package func buckets(
        of owner: OwnerID, deadline: Instant
    ) async throws(ClusterError) -> [Bucket] {
        let buckets = try await self.gather(deadline: deadline) {
            (group, last: Bucket?) async throws(ClusterError) in
            let list = ListBuckets(owner: owner, after: last?.name)
            let answer = try await self.query(
                BucketsQuery(list), in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("listing buckets gave \(answer)")
            }
            return GroupPage(
                rows: page.buckets, slots: page.slots, isLast: page.buckets.count < list.limit)
        }
        return buckets.sorted { $0.name < $1.name }
    }

    /// The drive whose quota an owner's buckets count against, or `nil` if the owner has none.
    package func ownDrive(
        of owner: UserName, deadline: Instant
    ) async throws(ClusterError) -> DriveUse? {
        guard !UserName.reserved.contains(owner.text) else { return nil }
        return try await self.query(DriveQuery(owner.drive, for: owner), deadline: deadline).found
    }

    /// Every access key, without its secret, in the order of owners and identities.
    package func accessKeys(deadline: Instant) async throws(ClusterError) -> [AccessKey] {
        let keys = try await self.gather(deadline: deadline) {
            (group, last: AccessKey?) async throws(ClusterError) in
            let list = ListAccessKeys(after: last?.id)
            let answer = try await self.query(
                AccessKeysQuery(list), in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("listing access keys gave \(answer)")
            }
            return GroupPage(
                rows: page.keys, slots: page.slots, isLast: page.keys.count < list.limit)
        }
        return keys.sorted { ($0.owner, $0.id) < ($1.owner, $1.id) }
    }

    /// The user who is this owner, or `nil` if the owner is no user.
    package func user(_ owner: OwnerID, deadline: Instant) async throws(ClusterError) -> User? {
        // Nobody can be called by a reserved name, such as that of the first key's owner.
        guard !UserName.reserved.contains(owner.text), let name = UserName(owner.text) else {
            return nil
        }
        return try await self.query(UserQuery(name), deadline: deadline).found
    }

    /// Every user, in the order of their names, without what proves their passwords.
    package func users(deadline: Instant) async throws(ClusterError) -> [User] {
        let users = try await self.gather(deadline: deadline) {
            (group, last: User?) async throws(ClusterError) in
            let query = UsersQuery(after: last?.name)
            let answer = try await self.query(
                query, in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("listing users gave \(answer)")
            }
            return GroupPage(
                rows: page.users, slots: page.slots, isLast: page.users.count < query.limit)
        }
        return users.sorted { $0.name < $1.name }
    }

    /// Every team, in the order of their names.
    package func teams(deadline: Instant) async throws(ClusterError) -> [Team] {
        let teams = try await self.gather(deadline: deadline) {
            (group, last: Team?) async throws(ClusterError) in
            let query = TeamsQuery(after: last?.name)
            let answer = try await self.query(
                query, in: group, freshness: .linearizable, deadline: deadline)
            guard let page = answer.found else {
                throw .malformed("listing teams gave \(answer)")
            }
            return GroupPage(
                rows: page.teams, slots: page.slots, isLast: page.teams.count < query.limit)
        }
        return teams.sorted { $0.name < $1.name }
    }

    private struct GroupPage<Row> {
        let rows: [Row]
        /// The slots that the group answered for.
        let slots: SlotTally
        let isLast: Bool
    }

    /// Asks each data group for all that it has, page by page; `ask` is told the last row so far.
    ///
    /// A slot that moves between two answers would be missing in both, or in none. So each group says
    /// which slots it answered for, and the whole is asked again unless they are all slots, each once.
    private func gather<Row>(
        deadline: Instant,
        _ ask: (GroupID, Row?) async throws(ClusterError) -> GroupPage<Row>
    ) async throws(ClusterError) -> [Row] {
        while true {
            if let all = try await self.gatherOnce(ask) { return all }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Nil where slots moved meanwhile.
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
