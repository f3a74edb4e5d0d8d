import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Adds to what a drive's leader has noted about a sync client, and then reads from it.
package struct SyncNotesRequest: Equatable, Sendable {
    /// The maximum length of each list.
    package static let maxCount = 16_384

    package let drive: BucketName
    /// A hash that identifies the client and the drive.
    package let device: UInt64
    package let notes: [SyncNote]
    /// The items to read.
    package let items: [ItemNumber]
    /// The path whose run to read: the latest that has started at one of these folders.
    package let ancestors: [ItemNumber]

    package init(
        _ notes: [SyncNote] = [], reading items: [ItemNumber] = [],
        below ancestors: [ItemNumber] = [], in drive: BucketName, of device: UInt64
    ) {
        self.drive = drive
        self.device = device
        self.notes = notes
        self.items = items
        self.ancestors = ancestors
    }
}

/// What a leader has noted about the items in a request.
package struct SyncNotesPage: Equatable, Sendable {
    package let position: SyncPosition
    /// The run, or `nil` unless the leader has every listing since its start.
    package let run: SyncRun?
    /// One entry for each requested item.
    package let items: [ItemNotes]

    package init(position: SyncPosition, run: SyncRun?, items: [ItemNotes]) {
        self.position = position
        self.run = run
        self.items = items
    }
}

/// A `SyncNotesRequest` to the group that is thought to own the drive.
package struct SyncNotesCall: WireMessage, Equatable {
    package let group: GroupID
    package let request: SyncNotesRequest

    package init(_ request: SyncNotesRequest, to group: GroupID) {
        self.group = group
        self.request = request
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        self.request.drive.encode(into: &writer)
        writer.write(self.request.device)
        writer.writeArray(self.request.notes) { $1.encode(into: &$0) }
        writer.writeItems(self.request.items)
        writer.writeItems(self.request.ancestors)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        let drive = try BucketName(from: &reader)
        let device = try reader.read(UInt64.self)
        let notes = try reader.readArray(field: "notes", limit: SyncNotesRequest.maxCount) {
            reader throws(FormatError) in try SyncNote(from: &reader)
        }
        self.request = SyncNotesRequest(
            notes, reading: try reader.readItems(), below: try reader.readItems(), in: drive,
            of: device)
    }
}

/// The response to a `SyncNotesCall`.
package enum SyncNotesResponse: WireMessage, Equatable {
    case page(SyncNotesPage)
    case slotNotOwned
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .page(let page):
            writer.write(UInt8(1))
            page.position.encode(into: &writer)
            writer.writeOptional(page.run) { $1.encode(into: &$0) }
            writer.writeArray(page.items) { $1.encode(into: &$0) }
        case .slotNotOwned: writer.write(UInt8(2))
        case .refused(let refusal):
            writer.write(UInt8(3))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let position = try SyncPosition(from: &reader)
            let run = try reader.readOptional { reader throws(FormatError) in
                try SyncRun(from: &reader)
            }
            let items = try reader.readArray(field: "items", limit: SyncNotesRequest.maxCount) {
                reader throws(FormatError) in try ItemNotes(from: &reader)
            }
            self = .page(SyncNotesPage(position: position, run: run, items: items))
        case 2: self = .slotNotOwned
        case 3: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: at)
        }
    }
}
