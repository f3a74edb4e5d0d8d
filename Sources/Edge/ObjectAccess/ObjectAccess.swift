// ObjectAccess implements the object operations that all of an edge's APIs share: put, read, copy,
// list, delete and multipart uploads. It splits bodies into compressed and encrypted chunks, writes
// them to stores, commits their metadata, and caches what it reads. It knows nothing about HTTP.
// Nor does it know a drive's folders and permissions: DriveAccess builds those on its bodies.
//
// Start with `ObjectAccess.put` and `BodyWriter` for writes, `ObjectAccess.read` and `ObjectReader`
// for reads, and `CurrentObjects` for how cached metadata stays linearizable.

import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The object operations of an edge. A process has one instance, from which requests derive their
/// own. Calls run on the caller's loop.
///
/// Besides the errors that it lists, every operation can throw those of `Metadata.submit` and
/// `Metadata.query`.
package final class ObjectAccess: ObjectStore {
    package let environment: any Environment
    package let metadata: Metadata
    package let counters: ObjectAccessCounters
    package let buckets: Buckets
    package let bodies: BodyWriter
    let currentObjects: CurrentObjects
    let chunkReader: ChunkReader
    package let slices: SliceReader
    private let rules: TTLCache<Slot, LinkRules>

    package init(
        _ settings: ObjectAccessSettings, environment: any Environment, cluster: ClusterClient,
        registry: MetricsRegistry = MetricsRegistry(), logger: Logger = .silent
    ) {
        self.counters = ObjectAccessCounters(registry)
        self.environment = environment
        self.metadata = Metadata.system(cluster)
        self.rules = TTLCache(
            lifetime: Authorization.period, maxEntries: 1)
        self.chunkReader = ChunkReader(
            environment: environment, cluster: cluster, counters: self.counters.stores)
        self.slices = SliceReader(
            settings, environment: environment, registry: registry, logger: logger,
            timeout: cluster.settings.callTimeout)
        self.buckets = Buckets(environment: environment, metadata: self.metadata)
        self.bodies = BodyWriter(
            settings, environment: environment, buckets: self.buckets,
            chunkReader: self.chunkReader, counters: self.counters)
        self.currentObjects = CurrentObjects(
            settings, environment: environment, buckets: self.buckets, counters: self.counters)
    }

    /// Derives an instance for one request. It commits nothing once the authorization is revoked.
    package init(_ access: ObjectAccess, authorization: Authorization) {
        self.environment = access.environment
        self.metadata = Metadata(
            cluster: access.metadata.cluster, authority: .request(authorization))
        self.counters = access.counters
        // The copies share the caches and budgets, but send their commands under the authorization.
        var bodies = access.bodies
        bodies.buckets.metadata = self.metadata
        self.bodies = bodies
        self.buckets = bodies.buckets
        self.currentObjects = access.currentObjects
        self.chunkReader = access.chunkReader
        self.slices = access.slices
        self.rules = access.rules
    }

    /// Follows the invalidation streams, which caches outside this module watch too.
    package var headCache: HeadCache { self.currentObjects.heads }

    /// Returns the rules for links, at most half a second old. They are never served stale (P2).
    package func linkRules(deadline: Instant) async throws -> LinkRules {
        let cluster = self.metadata.cluster
        return try await self.rules.value(
            AccountPolicy.slot, in: self.environment, deadline: deadline
        ) {
            try await Basis.using(only: [.linkRules], from: AccountPolicy.slot) {
                try await cluster.driveRules(deadline: deadline).links
            }
        } ?? LinkRules(allowsLinks: false)
    }

    /// Throws `Denial.linkRules` unless they allow a signed URL into a drive that lasts so long.
    package func checkLinkRules(forURLUntil expires: Timestamp, deadline: Instant) async throws {
        let rules = try await self.linkRules(deadline: deadline)
        if let error = rules.violation(byURLFor: expires - self.metadata.cluster.clock.time) {
            throw Denial.linkRules(error)
        }
    }

    /// Reads frames from the store in this process.
    package typealias LocalRead =
        @Sendable ([LocalReadRequest]) async -> [LocalReadResult]
    /// Offers frames in that store's page cache to a reader, without blocking.
    package typealias CachedRead = @Sendable (ReadChunkRequest, StoredFrames.Reader) -> [UInt8]?
    /// Starts storing chunks there, and delivers an answer for each.
    package typealias LocalPut =
        @Sendable ([PutChunkRequest], [ChunkBody]) -> OneShot<[PutChunkResponse]>

    /// Reads and writes this node's own copies without a call from now on.
    package func useLocalStore(
        _ read: @escaping LocalRead, cached: CachedRead? = nil, put: LocalPut? = nil
    ) {
        let store = LocalStore(read: read, readCached: cached, put: put)
        self.chunkReader.localStore.withLock { $0 = store }
        self.bodies.chunkWriter.localStore.withLock { $0 = store }
    }

    /// The deadline for a call that starts now.
    package var callDeadline: Instant {
        self.environment.now + self.metadata.cluster.settings.callTimeout
    }

    /// Deletes the current version, or adds a delete marker if the bucket is versioned. Succeeds if
    /// the key doesn't exist, unless the precondition requires it.
    ///
    /// - Throws: `.noSuchBucket`; `.preconditionFailed` or `.noSuchKey` if the precondition fails.
    @discardableResult
    package func delete(
        _ key: ObjectKey, in bucket: BucketName, precondition: ObjectPrecondition = .none,
        deadline: Instant
    ) async throws -> Deletion {
        let delete = DeleteObject(bucket: bucket, key: key, precondition: precondition)
        switch try await self.metadata.submit(delete, deadline: deadline) {
        case .objectDeleted: return .gone
        case .objectHidden(let marker): return .hidden(by: marker)
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        case .preconditionFailed: throw AccessError.preconditionFailed
        case .noSuchKey: throw AccessError.noSuchKey
        }
    }

    /// Returns one page of objects, which reflects every write acknowledged before the call.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func list(_ list: ListObjects, deadline: Instant) async throws -> ObjectPage {
        try await self.metadata.query(ObjectsQuery(list), about: list.bucket, deadline: deadline)
    }
}

