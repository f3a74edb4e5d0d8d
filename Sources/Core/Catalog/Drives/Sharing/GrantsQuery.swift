import OrderedStorage
import Primitives
import Wire

/// Returns one page of the grants on an item and its visible ancestors, from the top down, or,
/// without a path, of all grants in the drive.
@Wire public struct GrantsQuery: SubjectQuery, PagedQuery {
    public static let rules = QueryRules(tag: 72, mayAnswerFromMemory: false)

    @Label("on") public let path: ItemPath?
    @Label("in") public let drive: BucketName
    /// The requesting user, who must be a manager.
    @Label("for") @Convertible public let subject: Subject
    public var after: KeySuffix?

    public func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<ItemGrant, KeySuffix> {
        let target = try drive.require(
            self.path ?? ItemPath(), for: self.subject, as: .manager, trash: .included)
        let prefixes =
            self.path == nil
            ? [Tables.grants.prefix(self.drive)]
            : target.path.items.drop { $0.number != target.access.top }.map {
                Tables.grants.prefix(self.drive, $0.number)
            }
        var budget = PageBudget(CatalogLimits.listPage, in: view)
        var page = Page<ItemGrant, KeySuffix>()
        // A cursor begins with the index of its prefix.
        let start = self.after?.bytes ?? []
        for (index, range) in zip(UInt8(0)..., prefixes) where index >= start.first ?? 0 {
            let rows = view.scan(
                index == start.first ? range.after(suffix: Array(start[1...])) : range)
            while let row = try rows.next() {
                guard !budget.isSpent else { return page }
                budget.step(
                    adding: try Self.grant(row, in: drive, for: target.access), to: &page.items)
                page.next = KeySuffix([index] + row.key.bytes[range.prefix.count...])
            }
        }
        return Page(page.items)
    }

    /// Returns the position after a grant, in the listing of a whole drive.
    public static func position(of recipient: UserName, on item: DriveItem) -> KeySuffix {
        let key = Tables.grants[item.drive, item.number, recipient].bytes
        return KeySuffix([0] + key[Tables.grants.prefix(item.drive).prefix.count...])
    }

    private static func grant(
        _ row: ScannedRow<Tables.GrantKey, Grant>, in drive: DriveView, for access: ItemAccess
    ) throws(StoreError) -> ItemGrant? {
        let (_, number, recipient) = try row.fields()
        guard let item = try drive.item(number), let folders = try drive.folders(above: item)
        else { return nil }
        return ItemGrant(
            located: LocatedItem(item, in: folders, for: access), recipient: recipient,
            grant: try row.value())
    }
}

/// A grant, with its item and recipient.
@Wire public struct ItemGrant: WireMessage, Equatable {
    public let located: LocatedItem
    public let recipient: UserName
    public let grant: Grant
}
