import Catalog
import Primitives
import Wire

/// Something that a sync client has done in a drive, as an edge reports it to the drive's leader.
///
/// A list of `ancestors` is the path from the topmost visible folder down to and including the
/// item.
package enum SyncNote: Equatable, Sendable {
    /// The client has listed its sync root, which is the folder or has it as a mount.
    case runStarted(SyncRun, at: ItemNumber)
    /// The client has listed a folder.
    case listed(ItemState, ancestors: [ItemNumber])
    /// The client has downloaded, uploaded or moved an item.
    case transferred(ItemState, ancestors: [ItemNumber])
    /// A change below these folders was refused, so the device's copies of them differ.
    case refused(below: [ItemNumber])
}

/// An item at one moment. See `Item` for the members.
package struct ItemState: Equatable, Sendable {
    package let number: ItemNumber
    package let revision: VersionID
    package let change: VersionID
    package let isFolder: Bool

    package init(_ number: ItemNumber, revision: VersionID, change: VersionID, isFolder: Bool) {
        self.number = number
        self.revision = revision
        self.change = change
        self.isFolder = isFolder
    }

    package init(_ item: Item) {
        self.init(
            item.number, revision: item.revision, change: item.change, isFolder: item.isFolder)
    }
}

/// The position of a request among all that have reached the leaders of a drive.
package struct SyncPosition: Equatable, Sendable {
    /// The epoch of the drive's slot.
    package let epoch: Epoch
    /// Within an epoch, later requests have greater numbers.
    package let sequence: UInt64

    package init(epoch: Epoch, sequence: UInt64) {
        self.epoch = epoch
        self.sequence = sequence
    }
}

/// One pass of a sync client over a folder: its listings, and then its transfers and deletions.
package struct SyncRun: Equatable, Sendable {
    /// Listings at or after this position belong to the run. The edge gets it from an earlier
    /// response, so that a delayed or repeated note can't restart a run that is in progress.
    package let start: SyncPosition
    /// The folder's change number in the listing that began the run.
    package let change: VersionID

    package init(start: SyncPosition, change: VersionID) {
        self.start = start
        self.change = change
    }
}

/// What a leader has noted about one item on one device.
package struct ItemNotes: Equatable, Sendable {
    /// The folder's change number in its listing, or `nil` unless it was listed in this run.
    package var listed: VersionID?
    /// The latest revision of the item that the device is known to have.
    package var revision = VersionID(rawValue: 0)
    /// The change up to which the device has everything below the folder.
    package var complete = VersionID(rawValue: 0)
    /// Identifies the last refusal of a change below the folder.
    package var refusal: UInt64?

    package init() {}
}

// MARK: Encoding

extension SyncNote: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .runStarted(let run, let folder):
            writer.write(UInt8(1))
            run.encode(into: &writer)
            writer.write(folder.rawValue)
        case .listed(let folder, let ancestors):
            writer.write(UInt8(2))
            folder.encode(into: &writer)
            writer.writeItems(ancestors)
        case .transferred(let item, let ancestors):
            writer.write(UInt8(3))
            item.encode(into: &writer)
            writer.writeItems(ancestors)
        case .refused(let folders):
            writer.write(UInt8(4))
            writer.writeItems(folders)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            self = .runStarted(
                try SyncRun(from: &reader), at: ItemNumber(rawValue: try reader.read()))
        case 2: self = .listed(try ItemState(from: &reader), ancestors: try reader.readItems())
        case 3: self = .transferred(try ItemState(from: &reader), ancestors: try reader.readItems())
        case 4: self = .refused(below: try reader.readItems())
        default: throw .invalid(field: "note", offset: at)
        }
    }
}

extension ItemState: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.number.rawValue)
        writer.write(self.revision.rawValue)
        writer.write(self.change.rawValue)
        writer.write(self.isFolder)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.number = ItemNumber(rawValue: try reader.read())
        self.revision = VersionID(rawValue: try reader.read())
        self.change = VersionID(rawValue: try reader.read())
        self.isFolder = try reader.readBool()
    }
}

extension SyncPosition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.epoch.rawValue)
        writer.write(self.sequence)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.epoch = Epoch(try reader.read())
        self.sequence = try reader.read()
    }
}

extension SyncRun: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        self.start.encode(into: &writer)
        writer.write(self.change.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.start = try SyncPosition(from: &reader)
        self.change = VersionID(rawValue: try reader.read())
    }
}

extension ItemNotes: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.listed) { $0.write($1.rawValue) }
        writer.write(self.revision.rawValue)
        writer.write(self.complete.rawValue)
        writer.writeOptional(self.refusal) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.listed = try reader.readOptional { reader throws(FormatError) in
            VersionID(rawValue: try reader.read())
        }
        self.revision = VersionID(rawValue: try reader.read())
        self.complete = VersionID(rawValue: try reader.read())
        self.refusal = try reader.readOptional { reader throws(FormatError) in
            try reader.read(UInt64.self)
        }
    }
}

extension ByteWriter {
    mutating func writeItems(_ items: [ItemNumber]) {
        self.writeArray(items) { $0.write($1.rawValue) }
    }
}

extension ByteReader {
    mutating func readItems() throws(FormatError) -> [ItemNumber] {
        try self.readArray(field: "items", limit: SyncNotesRequest.maxCount) {
            reader throws(FormatError) in ItemNumber(rawValue: try reader.read())
        }
    }
}