/// Chunking, timeouts and memory limits for an edge's objects.
package struct ObjectAccessSettings: Sendable, Equatable {
    /// The maximum size of a body that is stored inline in metadata instead of on stores.
    package var inlineBytes = 8 << 10
    /// Whether to compress frames when that saves enough space.
    package var isCompressing = true
    /// The maximum size of a chunk.
    package var chunkBytes = 8 << 20
    /// The number of chunks per upload that may be in flight while the next one is read.
    package var chunksInFlight = 2
    /// The memory for all thumbnail processes, with their inputs.
    package var decoderBytes = 10 << 30
    /// Where the edge notes the files that it is decoding, if anywhere.
    package var decodingDirectory: String?
    /// The memory shared by the bodies of all uploads. A third more is in reserve.
    package var intakeBudgetBytes = 64 << 20
    /// How long an upload in progress waits for more of that memory.
    package var intakeTimeout: Duration = .seconds(30)
    /// The initial size of the slice cache.
    package var cacheBytes = 128 << 20
    package var diskCache = DiskCacheSettings()
    /// The size of the cache for heads, inline objects and missing keys.
    package var headCacheBytes = 32 << 20
    /// The maximum staleness of `ReadAge.bounded` reads, which serve signed URLs. An edge that has
    /// not heard from a group for this long stops using its cache for them.
    package var boundedAge: Duration = .seconds(5)
    /// The memory for bytes that readers hold. A quarter is reserved for tenants with few.
    package var readBudgetBytes = 96 << 20
    /// The maximum size of one request body. Amazon S3 allows 5 GiB. Here a body of any size needs
    /// constant memory, because its rows are committed as it arrives.
    package var maxBodyBytes: UInt64 = 1 << 40
    /// How long stored chunks wait for their row to fill before a partial row is committed.
    package var rowTimeout: Duration = .seconds(600)
    /// How long a stored chunk may stay uncommitted before its upload fails. It must be shorter
    /// than `MaintenanceSettings.orphanGrace`, after which stores delete such chunks.
    package var uploadLifetime: Duration = .seconds(5 * 3_600)

    package init() {}
}

/// The metrics of an edge's object operations.
package final class ObjectAccessCounters: Sendable {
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
