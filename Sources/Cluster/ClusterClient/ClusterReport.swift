import Catalog
import IORuntime
import Primitives

/// Reads an operator's report on one kind of row in all data groups, a page at a time.
///
/// Rows are listed in the order of their keys, which begin with the slot. So a cursor is just the
/// last row's ID, and stays valid when slots move to other groups between two pages.
///
/// `ClusterClient.gather` instead reads all rows of all groups at once, in no order. This asks only
/// as many groups as fill the page, so its memory doesn't grow with the cluster.
///
/// A value serves one page, all of whose calls share its deadline. Methods throw as
/// `ClusterClient.query` does.
package struct ClusterReport: Sendable {
    private let cluster: ClusterClient
    private let skipped: [GroupID]
    private let deadline: Instant

    /// - Parameter skipping: Groups that are down, whose rows are left out.
    package init(_ cluster: ClusterClient, skipping: [GroupID] = [], deadline: Instant) {
        self.cluster = cluster
        self.skipped = skipping
        self.deadline = deadline
    }

    /// Returns up to `limit` of all users' webhooks, including revoked ones.
    package func webhooks(after: WebhookID?, limit: Int) async throws(ClusterError)
        -> Page<Webhook, WebhookID>
    {
        try await self.page(
            after: after, limit: limit, query: { WebhooksQuery(of: nil, after: $0) },
            id: { (row: Webhook) in row.id }, slot: { (id: WebhookID) in id.drive.slot })
    }

    /// Returns a page of all access keys, including revoked ones, without their secrets.
    package func accessKeys(after: AccessKeyID?) async throws(ClusterError)
        -> Page<AccessKey, AccessKeyID>
    {
        try await self.page(
            after: after, limit: CatalogLimits.accessKeyPage, query: { AccessKeysQuery(after: $0) },
            id: { (row: AccessKey) in row.id }, slot: { (id: AccessKeyID) in id.slot })
    }

    /// Looks up the owners of a page's rows. Unknown names and skipped groups are left out.
    package func users(named names: Set<UserName>) async throws(ClusterError) -> [UserName: User] {
        var queries: [UserQuery] = []
        for name in names.sorted() {
            if let group = self.cluster.group(owning: name.slot), self.skipped.contains(group) {
                continue
            }
            queries.append(UserQuery(name))
        }
        var users: [UserName: User] = [:]
        for result in await self.cluster.query(all: queries, deadline: self.deadline) {
            if let user = try result.get().found { users[user.name] = user }
        }
        return users
    }

    /// Visits the ranges of the group table in order. It starts over if a group has other slots
    /// than the table says, since the rows of a slot that has just left it would be missed.
    private func page<Q: Query, Row, ID>(
        after: ID?, limit: Int, query: (ID?) -> Q, id: (Row) -> ID, slot: (ID) -> Slot
    ) async throws(ClusterError) -> Page<Row, ID> where Q.Answer == GroupPage<Row, ID> {
        if self.cluster.groupTable == nil {
            try await self.cluster.refreshTables(by: self.deadline)
        }
        let start = after.map(slot) ?? Slot(rawValue: 0)
        attempts: while true {
            let ranges = self.cluster.groupTable?.slots ?? []
            var rows: [Row] = []
            for range in ranges
            where range.slots.last >= start && !self.skipped.contains(range.group) {
                let expected = ranges.filter { $0.group == range.group }
                    .reduce(SlotTally()) { $0 + SlotTally($1.slots) }
                var position = after
                repeat {
                    let page = try await self.cluster.list(
                        query(position), in: range.group, deadline: self.deadline)
                    // A move to or from a group that is down doesn't end, so don't wait for it.
                    guard page.slots == expected || !self.skipped.isEmpty else {
                        try await self.cluster.slotMoved(deadline: self.deadline)
                        continue attempts
                    }
                    rows += page.rows.items.filter { range.slots.contains(slot(id($0))) }
                    if rows.count > limit {
                        return Page(Array(rows[..<limit]), next: id(rows[limit - 1]))
                    }
                    position = page.rows.next
                } while position.map({ slot($0) <= range.slots.last }) == true
            }
            return Page(rows)
        }
    }
}
