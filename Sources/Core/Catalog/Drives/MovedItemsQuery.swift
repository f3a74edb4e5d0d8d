import OrderedStorage
import Primitives
import Wire

/// Returns one page of the items below a folder that have got their place since a change, and that
/// a walk by names may therefore have missed.
///
/// Unlike the change feed, it needs no history, since it says nothing about what has left.
@Wire public struct MovedItemsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 165, mayAnswerFromMemory: false)

    @Label("below") public let folder: ItemNumber
    public let since: VersionID
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The previous page's `next`, or empty for the first page.
    @Limit(CatalogLimits.itemDepth) public private(set) var start: [ChangePosition] = []

    public func answer(in drive: DriveView, from view: CatalogView) throws -> MovedItems {
        let path = ItemPath(from: self.folder)
        let top = try drive.require(path, for: self.subject, trash: .visible).item
        var walk = try ChangeWalk(below: top, since: self.since, from: self.start, drive)
        var numbers: [ItemNumber] = []
        var budget = PageBudget(CatalogLimits.listPage, in: view)
        while !budget.isSpent, !walk.positions.isEmpty {
            var moved: ItemNumber?
            if case .item(let item)? = try walk.step(), self.hasMoved(item) { moved = item.number }
            budget.step(adding: moved, to: &numbers)
        }
        return MovedItems(page: Page(numbers, next: WalkCursor(walk.positions)), change: top.change)
    }

    private func hasMoved(_ item: Item) -> Bool {
        guard item.isPresent else { return false }
        if item.placedChange > max(self.since, item.createdChange) { return true }
        // Content also moves without its item: over another file, or by S3's copy and delete.
        guard let head = item.file?.head else { return false }
        return head.version > self.since && head.manifest.version <= self.since
    }
}

/// One page of a `MovedItemsQuery`.
@Wire public struct MovedItems: WireMessage, Equatable {
    fileprivate let page: Page<ItemNumber, WalkCursor<ChangePosition>>
    /// The folder's change number. After the last page, it is the next `since`.
    public let change: VersionID

    public var numbers: Set<ItemNumber> { Set(self.page.items) }
    /// The start of the next page, or empty if this is the last one.
    public var next: [ChangePosition] { self.page.next?.positions ?? [] }
}
