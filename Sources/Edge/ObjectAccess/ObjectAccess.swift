import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry

/// What a door can do with objects. One for each process; calls run on their caller's loop.
package final class ObjectAccess: Sendable {
    package let environment: any Environment
    package let metadata: Metadata
    package let counters: ObjectAccessCounters
    package let buckets: Buckets
    package let bodies: BodyWriter
    let currentObjects: CurrentObjects
    package let driveWatchers: DriveWatchers
    let chunkReader: ChunkReader
    let cache: BlockCache
    package let readBudget: ReadBudget
    /// Whether calls about a drive are made for its owner, and not for `caller`.
    private let isForOwners: Bool
    /// Nil: somebody who can't have rights in drives.
    private let caller: LiveSubject?

    package init(
        _ settings: ObjectAccessSettings, environment: any Environment, cluster: ClusterClient,
        registry: MetricsRegistry = MetricsRegistry()
    ) {
        self.counters = ObjectAccessCounters(registry)
        self.environment = environment
        self.metadata = Metadata(cluster: cluster)
        self.chunkReader = ChunkReader(
            environment: environment, cluster: cluster, counters: self.counters.stores)
        self.cache = BlockCache(capacityBytes: settings.cacheBytes, counters: self.counters.reads)
        self.readBudget = ReadBudget(
            totalBytes: settings.readBudgetBytes, cache: self.cache, counters: self.counters.reads)
        self.buckets = Buckets(settings, environment: environment, metadata: self.metadata)
        self.bodies = BodyWriter(
            settings, environment: environment, buckets: self.buckets,
            chunkReader: self.chunkReader, counters: self.counters)
        self.currentObjects = CurrentObjects(
            settings, environment: environment, buckets: self.buckets, counters: self.counters)
        self.driveWatchers = DriveWatchers(cluster, self.currentObjects.heads)
        self.isForOwners = true
        self.caller = nil
    }

    /// The same access for one request. It commits nothing once the request's lease is revoked.
    package convenience init(_ access: ObjectAccess, lease: AccessLease) {
        self.init(access, lease, isForOwners: access.isForOwners, caller: access.caller)
    }

    /// The same for one caller. In a drive its calls do only what the caller may do, and the audit log names
    /// the caller.
    ///
    /// - Parameter caller: nil: somebody who can't have rights in drives.
    package convenience init(_ access: ObjectAccess, lease: AccessLease, for caller: Subject?) {
        self.init(access, lease, isForOwners: false, caller: caller.map { LiveSubject($0, access) })
    }

    private init(
        _ access: ObjectAccess, _ lease: AccessLease, isForOwners: Bool, caller: LiveSubject?
    ) {
        self.environment = access.environment
        self.metadata = Metadata(cluster: access.metadata.cluster, lease: lease)
        self.counters = access.counters
        self.buckets = access.buckets
        self.bodies = access.bodies
        self.currentObjects = access.currentObjects
        self.driveWatchers = access.driveWatchers
        self.chunkReader = access.chunkReader
        self.cache = access.cache
        self.readBudget = access.readBudget
        self.isForOwners = isForOwners
        self.caller = caller
    }

    /// The deadline of a call that begins now.
    var callDeadline: Instant {
        self.environment.now + self.metadata.cluster.settings.callTimeout
    }

    /// The files of a drive as objects; nil for a bucket whose objects have keys.
    func paths(in bucket: Bucket, deadline: Instant) async throws(AccessError) -> DrivePaths? {
        guard bucket.isDrive, let owner = UserName(bucket.owner.text) else { return nil }
        guard !self.isForOwners else {
            return DrivePaths(bucket.name, self.metadata, for: owner.subject)
        }
        guard let caller = self.caller else { throw .forbidden }
        return DrivePaths(
            bucket.name, self.metadata, for: try await caller.latest(deadline: deadline))
    }

    func paths(
        in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> DrivePaths? {
        let known = try await self.buckets.knownBucket(bucket, deadline: deadline)
        return try await self.paths(in: known, deadline: deadline)
    }

    /// Deletes the current version, or hides it if the bucket keeps versions. Succeeds if there is
    /// none, unless the precondition needs one.
    @discardableResult
    package func delete(
        _ key: ObjectKey, in bucket: BucketName, precondition: ObjectPrecondition = .none,
        deadline: Instant
    ) async throws(AccessError) -> Deletion {
        if let paths = try await self.paths(in: bucket, deadline: deadline) {
            try await paths.delete(key, precondition, deadline: deadline)
            return .gone
        }
        let delete = DeleteObject(bucket: bucket, key: key, precondition: precondition)
        switch try await self.metadata.submit(delete, deadline: deadline) {
        case .objectDeleted: return .gone
        case .objectHidden(let marker): return .hidden(by: marker)
        case .noSuchBucket: throw .noSuchBucket(bucket)
        case .preconditionFailed: throw .preconditionFailed
        case .noSuchKey: throw .noSuchKey
        }
    }

    /// One page of a listing. A page shows every write that was acknowledged before the call.
    package func list(
        _ list: ListObjects, deadline: Instant
    ) async throws(AccessError) -> ObjectPage {
        if let paths = try await self.paths(in: list.bucket, deadline: deadline) {
            return try await paths.list(list, deadline: deadline)
        }
        switch try await self.metadata.query(ObjectsQuery(list), deadline: deadline) {
        case .found(let page): return page
        case .noSuchBucket, .absent: throw .noSuchBucket(list.bucket)
        }
    }
}

/// How an edge splits objects, and how much memory it uses for them. Sizes are in bytes.
package struct ObjectAccessSettings: Sendable, Equatable {
    /// Metadata holds bodies up to this size. Stores hold larger ones.
    package var inlineBytes = 8 << 10
    /// Whether frames are compressed, if a sample shows that it saves enough.
    package var isCompressing = true
    /// The size of a chunk.
    package var chunkBytes = 8 << 20
    /// How many chunks of one upload may be on their way to stores while the next is read.
    package var chunksInFlight = 2
    /// The memory for the bodies of all uploads.
    package var intakeBudgetBytes = 64 << 20
    /// How long an upload that has begun waits for more of this memory.
    package var intakeTimeout: Duration = .seconds(30)
    /// The size of the block cache. It shrinks by the bytes that readers hold.
    package var cacheBytes = 128 << 20
    /// The size of the cache for heads, bytes of small objects, and names of missing objects.
    package var headCacheBytes = 32 << 20
    /// If an edge has not heard from a group for this long, it does not answer links from memory.
    package var boundedAge: Duration = .seconds(5)
    /// The memory for bytes that readers hold. Two thirds of it are only for readers that get one
    /// frame at a time, so that a thousand slow readers can continue at the same time.
    package var readBudgetBytes = 96 << 20
    /// The largest body of one request. Amazon S3 allows 5 GiB. Here a body of any length needs a
    /// constant amount of memory, because its rows are committed while it arrives.
    package var largestBodyBytes: UInt64 = 1 << 40
    /// How long stored chunks wait for their row to fill before a shorter row is committed.
    package var rowTimeout: Duration = .seconds(600)
    /// How long a stored chunk may stay unnamed before its upload fails. Stores delete unnamed
    /// chunks, but only after a longer time (`JanitorSettings.orphanGrace`).
    package var uploadLifetime: Duration = .seconds(5 * 3_600)
    /// How long an edge uses what it knows of a bucket. Permissions may be out of date for as long.
    package var bucketLifetime: Duration = .seconds(1)
    /// The most buckets to remember.
    package var maxBuckets = 10_000

    package init() {}
}

/// What this edge has done with objects.
package struct ObjectAccessCounters: Sendable {
    package let writes: WriteCounters
    package let reads: ReadCounters
    package let stores: StoreCounters
    package let heads: HeadCounters

    package init(_ registry: MetricsRegistry) {
        self.writes = WriteCounters(registry)
        self.reads = ReadCounters(registry)
        self.stores = StoreCounters(registry)
        self.heads = HeadCounters(registry)
    }
}
