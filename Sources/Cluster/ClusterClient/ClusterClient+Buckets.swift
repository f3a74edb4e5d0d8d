import Catalog
import IORuntime
import Primitives
import Wire

/// Account lookups, and queries to several groups. They throw as `query` does.
///
/// The listings here ask every group, which only an operator's report may do. Requests use
/// `ClusterIndex`. A listing that is `skipping` groups lacks their rows, so it is only good for
/// display.
extension ClusterClient {
    /// The number of calls that one listing or batch has in flight.
    static let maxGroupsAtOnce = 32
    /// The size of the queries in a batch, which must fit into the head of a call.
    private static let maxBatchBytes = 64 << 10

    /// Returns the global index, for an operation with this deadline.
    package func index(deadline: Instant) -> ClusterIndex {
        ClusterIndex(cluster: self, deadline: deadline)
    }

    /// Returns the drive whose quota covers an owner's buckets, or `nil` if there is none.
    package func ownDrive(
        of owner: UserName, deadline: Instant
    ) async throws(ClusterError) -> DriveUsage? {
        guard !UserName.reserved.contains(owner.text) else { return nil }
        let query = OwnerQueries(about: owner.drive, ownedBy: owner).usage
        return try await self.query(query, deadline: deadline).found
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
    package func accessKeys(deadline: Instant) async throws(ClusterError) -> [AccessKey] {
        let keys = try await self.gather(deadline: deadline) { AccessKeysQuery(after: $0) }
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

    package func driveRules(deadline: Instant) async throws(ClusterError) -> DriveRules {
        guard let rules = try await self.query(DriveRulesQuery(), deadline: deadline).found else {
            throw .malformed("no rules for drives")
        }
        return rules
    }

    // MARK: Batches

    /// Runs queries with one call to each group that owns any of their slots, and more only if they
    /// or their answers are large. Groups are asked concurrently. Searches aren't allowed.
    ///
    /// - Returns: A result for each query, in order. One group's failure affects only its own.
    package func query<Q: Query>(all queries: [Q], deadline: Instant) async
        -> [Result<QueryResult<Q.Answer>, ClusterError>]
    {
        // Batches of positions, since generic code is slow to copy and sort tuples with queries.
        let batches = self.split(Array(queries.indices)) { queries[$0].slot ?? Slot(rawValue: 0) }
        do {
            return try await PageCollection.read(by: deadline) {
                guard batches.count > 1 else {
                    return await self.query(queries, in: batches.first?.0, deadline: deadline)
                }
                let lists = await batches.concurrentMap(limit: Self.maxGroupsAtOnce) { batch in
                    await self.query(batch.1.map { queries[$0] }, in: batch.0, deadline: deadline)
                }
                let results = lists.flatMap { $0 }
                let places = batches.flatMap { $0.1 }
                return places.indices.sorted { places[$0] < places[$1] }.map { results[$0] }
            }
        } catch { return queries.map { _ in .failure(.overloaded(.requestMemory)) } }
    }

    private func query<Q: Query>(_ queries: [Q], in group: GroupID?, deadline: Instant) async
        -> [Result<QueryResult<Q.Answer>, ClusterError>]
    {
        var results: [Result<QueryResult<Q.Answer>, ClusterError>] = []
        do throws(ClusterError) {
            while results.count < queries.count {
                let rest = queries[results.count...].prefix(BatchQuery.maxQueries)
                // If no batch is sent, this placeholder makes the loop below send the first query
                // alone.
                var answers = [CatalogAnswer.slotNotOwned(Epoch(0))]
                if let group, rest.count > 1 {
                    var sizeBytes = 0
                    let parts = rest.prefix { query in
                        defer { sizeBytes += query.encoded.count }
                        return sizeBytes < Self.maxBatchBytes
                    }.map { BatchQuery.Part($0) }
                    answers =
                        try await self.query(
                            BatchQuery(parts), in: group, freshness: .linearizable,
                            deadline: deadline
                        ).found ?? []
                    guard !answers.isEmpty else { throw .malformed("an empty batch") }
                }
                for (query, answer) in zip(rest, answers) {
                    // A single query, or one whose slot has moved, finds its own way.
                    let result =
                        if let result = answer.result(of: Q.self) { result } else {
                            try await self.query(query, deadline: deadline)
                        }
                    results.append(.success(result))
                }
            }
        } catch {
            results += repeatElement(.failure(error), count: queries.count - results.count)
        }
        return results
    }

    /// Sorts elements by the group that owns their slot, which is `nil` if none is known.
    func split<Element>(_ elements: [Element], by slot: (Element) -> Slot) -> [(
        GroupID?, [Element]
    )] {
        Dictionary(grouping: elements) { self.group(owning: slot($0)) }
            .sorted { $0.key ?? .system < $1.key ?? .system }.map { ($0.key, $0.value) }
    }

    // MARK: All groups

    /// Collects all pages from every data group. `query` receives the cursor of a page.
    ///
    /// A slot that moves between two answers could be listed twice or not at all. So each group
    /// reports its slots, and the listing restarts unless they cover every slot exactly once.
    package func gather<Q: Query, Row, Cursor>(
        skipping: [GroupID] = [], deadline: Instant, _ query: @escaping @Sendable (Cursor?) -> Q
    ) async throws(ClusterError) -> [Row] where Q.Answer == GroupPage<Row, Cursor> {
        try await self.gatherPages(skipping: skipping, deadline: deadline, onlyFirst: false, query)
            .flatMap(\.items)
    }

    func gatherPages<Q: Query, Row, Cursor>(
        skipping: [GroupID] = [], deadline: Instant, onlyFirst: Bool,
        _ query: @escaping @Sendable (Cursor?) -> Q
    ) async throws(ClusterError) -> [Page<Row, Cursor>] where Q.Answer == GroupPage<Row, Cursor> {
        while true {
            let pages = try await self.gatherOnce(
                skipping: skipping, deadline: deadline, onlyFirst: onlyFirst, query)
            if let pages { return pages }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Returns one group's answer to a query for a page, which every data group must have.
    func list<Q: Query>(_ query: Q, in group: GroupID, deadline: Instant) async throws(ClusterError)
        -> Q.Answer
    {
        let answer = try await self.query(
            query, in: group, freshness: .linearizable, deadline: deadline)
        guard let page = answer.found else { throw .malformed("no list from group \(group)") }
        return page
    }

    /// Returns `nil` if slots moved during the listing.
    private func gatherOnce<Q: Query, Row, Cursor>(
        skipping: [GroupID], deadline: Instant, onlyFirst: Bool,
        _ query: @escaping @Sendable (Cursor?) -> Q
    ) async throws(ClusterError) -> [Page<Row, Cursor>]? where Q.Answer == GroupPage<Row, Cursor> {
        let asked = self.allSlots
        let groups = self.dataGroups.filter { !skipping.contains($0) }
        let results = await groups.concurrentResults(limit: Self.maxGroupsAtOnce) {
            (group) async throws(ClusterError) -> [Q.Answer] in
            var pages: [Q.Answer] = []
            repeat {
                let next = query(pages.last?.rows.next)
                pages.append(try await self.list(next, in: group, deadline: deadline))
            } while !onlyFirst && pages.last?.rows.hasMore == true
            return pages
        }
        var (found, answered) = ([Page<Row, Cursor>](), SlotTally())
        for result in results {
            let pages = try result.get()
            guard pages.allSatisfy({ $0.slots == pages[0].slots }) else { return nil }
            found += pages.map(\.rows)
            answered = answered + pages[0].slots
        }
        return answered == asked || !skipping.isEmpty ? found : nil
    }
}
