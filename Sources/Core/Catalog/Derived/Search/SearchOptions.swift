import Primitives
import Wire

/// What a search looks for, and how it sorts the results.
@Wire public struct SearchOptions: WireMessage, Equatable {
    /// The sort order, which also selects the date that `from` and `until` apply to.
    public enum Order: UInt8, CaseIterable, WireMessage {
        /// The best matching names first, and then like `modified`.
        case relevance = 0
        /// The latest `Item.modified` first.
        case modified = 1
        /// The latest change in the drive first.
        case updated = 2
        /// The timeline of photos and videos, by wall-clock time. It ignores `text` and `types`.
        case taken = 3
    }

    public static let maxTextBytes = CatalogLimits.itemNameBytes.upperBound

    /// The words that a name must contain, in any order. Case and accents are ignored.
    @Label("_") @Limit(Self.maxTextBytes) public private(set) var text = ""
    /// Whether a word may instead be in the name of a visible folder above the item.
    public var matchesPaths = true
    /// The types to find, or empty for all.
    @Limit(ItemType.allCases.count) public var types: [ItemType] = []
    /// The earliest date to find.
    public var from: Timestamp?
    /// The first date that is too late.
    public var until: Timestamp?
    public var order: Order = .relevance
    /// The user's time zone, for photos whose own is unknown.
    public var utcOffsetMinutes: Int64 = 0
}
