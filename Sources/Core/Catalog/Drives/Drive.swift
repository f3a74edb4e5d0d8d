internal import OrderedStorage
package import Primitives
internal import Wire

/// A drive's own row: what every change of its tree may write. Edges remember the drive's bucket, which
/// has its key and its owner.
package struct Drive: Equatable, Sendable {
    /// The number that the next item gets.
    var nextItem = ItemNumber(rawValue: ItemNumber.root.rawValue + 1)
    /// For the files that are there; nil: none. What was deleted or replaced may take as much again.
    package internal(set) var quotaBytes: UInt64?
    package internal(set) var trashBytes: UInt64 = 0
    /// Of older versions of files.
    package internal(set) var versionBytes: UInt64 = 0
    /// What counts against the quota besides the files: unfinished uploads, and the owner's buckets.
    package internal(set) var reservedBytes: UInt64 = 0
    /// Departures up to this change are forgotten. A reader that knows only older ones lists all again.
    package internal(set) var forgotten = VersionID(rawValue: 0)
    /// A key in the drive's index by age. No short-lived version sorts before it, so eviction
    /// skips protected rows only once. Empty: the start of the index.
    var evictionCursor: [UInt8] = []
    /// Files that editors have just given a backup name, the oldest first.
    var backups: [AtomicSave.Backup] = []

    init(quotaBytes: UInt64?) { self.quotaBytes = quotaBytes }

    /// What is left of the quota, or `nil` if it is unlimited.
    package func freeBytes(beside root: Item) -> UInt64? {
        let used = root.bytes.adding(Int64(clamping: self.reservedBytes))
        return self.quotaBytes.map { $0 - min($0, used) }
    }

    /// Of everything that can still be restored.
    var remainsBytes: UInt64 { self.trashBytes.adding(Int64(clamping: self.versionBytes)) }
}

extension Drive: WireMessage {
    /// Version 2 added the bytes of announced uploads; version 3, the cursor and the backups.
    private static let formatVersion: UInt8 = 3

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.nextItem.rawValue)
        writer.writeOptional(self.quotaBytes) { $0.write($1) }
        writer.write(self.trashBytes)
        writer.write(self.versionBytes)
        writer.write(self.forgotten.rawValue)
        writer.write(self.reservedBytes)
        writer.writeBytes(self.evictionCursor)
        writer.writeMessages(self.backups)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.nextItem = ItemNumber(rawValue: try reader.read())
        self.quotaBytes = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
        self.trashBytes = try reader.read()
        self.versionBytes = try reader.read()
        self.forgotten = VersionID(rawValue: try reader.read())
        if version >= 2 { self.reservedBytes = try reader.read() }
        guard version >= 3 else { return }
        self.evictionCursor = Array(
            try reader.readBytes(field: "eviction cursor", limit: CatalogLimits.rowKeyBytes))
        self.backups = try reader.readMessages(field: "backups", limit: AtomicSave.maxBackups)
    }
}
