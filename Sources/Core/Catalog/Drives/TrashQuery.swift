import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's trash, most recently deleted first.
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
        // Known bug: ops/reference/known-bugs.md#cursor-in-a-large-trash
        return try PageBudget(self.limit, in: view).page(of: cursor) {
            (row) throws(StoreError) in
            let (_, deleted, number) = try row.fields()
            let position = TrashPosition(deleted: deleted, item: number)
            // The ancestors are unavailable if one is permanently deleted or the path is too deep.
            guard let item = try drive.item(position.item),
                let folders = try drive.folders(above: item),
                let access = try drive.access(of: self.subject, to: folders + [item]),
                access.seesHistory(at: item.placedChange)
            else { return (nil, position) }
            return (LocatedItem(item, in: folders, for: access), position)
        }
    }
}

public typealias TrashPage = Page<LocatedItem, TrashPosition>

/// A pagination cursor in the trash.
@Wire public struct TrashPosition: WireMessage, Equatable {
    public let deleted: Timestamp
    public let item: ItemNumber
}
