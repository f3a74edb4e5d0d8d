import CachePolicy
import Catalog
import Primitives
import Wire

/// Long-polls a replica for the invalidations of the entries after an index.
package struct FollowRequest: WireMessage, Equatable {
    package let group: GroupID
    package let after: LogIndex

    package init(group: GroupID, after: LogIndex) {
        self.group = group
        self.after = after
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.write(self.after.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.after = try reader.readIndex()
    }
}

/// The response to a request for cache invalidations.
package enum FollowResponse: WireMessage, Equatable {
    case invalidations(InvalidationUpdate)
    /// The replica has applied nothing after the requested index.
    case nothing
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .invalidations(let update):
            writer.write(UInt8(1))
            update.encode(into: &writer)
        case .nothing: writer.write(UInt8(2))
        case .refused(let refusal):
            writer.write(UInt8(3))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .invalidations(try InvalidationUpdate(from: &reader))
        case 2: self = .nothing
        case 3: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// Asks a leader for its commit index, confirmed after the request arrived (Raft thesis §6.4). A
/// state that has applied this index reflects every write acknowledged before.
package struct ReadIndexRequest: WireMessage, Equatable {
    package let group: GroupID
    package init(group: GroupID) { self.group = group }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
    }
}

/// The response to a request for a read index.
package enum ReadIndexResponse: WireMessage, Equatable {
    case index(LogIndex)
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .index(let index):
            writer.write(UInt8(1))
            writer.write(index.rawValue)
        case .refused(let refusal):
            writer.write(UInt8(2))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .index(try reader.readIndex())
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension NameHash {
    /// Creates the hash by which an invalidation is sent to edges.
    package init(_ invalidation: Invalidation) {
        switch invalidation {
        case .object(let bucket, let key):
            self.init(key: key.utf8, in: NameHash(bucket: bucket.text.utf8))
        case .bucket(let bucket): self.init(bucket: bucket.text.utf8)
        case .drive(let drive): self.init(changesOf: drive)
        // No object has this key, which is not UTF-8, and no bucket has the empty name.
        case .access(let name): self.init(key: [0xff], in: NameHash(bucket: name.text.utf8))
        case .linkKeys: self.init(bucket: [])
        case .slots: self = .everything
        }
    }

    /// Creates the hash for a drive's change feed. It uses the empty key, which no object has.
    package init(changesOf drive: BucketName) {
        self.init(key: [], in: NameHash(bucket: drive.text.utf8))
    }
}

extension HashedName {
    package init(_ key: ObjectKey, in bucket: BucketName) {
        let bucket = NameHash(bucket: bucket.text.utf8)
        self.init(name: NameHash(key: key.utf8, in: bucket), bucket: bucket)
    }
}
