import OrderedStorage
import Primitives
import Wire

/// One page of a listing. It ends where its `PageBudget` is spent, so it may be short or even
/// empty although more follows. Only `next` tells.
@Memberwise public struct Page<Element, Cursor> {
    @Label("_") public var items: [Element] = []
    /// Where the next page begins, or `nil` if this is the last one.
    public var next: Cursor?

    public var hasMore: Bool { self.next != nil }
}

extension Page: RandomAccessCollection {
    @inlinable public var startIndex: Int { 0 }
    @inlinable public var endIndex: Int { self.items.count }
    @inlinable public subscript(index: Int) -> Element { self.items[index] }
}

extension Page: Equatable where Element: Equatable, Cursor: Equatable {}
extension Page: Sendable where Element: Sendable, Cursor: Sendable {}

extension Page: WireMessage where Element: WireMessage, Cursor: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.items)
        writer.writeOptionalMessage(self.next)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.items = try reader.readMessages(field: "page", limit: CatalogLimits.itemPage)
        self.next = try reader.readOptionalMessage()
    }
}

extension Page where Cursor == KeySuffix {
    /// Merges each group's page after one position. The result ends where the first of them does.
    public static func merge(_ pages: [Self], limit: Int, position: (Element) -> [UInt8]) -> Self {
        let end = pages.compactMap { $0.next?.bytes }.min(by: KeyOrder.precedes)
        let rows = pages.flatMap(\.items).map { (position: position($0), item: $0) }
            .filter { row in end.map { !KeyOrder.precedes($0, row.position) } ?? true }
            .sorted { KeyOrder.precedes($0.position, $1.position) }
        let next = rows.count > limit ? rows[limit - 1].position : end
        return Page(rows.prefix(limit).map(\.item), next: next.map { KeySuffix($0) })
    }
}

/// The cursor of a listing in key order: the last key read, without the prefix of all its rows.
@Wire public struct KeySuffix: WireMessage, Equatable {
    @Label("_") @Limit(CatalogLimits.objectKeyBytes.upperBound) public let bytes: [UInt8]
}

/// The cursor of a listing that walks a tree: a position in each folder, from the top down.
@Wire public struct WalkCursor<Position: WireMessage & Equatable>: WireMessage, Equatable {
    @Limit(CatalogLimits.itemDepth) let positions: [Position]

    /// Returns `nil` if the walk has ended.
    init?(_ positions: [Position]) {
        guard !positions.isEmpty else { return nil }
        self.positions = positions
    }
}

/// One group's page of a listing that spans all groups.
@Wire
public struct GroupPage<Row: WireMessage & Equatable, Cursor: WireMessage & Equatable>:
    WireMessage, Equatable
{
    @Label("_") public let rows: Page<Row, Cursor>
    /// The slots that the group owned when it answered. The listing is complete for them.
    @Label("of") public let slots: SlotTally

    func map(_ transform: (Row) -> Row) -> Self {
        Self(Page(self.rows.map(transform), next: self.rows.next), of: self.slots)
    }
}

/// A query whose pages `DriveAccess.all` can collect.
public protocol PagedQuery: Query {
    /// The previous page's `next`, or `nil` for the first page.
    var after: KeySuffix? { get set }
}
