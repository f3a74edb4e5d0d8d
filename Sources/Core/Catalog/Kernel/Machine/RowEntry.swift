import OrderedStorage
import Primitives
import Wire

/// The payload of a Raft entry: the rows that its commands wrote when the leader evaluated them.
///
/// It is valid only at the log position for which it was evaluated, and is never proposed again.
@Memberwise public struct RowEntry: Equatable, Sendable {
    /// The entry's *log time*. See `GroupClock`.
    public let time: Timestamp
    public let batch: WriteBatch
    /// The cache invalidations, in the order of the changes that caused them.
    public private(set) var invalidations: [Invalidation] = []
}

/// A change that makes cached answers stale.
@Wire public enum Invalidation: WireMessage, Equatable {
    /// The object's current version was replaced or deleted.
    @Tag(1) case object(BucketName, ObjectKey)
    /// The bucket was created or deleted.
    @Tag(2) case bucket(BucketName)
    /// Anything in the drive changed, or its clients must be woken.
    @Tag(3) case drive(BucketName)
    /// Something that was readable in a bucket or drive, or by the user who has that name, may no
    /// longer be: a link, session, access key, CORS rule or account has changed.
    @Tag(4) case access(BucketName)
    /// A key that verifies signed URLs was removed.
    @Tag(5) case urlKeys
    /// The group gained or lost these slots, so its cached answers about them must be dropped.
    @Tag(6) case slots(SlotRange)
    /// A file's content, versions, metadata or location changed.
    @Tag(8) case file(DriveItem)
    /// Something changed that may concern any file in the drive, such as a folder or a grant.
    @Tag(9) case allFiles(BucketName)
    /// The `LinkRules` changed.
    @Tag(10) case linkRules
}

/// The encoding: version, time, changes and invalidations. A change starts with one byte that holds
/// its operation and its family's index.
extension RowEntry: WireMessage {
    private static let formatVersion: UInt8 = 1

    private enum Operation: UInt8 {
        case put = 0x00
        case delete = 0x10
        case deleteRange = 0x20
    }

    /// The encoded entry. Unlike `encoded`, this allocates once, unless invalidations are long.
    var payload: [UInt8] {
        let framingBytes = 17 + 10 * self.batch.changes.count + 48 * self.invalidations.count
        var writer = ByteWriter(capacity: self.batch.sizeBytes + framingBytes)
        self.encode(into: &writer)
        return writer.bytes
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.time)
        writer.writeArray(self.batch.changes) { writer, change in
            let family = UInt8(change.family.index)
            switch change {
            case .put(_, let key, let value):
                writer.write(Operation.put.rawValue | family)
                writer.writeBytes(key)
                writer.writeBytes(value)
            case .delete(_, let key):
                writer.write(Operation.delete.rawValue | family)
                writer.writeBytes(key)
            case .deleteRange(_, let range):
                writer.write(Operation.deleteRange.rawValue | family)
                writer.writeBytes(range.start)
                writer.writeOptional(range.end) { $0.writeBytes($1) }
            }
        }
        writer.writeMessages(self.invalidations)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.time = try Timestamp(from: &reader)
        var batch = WriteBatch()
        for _ in 0..<(try reader.read(UInt32.self)) {
            try Self.readChange(from: &reader, into: &batch)
        }
        self.batch = batch
        self.invalidations = try reader.readMessages(
            field: "invalidations", limit: CatalogLimits.entryBytes)
    }

    private static func readChange(
        from reader: inout ByteReader, into batch: inout WriteBatch
    ) throws(FormatError) {
        func key(_ reader: inout ByteReader) throws(FormatError) -> [UInt8] {
            Array(try reader.readBytes(field: "key", limit: WriteBatch.maxKeyBytes))
        }
        let tag = try reader.read(UInt8.self)
        guard let operation = Operation(rawValue: tag & 0xf0),
            Int(tag & 0x0f) < CatalogFamilies.all.count
        else { throw .invalid(field: "change", offset: reader.offset - 1) }
        let (family, first) = (CatalogFamilies.all[Int(tag & 0x0f)], try key(&reader))
        switch operation {
        case .put: batch.put(family, first, Array(try reader.readBytes(field: "value")))
        case .delete: batch.delete(family, first)
        case .deleteRange:
            batch.delete(family, in: KeyRange(start: first, end: try reader.readOptional(key)))
        }
    }
}
