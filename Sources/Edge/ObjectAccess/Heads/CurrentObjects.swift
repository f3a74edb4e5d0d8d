import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry

/// Finds the current versions of objects. Answers from what this edge remembers, where the group's
/// read index proves that it is still true.
final class CurrentObjects: Sendable {
    private let metadata: Metadata
    private let buckets: Buckets
    let heads: ObjectHeads
    private let counters: ObjectAccessCounters

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, buckets: Buckets,
        counters: ObjectAccessCounters
    ) {
        self.metadata = buckets.metadata
        self.buckets = buckets
        self.heads = ObjectHeads(
            settings, environment: environment, cluster: buckets.metadata.cluster,
            counters: counters.heads)
        self.counters = counters
    }

    /// The current version of a key.
    ///
    /// - Parameter withContent: whether the caller will read its bytes.
    func find(
        _ object: HashedObject, withContent: Bool, age: ReadAge, deadline: Instant
    ) async throws(AccessError) -> CurrentObject {
        while true {
            let group = try await self.metadata.asking { () throws(ClusterError) in
                try await self.metadata.cluster.owner(
                    of: object.name.bucket.slot, deadline: deadline)
            }
            switch age {
            case .bounded:
                if let known = self.heads.foundLately(object, in: group, withContent: withContent) {
                    return known
                }
            case .current: break
            }
            let current = try await self.find(
                object, in: group, withContent: withContent, deadline: deadline)
            if let current { return current }
            try await self.metadata.asking { () throws(ClusterError) in
                try await self.metadata.cluster.slotMoved(deadline: deadline)
            }
        }
    }

    /// Returns nil if the group does not own the bucket's slot.
    ///
    /// If this edge or the replica on its node knows the object, the leader only has to send its
    /// read index, and callers share that question. Otherwise the leader sends the object.
    private func find(
        _ object: HashedObject, in group: GroupID, withContent: Bool, deadline: Instant
    ) async throws(AccessError) -> CurrentObject? {
        let query = AnyQuery(
            ObjectQuery(object.name.key, in: object.name.bucket, withManifest: withContent))
        if await self.hasCandidate(
            object, in: group, query, withContent: withContent, deadline: deadline)
        {
            let index = try await self.metadata.asking { () throws(ClusterError) in
                try await self.heads.readIndex(of: group, deadline: deadline)
            }
            let known = await self.heads.find(
                object, in: group, through: index, withContent: withContent)
            if let known { return known }
        }
        let (answer, applied) = try await self.metadata.asking { () throws(ClusterError) in
            try await self.metadata.cluster.queryLeader(query, in: group, deadline: deadline)
        }
        if case .slotNotOwned = answer { return nil }
        let current: CurrentObject
        switch answer.result(of: ObjectQuery.self) {
        case .found(let found):
            current = try await self.open(found, in: object.name.bucket, deadline: deadline)
        case .absent: current = .absent
        case .noSuchBucket: throw .noSuchBucket(object.name.bucket)
        case nil: throw .broken("asking for an object gave \(answer)")
        }
        self.heads.admit(current, of: object, in: group, readAt: applied)
        return current
    }

    /// Whether this edge has a version that a read index can prove current. The replica on this
    /// node may lag, so its answer proves nothing about slots and buckets.
    private func hasCandidate(
        _ object: HashedObject, in group: GroupID, _ query: AnyQuery, withContent: Bool,
        deadline: Instant
    ) async -> Bool {
        if self.heads.knows(object, in: group, withContent: withContent) { return true }
        self.counters.heads.misses.add()
        guard let (answer, applied) = self.metadata.cluster.ownReplicaNow(query, in: group) else {
            return false
        }
        do throws(AccessError) {
            let current: CurrentObject
            switch answer.result(of: ObjectQuery.self) {
            case .found(let found):
                current = try await self.open(found, in: object.name.bucket, deadline: deadline)
            case .absent: current = .absent
            case .noSuchBucket, nil: return false
            }
            self.counters.heads.foundInOwnReplica.add()
            return self.heads.admit(current, of: object, in: group, readAt: applied)
        } catch {
            // The bucket may be gone. The leader knows.
            return false
        }
    }

    /// Decrypts the bytes of a small object, once for all who will read them. Leaves the manifest
    /// of a larger one as it is.
    func open(
        _ object: FoundObject, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> CurrentObject {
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
                throw .unreadable("the inline bytes of version \(head.version) do not open")
            }
            return .present(head, .plain(plain))
        case .chunks(let chunks): return .present(head, .manifest(.chunks(chunks)))
        case .parts(let parts): return .present(head, .manifest(.parts(parts)))
        }
    }
}
