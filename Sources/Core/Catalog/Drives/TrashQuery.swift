import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's trash, most recently deleted first. Its cursor may name an item
/// that the subject may not see.
@Wire public struct TrashQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 66, mayAnswerFromMemory: false)

    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    public private(set) var after: TrashPosition?
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    public func answer(in drive: DriveView, from view: CatalogView) throws -> TrashPage {
        let after = self.after.map { (self.drive, $0.deleted, $0.item) }
        let cursor = view.scan(Tables.trash.prefix(self.drive).after(after))
        var (budget, page) = (PageBudget(self.limit, in: view), TrashPage())
        while let row = try cursor.next() {
            // A row takes lookups for each ancestor, so time can run out long before the budget.
            if budget.isSpent || (page.hasMore && view.shouldFinish) {
                // A stranger's long scan would show that the drive exists.
                return try page.isEmpty && self.isStranger(to: drive) ? TrashPage() : page
            }
            let (_, deleted, number) = try row.fields()
            budget.step(adding: try self.visibleItem(number, in: drive), to: &page.items)
            page.next = TrashPosition(deleted: deleted, item: number)
        }
        return Page(page.items)
    }

    private func visibleItem(
        _ number: ItemNumber, in drive: DriveView
    ) throws(StoreError) -> LocatedItem? {
        // The ancestors are unavailable if one is permanently deleted or the path is too deep.
        guard let item = try drive.item(number), let folders = try drive.folders(above: item),
            let access = try drive.access(of: self.subject, to: folders + [item]),
            access.seesHistory(at: item.placedChange)
        else { return nil }
        return LocatedItem(item, in: folders, for: access)
    }

    /// Returns whether the subject is known to have no role anywhere in the drive. Grants have no
    /// index by recipient, so this gives up if there are many.
    private func isStranger(to drive: DriveView) throws(StoreError) -> Bool {
        if let owner = try drive.owner(), self.subject.role(inDriveOf: owner) != nil {
            return false
        }
        let recipients = Set(self.subject.recipients)
        let grants = drive.view.scan(Tables.grants.prefix(self.drive))
        for _ in 0...CatalogLimits.listPage {
            guard let row = try grants.next() else { return true }
            if recipients.contains(try row.fields().2) { return false }
        }
        return false
    }
}

public typealias TrashPage = Page<LocatedItem, TrashPosition>

/// A pagination cursor in the trash.
@Wire public struct TrashPosition: WireMessage, Equatable {
    public let deleted: Timestamp
    public let item: ItemNumber
}
