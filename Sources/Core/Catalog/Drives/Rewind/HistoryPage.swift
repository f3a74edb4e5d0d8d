import Primitives
import Wire

/// One page of a `HistoryQuery`.
@Wire public struct HistoryPage: WireMessage, Equatable {
    public let folder: LocatedItem
    /// When the folder was created or the subject got access to it, whichever is later.
    public let earliest: Timestamp
    /// The unused part of the drive's `HistoryAllowance`.
    let freeBytes: UInt64
    /// The `VersionID.entry` of the first change that a rewind undoes, or `.max` if there is none.
    public let firstUndone: UInt64
    /// Whether that change precedes the folder, or the subject's access to it.
    public let isTooEarly: Bool
    @Limit(CatalogLimits.listPage) var items: [Entry] = []
    @Limit(CatalogLimits.listPage) var tombstones: [Tombstone] = []
    /// Empty unless the query has `listsEvents`.
    @Limit(CatalogLimits.listPage) var events: [Event] = []
    /// The start of the next page, or empty if this is the last one.
    @Limit(CatalogLimits.itemDepth + 1) public internal(set) var next: [HistoryPosition] = []

    @Wire struct Entry: WireMessage, Equatable {
        @Label("_") let item: Item
        /// If the content has changed since the query's time, the newest version from before that
        /// is still kept and readable.
        var version: FileVersion?
    }

    @Wire struct Event: WireMessage, Equatable {
        let time: Timestamp
        let action: RewindActivity.Action?
        let name: ItemName
        /// When the replaced content was saved, if the event is an overwrite.
        var saved: Timestamp?
    }

    @Wire struct Tombstone: WireMessage, Equatable {
        @Label("_") let row: ItemTombstone
        @Label("from") let folder: ItemNumber
        let isPurged: Bool
    }

    /// When the page's items were moved, deleted, restored, and created or last overwritten.
    var changeTimes: [Timestamp] {
        self.tombstones.map(\.row.time)
            + self.items.map {
                max($0.item.created, $0.item.file?.head.modified ?? $0.item.created)
            }
    }
}

/// The position of a `HistoryQuery` in one folder, or in the old versions of one file.
@Wire public struct HistoryPosition: WireMessage, Equatable {
    let folder: ItemNumber
    var isPastTombstones = false
    /// The last key examined, without the folder's prefix. Empty if there is none yet.
    @Limit(CatalogLimits.rowKeyBytes) var after: [UInt8] = []
}
