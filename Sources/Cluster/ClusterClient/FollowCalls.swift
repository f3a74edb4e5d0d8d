import CachePolicy
import Catalog
import PeerTransport
import Primitives
import Wire

/// Long-polls a replica for the invalidations of the entries after an index.
@Wire package struct FollowRequest: WireMessage, Equatable {
    package let group: GroupID
    package let after: LogIndex
}

/// The response to a request for cache invalidations.
@Wire package enum FollowResponse: WireMessage, Equatable {
    @Tag(1) case invalidations(InvalidationUpdate)
    /// The replica has applied nothing after the requested index.
    @Tag(2) case nothing
    @Tag(3) case refused(GroupRefusal)
}

/// Asks a leader for its commit index, confirmed after the request arrived (Raft thesis §6.4). A
/// state that has applied this index reflects every write acknowledged before.
@Wire package struct ReadIndexRequest: LeaderCall {
    package typealias Answer = LogIndex
    package static let kind = MetaCallKind.readIndex

    package let group: GroupID
    /// The replica that the caller follows. The leader has it apply that index at once.
    package private(set) var replica: NodeID?

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<LogIndex>? {
        try await replicas.answer(self, by: deadline)
    }
}

/// Like `ReadIndexRequest`, for a follower that will answer from its own rows. It needs
/// `ClusterVersion.release04`.
@Wire package struct ReadPointRequest: LeaderCall {
    package typealias Answer = ReadPoint
    package static let kind = MetaCallKind.readPoint

    package let group: GroupID
    /// The follower. The leader has it apply the read index at once.
    package let replica: NodeID
}

/// A read index, and the history in which it counts. After a restore from a snapshot, two logs may
/// have different entries with the same index and even the same term.
@Wire package struct ReadPoint: WireMessage, Equatable {
    package let index: LogIndex
    /// The chain hash of the log through `index`.
    package let chain: UInt64
}

extension NameHash {
    /// Creates the hash by which an invalidation is sent to edges.
    package init(_ invalidation: Invalidation) {
        switch invalidation {
        case .object(let bucket, let key):
            self.init(key: key.utf8, in: NameHash(bucket: bucket.text.utf8))
        case .bucket(let bucket): self.init(bucket: bucket.text.utf8)
        case .drive(let drive): self.init(changesOf: drive)
        // No object has these keys, which are not UTF-8, and no bucket has the empty name.
        case .access(let name): self.init(key: [0xff], in: NameHash(bucket: name.text.utf8))
        case .allFiles(let name): self.init(key: [0xfe], in: NameHash(bucket: name.text.utf8))
        case .file(let file):
            self.init(key: [0xfd] + file.number.encoded, in: NameHash(bucket: file.drive.text.utf8))
        case .urlKeys: self.init(bucket: [])
        case .linkRules: self.init(bucket: [0xff])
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
