import Catalog
import PeerTransport
import Primitives
import Signing
import Wire

/// Asks for an access key's SigV4 signing key. An edge never sees the secret, only a key derived
/// for one day and region.
@Wire package struct SigningKeyRequest: LeaderCall {
    package typealias Answer = SigningKeyResponse
    package static let kind = MetaCallKind.signingKey

    package let group: GroupID
    package let accessKey: AccessKeyID
    package let scope: SigV4Scope

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>? {
        self.isWithinLimits ? try await replicas.answer(self, by: deadline) : nil
    }
}

/// The response to a request for a SigV4 signing key.
@Wire package enum SigningKeyResponse: WireMessage, Equatable {
    /// The access key without its secret, and the derived key.
    @Tag(1) case found(AccessKey, SigV4SigningKey)
    /// The access key is unknown or disabled.
    @Tag(2) case absent
}

/// Asks for a bucket and its key, on behalf of an authorized request.
@Wire package struct BucketKeyRequest: LeaderCall {
    package typealias Answer = BucketKeyResponse
    package static let kind = MetaCallKind.bucketKey

    package let group: GroupID
    package let bucket: BucketName

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>? {
        try await replicas.answer(self, by: deadline)
    }
}

/// The response to a request for a bucket and its key.
@Wire package enum BucketKeyResponse: WireMessage, Equatable {
    /// The bucket without its wrapped key, and the 32-byte plaintext key.
    @Tag(1) @Limit(32...32) case found(Bucket, key: [UInt8])
    @Tag(2) case noSuchBucket
}

/// Asks for a new bucket's key, wrapped by the current master key.
@Wire package struct GenerateBucketKeyRequest: LeaderCall {
    package typealias Answer = WrappedKey
    package static let kind = MetaCallKind.generateBucketKey

    package let bucket: BucketName
}

/// A key wrapped by a master key.
@Wire package struct WrappedKey: WireMessage, Equatable {
    @Limit(CatalogLimits.wrappedBytes) package let bytes: [UInt8]
}

/// The master keys that a meta node holds, oldest first.
@Wire package struct HeldMasterKeys: WireMessage, Equatable {
    @Limit(CatalogLimits.masterKeys) package let ids: [MasterKeyID]
}

/// Asks a meta node to sign URLs with the current key. The caller must have checked that the
/// requester may do everything that they allow.
@Wire package struct SignURLRequest: LeaderCall {
    package typealias Answer = SignURLResponse
    package static let kind = MetaCallKind.signURL

    /// The maximum number of signed URLs in a request. Signing them takes about 15 ms.
    package static let maxPolicies = 256

    /// The policies to sign. Their key IDs are ignored.
    @Limit(Self.maxPolicies) package let policies: [SignedURLPolicy]
}

/// The response to a request to sign URLs.
@Wire package enum SignURLResponse: WireMessage, Equatable {
    /// The URLs' query strings, in the order of the policies.
    @Tag(1) @Limit(SignURLRequest.maxPolicies, 8192) case signed(queries: [String])
    /// The node has no URL signing key yet.
    @Tag(2) case noKey
    /// Edges would reject a signed URL with one of the policies.
    @Tag(3) case invalidPolicy
}

extension SigV4Scope {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.writeString(self.day)
        writer.writeString(self.region)
    }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(length: self.day.utf8.count, limit: 8)
        tally.add(length: self.region.utf8.count, limit: 64)
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            day: try reader.readString(field: "day", limit: 8),
            region: try reader.readString(field: "region", limit: 64))
    }
}

extension SigV4SigningKey {
    fileprivate func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(derived: Array(try reader.readRaw(32)))
    }
}
