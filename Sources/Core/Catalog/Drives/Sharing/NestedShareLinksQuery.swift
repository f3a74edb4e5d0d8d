import OrderedStorage
import Primitives
import Wire

/// Returns one page of the links to an item and its descendants, which a move to another drive
/// would revoke. Editors may perform such a move, but only see the number of links.
@Wire public struct NestedShareLinksQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 221, mayAnswerFromMemory: false)

    @Label("below") public let item: DriveItem
    @Label("for") @Convertible public let subject: Subject
    /// The previous page's `next`, or empty for the first page.
    @Limit(NestedShareLinks.maxStartBytes) public private(set) var start: [UInt8] = []

    public var drive: BucketName { self.item.drive }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> NestedShareLinks {
        let target = try drive.require(
            ItemPath(from: self.item.number), for: self.subject, as: .editor)
        let page = try drive.links(below: target.item, from: self.start)
        let visible = target.access.role >= .manager ? page : Page(next: page.next)
        return NestedShareLinks(count: UInt32(page.count), links: visible)
    }
}

/// One page of the links to an item and its descendants.
@Wire public struct NestedShareLinks: WireMessage, Equatable {
    /// The start of a page is an item number followed by a link's token.
    static let maxStartBytes = 8 + TokenHash.bytes

    public let count: UInt32
    /// The links, or empty unless the subject is a manager.
    public let links: Page<ShareLink, KeySuffix>
}

extension DriveView {
    /// The row budget for one page of `links(below:from:)`. One command revokes a whole page.
    private static let maxRowsPerLinkPage = 512

    /// Returns one page of the links to `top` and its descendants.
    /// For a folder, a complete listing examines every link in the drive.
    func links(
        below top: Item, from start: [UInt8]
    ) throws(StoreError) -> Page<ShareLink, KeySuffix> {
        let prefix =
            top.isFolder
            ? Tables.linksByItem.prefix(self.name)
            : Tables.linksByItem.prefix(self.name, top.number)
        let drive = DriveView(self.view.metered, self.name)
        var isBelow: [ItemNumber: Bool] = [top.number: true, .none: false]
        let budget = PageBudget(
            CatalogLimits.listPage, rows: Self.maxRowsPerLinkPage, in: drive.view)
        return try budget.page(at: prefix, after: start.isEmpty ? nil : start) {
            (row) throws(StoreError) in
            let link = try drive.view.link(indexedAs: row.key, in: self.name)
            var (ancestors, number) = ([ItemNumber](), link.item.number)
            while isBelow[number] == nil, ancestors.count <= CatalogLimits.itemDepth {
                ancestors.append(number)
                number = try drive.item(number)?.folder ?? .none
            }
            let isMatch = isBelow[number] ?? false
            for step in ancestors { isBelow[step] = isMatch }
            return isMatch ? link : nil
        }
    }
}
