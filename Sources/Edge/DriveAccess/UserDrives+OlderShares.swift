import Catalog
import Primitives

/// `shares()` has only each sender's newest unanswered shares, so that a flood of them doesn't slow
/// every request. These methods read the others.
extension UserDrives {
    /// The user or team at whose shares a page begins, and the position among them.
    package typealias ShareCursor = (recipient: UserName, after: KeySuffix?)

    private static let queriesPerPage = 11

    /// Returns the recipients, in order, that may have more shares than `shares()` has listed.
    package static func truncatedRecipients(in listed: [Share]) -> [UserName] {
        let full = Dictionary(grouping: listed) { [$0.notice.recipient, $0.notice.sharedBy] }
            .filter { $0.value.count >= CatalogLimits.unansweredSharesPerSender }
        return Set(full.keys.map { $0[0] }).sorted()
    }

    /// Returns a page of up to about 1,000 current shares that aren't among the listed ones.
    ///
    /// - Throws: `AccessError` if a recipient's group is unavailable.
    package func olderShares(than listed: [Share], from cursor: ShareCursor? = nil) async throws
        -> (shares: [Share], next: ShareCursor?)
    {
        var recipients = Self.truncatedRecipients(in: listed).drop { $0 < cursor?.recipient ?? $0 }
        var after = recipients.first == cursor?.recipient ? cursor?.after : nil
        let known = Set(listed.map(\.notice.item))
        var shares: [Share] = []
        for _ in 0..<Self.queriesPerPage {
            guard let recipient = recipients.first else { break }
            // The limit for a sender applies to each query, so a shorter one skips nothing.
            let query = SharesQuery(
                with: recipient, for: self.subject.user, after: after,
                limit: CatalogLimits.unansweredSharesPerSender - 1)
            let page = try await self.access.query(query, deadline: self.deadline)
            shares += page.items.filter {
                $0.revoked == nil && $0.notice.sharedBy != self.subject.user
                    && !known.contains($0.notice.item)
            }
            after = page.next
            if after == nil { recipients.removeFirst() }
        }
        return (shares, recipients.first.map { ($0, after) })
    }

    /// Returns `shares()` and the first page of older ones, for callers that have no cursor.
    ///
    /// - Throws: `AccessError` if a recipient's group is unavailable.
    package func sharesIncludingOlder() async throws -> [Share] {
        let listed = try await self.shares()
        return try await listed + self.olderShares(than: listed).shares
    }
}
