import Catalog
import Primitives
import Signing
import Wire

/// Asks for an access key's SigV4 signing key. An edge never sees the secret, only a key derived
/// for one day and region.
package struct SigningKeyRequest: WireMessage, Equatable {
    package let group: GroupID
    package let accessKey: AccessKeyID
    package let scope: SigV4Scope

    package init(group: GroupID, accessKey: AccessKeyID, scope: SigV4Scope) {
        self.group = group
        self.accessKey = accessKey
        self.scope = scope
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        self.accessKey.encode(into: &writer)
        writer.writeString(self.scope.day)
        writer.writeString(self.scope.region)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.accessKey = try AccessKeyID(from: &reader)
        self.scope = SigV4Scope(
            day: try reader.readString(field: "day", limit: 8),
            region: try reader.readString(field: "region", limit: 64))
    }
}

/// The response to a request for a SigV4 signing key.
package enum SigningKeyResponse: WireMessage, Equatable {
    /// The access key without its secret, and the derived key.
    case found(AccessKey, SigV4SigningKey)
    /// The access key is unknown or disabled.
    case absent
    /// The group does not own the access key's slot.
    case slotNotOwned
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .found(let accessKey, let key):
            writer.write(UInt8(1))
            accessKey.encode(into: &writer)
            writer.writeBytes(key.bytes)
        case .absent: writer.write(UInt8(2))
        case .refused(let refusal):
            writer.write(UInt8(3))
            refusal.encode(into: &writer)
        case .slotNotOwned: writer.write(UInt8(4))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let accessKey = try AccessKey(from: &reader)
            let key = try reader.readKey(field: "signing key")
            self = .found(accessKey, SigV4SigningKey(derived: key))
        case 2: self = .absent
        case 3: self = .refused(try GroupRefusal(from: &reader))
        case 4: self = .slotNotOwned
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// Asks for a bucket and its key, on behalf of an authorized request.
package struct BucketKeyRequest: WireMessage, Equatable {
    package let group: GroupID
    package let bucket: BucketName

    package init(group: GroupID, bucket: BucketName) {
        self.group = group
        self.bucket = bucket
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        self.bucket.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.bucket = try BucketName(from: &reader)
    }
}

/// The response to a request for a bucket and its key.
package enum BucketKeyResponse: WireMessage, Equatable {
    /// The bucket without its wrapped key, and the 32-byte plaintext key.
    case found(Bucket, key: [UInt8])
    case noSuchBucket
    /// The group does not own the bucket's slot.
    case slotNotOwned
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .found(let bucket, let key):
            writer.write(UInt8(1))
            bucket.encode(into: &writer)
            writer.writeBytes(key)
        case .noSuchBucket: writer.write(UInt8(2))
        case .slotNotOwned: writer.write(UInt8(3))
        case .refused(let refusal):
            writer.write(UInt8(4))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let bucket = try Bucket(from: &reader)
            self = .found(bucket, key: try reader.readKey(field: "key"))
        case 2: self = .noSuchBucket
        case 3: self = .slotNotOwned
        case 4: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// Asks for a new bucket's key, wrapped by the current master key.
package struct GenerateBucketKeyRequest: WireMessage, Equatable {
    package let bucket: BucketName
    package init(bucket: BucketName) { self.bucket = bucket }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        self.bucket.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.bucket = try BucketName(from: &reader)
    }
}

/// The response to a request for a new bucket key.
package enum GenerateBucketKeyResponse: WireMessage, Equatable {
    case generated(WrappedKey)
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .generated(let key):
            writer.write(UInt8(1))
            key.encode(into: &writer)
        case .refused(let refusal):
            writer.write(UInt8(2))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .generated(try WrappedKey(from: &reader))
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// A key wrapped by a master key.
package struct WrappedKey: WireMessage, Equatable {
    package let bytes: [UInt8]
    package init(bytes: [UInt8]) { self.bytes = bytes }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.writeBytes(self.bytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.bytes = Array(
            try reader.readBytes(field: "wrapped key", limit: CatalogLimits.wrappedBytes))
    }
}

/// The master keys that a meta node holds, oldest first.
package struct HeldMasterKeys: WireMessage, Equatable {
    package let ids: [MasterKeyID]
    package init(ids: [MasterKeyID]) { self.ids = ids }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.writeArray(self.ids) { $0.writeRaw($1.bytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.ids = try reader.readArray(
            field: "master keys", limit: CatalogLimits.masterKeys
        ) { reader throws(FormatError) in
            let at = reader.offset
            guard let id = MasterKeyID(bytes: Array(try reader.readRaw(MasterKeyID.sizeBytes)))
            else { throw .invalid(field: "master key", offset: at) }
            return id
        }
    }
}

/// Asks a meta node to sign links with the current link key. The caller must have checked that the
/// requester may do everything that they allow.
package struct SignLinkRequest: WireMessage, Equatable {
    /// The maximum number of links in a request. Signing them takes about 15 ms.
    package static let maxPolicies = 256

    /// The policies to sign. Their key IDs are ignored.
    package let policies: [LinkPolicy]
    package init(policies: [LinkPolicy]) { self.policies = policies }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.writeArray(self.policies) { $0.writeBytes($1.encoded()) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.policies = try reader.readArray(field: "policies", limit: Self.maxPolicies) {
            reader throws(FormatError) in
            let bytes = try reader.readBytes(field: "policy", limit: LinkPolicy.sizeLimitBytes)
            return try LinkPolicy(decoding: Array(bytes))
        }
    }
}

/// The response to a request to sign links.
package enum SignLinkResponse: WireMessage, Equatable {
    /// The links' query strings, in the order of the policies.
    case signed(queries: [String])
    /// The node has no link key yet.
    case noKey
    /// Edges would reject a link with one of the policies.
    case invalidPolicy

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .signed(let queries):
            writer.write(UInt8(1))
            writer.writeArray(queries) { $0.writeString($1) }
        case .noKey: writer.write(UInt8(2))
        case .invalidPolicy: writer.write(UInt8(3))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let queries = try reader.readArray(field: "links", limit: SignLinkRequest.maxPolicies) {
                reader throws(FormatError) in try reader.readString(field: "link", limit: 8192)
            }
            self = .signed(queries: queries)
        case 2: self = .noKey
        case 3: self = .invalidPolicy
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension ByteReader {
    /// Reads a length-prefixed key of 32 bytes.
    fileprivate mutating func readKey(field: String) throws(FormatError) -> [UInt8] {
        let at = self.offset
        let key = Array(try self.readBytes(field: field, limit: 32))
        guard key.count == 32 else { throw .invalid(field: field, offset: at) }
        return key
    }
}
