import Primitives
import Wire

/// One page of a `HistoryQuery`.
package struct HistoryPage: Equatable, Sendable {
    package let folder: LocatedItem
    /// When the folder was created or the subject got access to it, whichever is later.
    package let earliest: Timestamp
    /// The unused part of the drive's `HistoryAllowance`.
    let freeBytes: UInt64
    /// The `VersionID.entry` of the first change that a rewind undoes, or `.max` if there is none.
    package let firstUndone: UInt64
    /// Whether that change precedes the folder, or the subject's access to it.
    package let isTooEarly: Bool
    var items: [Entry] = []
    var tombstones: [Tombstone] = []
    /// Empty unless the query has `listsOverwrites`.
    var overwrites: [Overwrite] = []
    /// The start of the next page, or empty if this is the last one.
    package internal(set) var next: [HistoryPosition] = []

    struct Entry: Equatable, Sendable {
        let item: Item
        /// If the content has changed since the query's time, the newest version from before that
        /// is still kept and readable.
        var version: FileVersion?

        init(_ item: Item) { self.item = item }
    }

    struct Overwrite: Equatable, Sendable {
        let time: Timestamp
        /// When the replaced content was saved.
        let saved: Timestamp
    }

    struct Tombstone: Equatable, Sendable {
        let row: ItemTombstone
        let folder: ItemNumber
        let isPurged: Bool

        init(_ row: ItemTombstone, from folder: ItemNumber, isPurged: Bool) {
            self.row = row
            self.folder = folder
            self.isPurged = isPurged
        }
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
package struct HistoryPosition: Equatable, Sendable {
    let folder: ItemNumber
    var isPastTombstones = false
    /// The last key examined, without the folder's prefix. Empty if there is none yet.
    var after: [UInt8] = []
}

extension HistoryPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder)
        writer.write(self.earliest)
        writer.write(self.freeBytes)
        writer.write(self.firstUndone)
        writer.write(self.isTooEarly)
        writer.writeMessages(self.items)
        writer.writeMessages(self.tombstones)
        writer.writeMessages(self.overwrites)
        writer.writeMessages(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            folder: try LocatedItem(from: &reader), earliest: try reader.readTimestamp(),
            freeBytes: try reader.read(), firstUndone: try reader.read(),
            isTooEarly: try reader.readBool())
        self.items = try reader.readMessages(field: "items", limit: CatalogLimits.listPage)
        self.tombstones = try reader.readMessages(
            field: "tombstones", limit: CatalogLimits.listPage)
        self.overwrites = try reader.readMessages(
            field: "overwrites", limit: CatalogLimits.listPage)
        self.next = try reader.readMessages(field: "positions", limit: CatalogLimits.itemDepth + 1)
    }
}

extension HistoryPage.Entry: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.writeOptionalMessage(self.version)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.item = try Item(from: &reader)
        self.version = try reader.readOptionalMessage()
    }
}

extension HistoryPage.Tombstone: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.row)
        writer.write(self.folder.rawValue)
        writer.write(self.isPurged)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.row = try ItemTombstone(from: &reader)
        self.folder = ItemNumber(rawValue: try reader.read())
        self.isPurged = try reader.readBool()
    }
}

extension HistoryPosition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder.rawValue)
        writer.write(self.isPastTombstones)
        writer.writeBytes(self.after)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            folder: ItemNumber(rawValue: try reader.read()),
            isPastTombstones: try reader.readBool(),
            after: Array(try reader.readBytes(field: "key", limit: CatalogLimits.rowKeyBytes)))
    }
}

extension HistoryPage.Overwrite: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.time)
        writer.write(self.saved)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.init(time: try reader.readTimestamp(), saved: try reader.readTimestamp())
    }
}
