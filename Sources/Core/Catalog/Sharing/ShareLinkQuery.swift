import OrderedStorage
import Primitives
import Wire

/// Looks up a share link by token. The result is absent if the link has expired or was revoked.
@Wire package struct ShareLinkQuery: Query {
    package static let rules = QueryRules(tag: 73, mayAnswerFromMemory: true)

    @Label("_") package let token: TokenHash
    /// The slot that is encoded in the link's secret.
    @Label("in") package let tokenSlot: Slot

    package var slot: Slot? { self.tokenSlot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ShareLink> {
        let key = Tables.links[self.tokenSlot, self.token.sha256]
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let link = try view.get(key),
            link.expires.map({ $0 > now }) ?? true
        else { return .absent }
        return .found(link)
    }
}

/// Returns the share links to an item.
@Wire package struct ShareLinksQuery: SubjectQuery {
    package static let rules = QueryRules(tag: 74, mayAnswerFromMemory: false)

    @Label("to") package let path: ItemPath
    @Label("in") package let drive: BucketName
    /// The requesting user, who must be a manager of the item.
    @Label("for") @Convertible package let subject: Subject

    package func answer(in drive: DriveView, from view: CatalogView) throws -> [ShareLink] {
        let target = try drive.require(self.path, for: self.subject, as: .manager, trash: .included)
        return try view.links(to: DriveItem(target.item.number, in: self.drive))
    }
}

/// Returns one page of the share links to any item of a drive.
@Wire package struct AllShareLinksQuery: SubjectQuery, PagedQuery {
    package static let rules = QueryRules(tag: 89, mayAnswerFromMemory: false)

    @Label("in") package let drive: BucketName
    /// The requesting user, who must be a manager of the root.
    @Label("for") @Convertible package let subject: Subject
    package var after: KeySuffix?

    package func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<ShareLink, KeySuffix> {
        _ = try drive.require(ItemPath(), for: self.subject, as: .manager)
        let budget = PageBudget(CatalogLimits.listPage, in: view)
        return try budget.page(at: Tables.linksByItem.prefix(self.drive), after: self.after?.bytes)
        {
            (row) throws(StoreError) in try view.link(indexedAs: row.key, in: self.drive)
        }
    }
}
