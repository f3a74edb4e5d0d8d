import OrderedStorage
import Primitives
import Wire

/// Looks up a share link by token. The result is absent if the link has expired or was revoked.
@Wire public struct ShareLinkQuery: Query {
    public static let rules = QueryRules(tag: 73, mayAnswerFromMemory: true)

    @Label("_") public let token: TokenHash
    /// The slot that is encoded in the link's secret.
    @Label("in") public let tokenSlot: Slot

    public var slot: Slot? { self.tokenSlot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ShareLink> {
        let key = Tables.links[self.tokenSlot, self.token.sha256]
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let link = try view.get(key),
            link.expires.map({ $0 > now }) ?? true
        else { return .absent }
        return .found(link)
    }
}

/// Returns the share links to an item.
@Wire public struct ShareLinksQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 74, mayAnswerFromMemory: false)

    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    /// The requesting user, who gets only their own links unless they manage the item.
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> [ShareLink] {
        let target = try drive.requireLinking(self.path, for: self.subject, trash: .included)
        return try view.links(to: DriveItem(target.item.number, in: self.drive)).filter(
            target.controls)
    }
}

/// Returns one page of the share links to any item of a drive.
@Wire public struct AllShareLinksQuery: SubjectQuery, PagedQuery {
    public static let rules = QueryRules(tag: 89, mayAnswerFromMemory: false)

    @Label("in") public let drive: BucketName
    /// The requesting user, who gets only their own links unless they manage the root.
    @Label("for") @Convertible public let subject: Subject
    public var after: KeySuffix?

    public func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<ShareLink, KeySuffix> {
        let root = try drive.requireLinking(ItemPath(), for: self.subject)
        let budget = PageBudget(CatalogLimits.listPage, in: view)
        return try budget.page(at: Tables.linksByItem.prefix(self.drive), after: self.after?.bytes)
        {
            (row) throws(StoreError) in
            let link = try view.link(indexedAs: row.key, in: self.drive)
            return root.controls(link) ? link : nil
        }
    }

    /// Returns the position after a link.
    public static func position(of link: ShareLink) -> KeySuffix {
        let drive = link.item.drive
        let key = Tables.linksByItem[drive, link.item.number, link.token.sha256].bytes
        return KeySuffix(Array(key[Tables.linksByItem.prefix(drive).prefix.count...]))
    }
}
