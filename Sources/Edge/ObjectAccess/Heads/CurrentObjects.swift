import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry

/// Looks up the current versions of objects. Uses the cache when the group's read index confirms
/// that the cached version is still current.
///
/// A read index is a log position that covers every write acknowledged so far. If the leader
/// reports index 120, and the group's invalidations through 120 haven't named the key, the cached
/// version is current, and the leader needn't send it.
final class CurrentObjects: Sendable {
    private let metadata: Metadata
    private let buckets: Buckets
    let heads: HeadCache
    private let counters: ObjectAccessCounters

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, buckets: Buckets,
        counters: ObjectAccessCounters
    ) {
        self.metadata = buckets.metadata
        self.buckets = buckets
        self.heads = HeadCache(
            settings, environment: environment, cluster: buckets.metadata.cluster,
            counters: counters.heads)
        self.counters = counters
    }

    /// Returns the current version of a key.
    ///
    /// - Parameter withContent: Whether the caller will read the content.
    func find(
        _ object: HashedObject, withContent: Bool, age: ReadAge, on loop: (any EventLoop)?,
        deadline: Instant
    ) async throws -> CurrentObject {
        // The cache follows the invalidations, so what it returns is as good as a new answer.
        Basis.current?.note(
            ObjectQuery(object.name.key, in: object.name.bucket, withManifest: false).invalidations(
                of: .absent),
            from: object.name.bucket.slot)
        while true {
            let group = try await self.metadata.cluster.owner(
                of: object.name.bucket.slot, deadline: deadline)
            if age == .bounded,
                let known = self.heads.findRecent(object, in: group, withContent: withContent)
            {
                return known
            }
            let current = try await self.find(
                object, in: group, withContent: withContent, on: loop, deadline: deadline)
            if let current { return current }
            try await self.metadata.cluster.slotMoved(deadline: deadline)
        }
    }

    /// Returns `nil` if the group does not own the bucket's slot.
    ///
    /// If the cache or the local replica has the object, only a read index is needed from the
    /// leader, and concurrent callers share that request. Otherwise the leader sends the object.
    private func find(
        _ object: HashedObject, in group: GroupID, withContent: Bool, on loop: (any EventLoop)?,
        deadline: Instant
    ) async throws -> CurrentObject? {
        let query = AnyQuery(
            ObjectQuery(object.name.key, in: object.name.bucket, withManifest: withContent))
        if await self.hasCandidate(
            object, in: group, query, withContent: withContent, on: loop, deadline: deadline)
        {
            let index = try await self.heads.readIndex(of: group, deadline: deadline)
            let known = await self.heads.find(
                object, in: group, through: index, withContent: withContent,
                on: loop ?? self.metadata.cluster.loop)
            if let known { return known }
        }
        let fences = self.metadata.cluster.localFenceCount
        let (answer, applied) = try await self.metadata.cluster.queryLeader(
            query, in: group, deadline: deadline)
        if case .slotNotOwned = answer { return nil }
        let current: CurrentObject
        switch answer.result(of: ObjectQuery.self) {
        case .found(let found):
            current = try await self.open(found, in: object.name.bucket, deadline: deadline)
        case .absent: current = .absent
        case .noSuchBucket: throw AccessError.noSuchBucket(object.name.bucket)
        case nil: throw AccessError.broken("unexpected answer to an object query")
        }
        self.heads.admit(current, of: object, in: group, readAt: applied, fenceCount: fences)
        return current
    }

    /// Returns whether the cache now has a version that a read index can confirm. The local replica
    /// may lag, so its answers about missing slots and buckets are ignored.
    private func hasCandidate(
        _ object: HashedObject, in group: GroupID, _ query: AnyQuery, withContent: Bool,
        on loop: (any EventLoop)?, deadline: Instant
    ) async -> Bool {
        if self.heads.knows(object, in: group, withContent: withContent) { return true }
        self.counters.heads.misses.add()
        let fences = self.metadata.cluster.localFenceCount
        var local = self.metadata.cluster.queryLocalReplica(query, in: group)
        if local == nil, let loop, self.heads.followsLocalReplica(of: group) {
            local = await self.metadata.cluster.queryLocalDisk(
                query, in: group, on: loop, by: deadline)
        }
        guard let local else { return false }
        do {
            let current: CurrentObject
            switch local.answer.result(of: ObjectQuery.self) {
            case .found(let found):
                current = try await self.open(found, in: object.name.bucket, deadline: deadline)
            case .absent: current = .absent
            case .noSuchBucket, nil: return false
            }
            self.counters.heads.foundInLocalReplica.add()
            return self.heads.admit(
                current, of: object, in: group, readAt: local.applied, fenceCount: fences)
        } catch {
            // The bucket may have been deleted. The leader decides.
            return false
        }
    }

    /// Decrypts an inline object, once for all of its readers. Other manifests are returned
    /// unchanged.
    func open(
        _ object: FoundObject, in bucket: BucketName, deadline: Instant
    ) async throws -> CurrentObject {
        try object.scan?.requireReadable()
        let head = object.head
        switch object.manifest {
        case nil: return .present(head, .unknown)
        case .inline(let name, let sealed):
            let open = try await self.buckets.open(
                bucket, deadline: deadline, sealing: head.sealedFor)
            let codec = FrameCodec(chunk: name, bucketKey: open.key)
            guard let plainBytes = Int(exactly: head.size),
                let plain = codec.openWhole(sealed, plainBytes: plainBytes)
            else {
                self.counters.stores.framesRefused.add()
                throw AccessError.unreadable("could not decrypt inline version \(head.version)")
            }
            return .present(head, .plain(plain))
        case let manifest?: return .present(head, .manifest(manifest))
        }
    }
}
