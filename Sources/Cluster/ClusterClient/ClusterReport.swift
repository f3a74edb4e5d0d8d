import Catalog
import IORuntime
import Primitives

/// A listing that visits one kind of row in all data groups, a page at a time.
///
/// Rows are listed in the order of their keys, which begin with the slot. So a cursor is just the
/// last row's ID, and stays valid when slots move to other groups between two pages.
private struct ClusterReport<Q, Row, ID> {
    /// Returns the query for a group's rows after an ID.
    let query: (ID?) -> Q
    let id: (Row) -> ID
    let slot: (ID) -> Slot
    var skipped: [GroupID] = []
}

/// The operator's reports. They throw as `query` does.
extension ClusterClient {
    /// Returns up to `limit` of all users' webhooks, including revoked ones.
    package func allWebhooks(after: WebhookID?, limit: Int, deadline: Instant)
        async throws(ClusterError) -> Page<Webhook, WebhookID>
    {
        let report = ClusterReport<WebhooksQuery, Webhook, WebhookID>(
            query: { WebhooksQuery(of: nil, after: $0) }, id: { $0.id }, slot: { $0.drive.slot })
        return try await self.page(of: report, after: after, limit: limit, deadline: deadline)
    }

    /// Returns a page of all access keys, including revoked ones, without their secrets.
    package func allAccessKeys(after: AccessKeyID?, skipping: [GroupID], deadline: Instant)
        async throws(ClusterError) -> Page<AccessKey, AccessKeyID>
    {
        let report = ClusterReport<AccessKeysQuery, AccessKey, AccessKeyID>(
            query: { AccessKeysQuery(after: $0) }, id: { $0.id }, slot: { $0.slot },
            skipped: skipping)
        return try await self.page(
            of: report, after: after, limit: CatalogLimits.accessKeyPage, deadline: deadline)
    }

    private func page<Q: Query, Row, ID>(
        of report: ClusterReport<Q, Row, ID>, after: ID?, limit: Int, deadline: Instant
    ) async throws(ClusterError) -> Page<Row, ID> where Q.Answer == GroupPage<Row, ID> {
        while true {
            let page = try await self.walk(report, after: after, limit: limit, deadline: deadline)
            if let page { return page }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Visits the ranges of the group table in order. Returns `nil` if a group has other slots than
    /// the table says, since the rows of a slot that has just left it would be missed.
    private func walk<Q: Query, Row, ID>(
        _ report: ClusterReport<Q, Row, ID>, after: ID?, limit: Int, deadline: Instant
    ) async throws(ClusterError) -> Page<Row, ID>? where Q.Answer == GroupPage<Row, ID> {
        guard let ranges = self.groupTable?.slots else { return nil }
        let start = after.map(report.slot) ?? Slot(rawValue: 0)
        var rows: [Row] = []
        for range in ranges where range.slots.last >= start {
            if report.skipped.contains(range.group) { continue }
            let expected = ranges.filter { $0.group == range.group }
                .reduce(SlotTally()) { $0 + SlotTally($1.slots) }
            var position = after
            repeat {
                let answer = try await self.query(
                    report.query(position), in: range.group, freshness: .linearizable,
                    deadline: deadline)
                guard let page = answer.found else {
                    throw .malformed("no list from group \(range.group)")
                }
                // A move to or from a group that is down doesn't end, so don't wait for it.
                guard page.slots == expected || !report.skipped.isEmpty else { return nil }
                rows += page.rows.items.filter { range.slots.contains(report.slot(report.id($0))) }
                if rows.count > limit {
                    return Page(Array(rows[..<limit]), next: report.id(rows[limit - 1]))
                }
                position = page.rows.next
            } while position.map({ report.slot($0) <= range.slots.last }) == true
        }
        return Page(rows)
    }

    /// Looks up users with one call for each group. Unknown names are omitted.
    package func users(named names: Set<UserName>, deadline: Instant) async throws(ClusterError)
        -> [UserName: User]
    {
        let queries = names.sorted().map { UserQuery($0) }
        var users: [UserName: User] = [:]
        for result in await self.query(all: queries, deadline: deadline) {
            if let user = try result.get().found { users[user.name] = user }
        }
        return users
    }
}
