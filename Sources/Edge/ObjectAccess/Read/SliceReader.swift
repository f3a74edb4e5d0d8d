import CachePolicy
import Catalog
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// A place where a node caches slices.
package enum CacheTier: String, Sendable { case memory, disk }

/// Gets slices from the nearest tier that has them: memory, then disk, then their `ChunkSource`.
/// All `ObjectReader`s of a process share one instance. See ops/design/read.md.
package final class SliceReader: Sendable {
    /// The labels that were given most recently, by label and by chunk.
    ///
    /// A *label* is a cache node's hash of a URL's path. It lets the node tell the edge which chunk
    /// it already has for that path, so that the edge needn't send the content again.
    private struct Labels {
        var chunks = SieveCache<UInt64, ChunkName>(capacityBytes: SliceReader.maxLabels)
        var labels = SieveCache<ChunkName, UInt64>(capacityBytes: SliceReader.maxLabels)
    }

    private static let maxLabels = 1 << 15

    /// The memory for what readers have fetched but not yet sent.
    package let budget: FairBudget
    /// The part of `budget` that can't be taken back from slow clients. It is well below
    /// `lowMemoryBytes`, or they could keep everybody else's downloads short of memory.
    let loans: FairBudget
    private let lowMemoryBytes: Int
    let environment: any Environment
    let counters: ReadCounters
    let memory: SliceCache
    let disk: DiskCache?
    private let timeout: Duration
    private let recent = Mutex(Labels())

    /// - Parameter timeout: How long a call to a `ChunkSource` may take.
    package init(
        _ settings: ObjectAccessSettings, environment: any Environment, registry: MetricsRegistry,
        logger: Logger = .silent, timeout: Duration = .seconds(30)
    ) {
        self.environment = environment
        self.timeout = timeout
        self.counters = ReadCounters(registry)
        let quarter = settings.readBudgetBytes / 4
        self.budget = FairBudget(.readMemory, capacity: 3 * quarter, reserve: quarter)
        self.lowMemoryBytes = 2 * quarter
        self.loans = FairBudget(capacity: quarter / 2, reserve: quarter / 2)
        self.memory = SliceCache(capacityBytes: settings.cacheBytes, budget: self.budget)
        self.disk = DiskCache(
            settings.diskCache, environment: environment, registry: registry, logger: logger)
    }

    var deadline: Instant { self.environment.now + self.timeout }

    /// Whether readers hold so much that slow clients must give their buffers back.
    package var isLowOnMemory: Bool { self.budget.held > self.lowMemoryBytes }

    // MARK: For `ObjectReader`

    func makeSlice(_ frames: VerifiedFrames, from tier: CacheTier?) -> CachedSlice {
        // The disk tier stores encrypted frames. Keep them only for a slice that it may still
        // admit, since they double the slice's size in memory.
        let mayReachDisk = self.disk != nil && tier == nil
        return CachedSlice(frames.plain, sealed: mayReachDisk ? frames.sealed : nil, from: tier)
    }

    /// Reads frames from the disk or else from their source, without caching them.
    func frames(
        _ request: FrameRequest, from source: any ChunkSource, on loop: any EventLoop
    ) async throws -> (frames: VerifiedFrames, tier: CacheTier?) {
        if let frames = await self.disk?.read(request, on: loop) { return (frames, .disk) }
        self.countFetch(request)
        let frames = try await source.fetch(request, on: loop, deadline: self.deadline)
        return (frames, nil)
    }

    /// Reads frames if that takes no waiting, unless a disk tier may want their encrypted form.
    func framesNow(_ request: FrameRequest, from source: any ChunkSource) -> CachedSlice? {
        guard self.disk == nil, let plain = source.fetchNow(request) else { return nil }
        self.countFetch(request)
        return CachedSlice(plain, sealed: nil, from: nil)
    }

    private func countFetch(_ request: FrameRequest) {
        let isSlice = request.frames == request.sliceFrames
        (isSlice ? self.counters.sliceMisses : self.counters.partialSlicesFetched).add()
    }

    /// Queues a slice for the disk, and drops its encrypted form from memory.
    func admit(_ slice: CachedSlice, _ key: SliceKey, on loop: any EventLoop) async {
        guard let sealed = slice.sealed, await self.store(sealed, key, on: loop) != nil else {
            return
        }
        self.memory.insert(CachedSlice(slice.plain, sealed: nil, from: .memory), for: key)
    }

    private func store(
        _ sealed: SealedFrames, _ key: SliceKey, on loop: any EventLoop
    ) async -> OneShot<Bool>? {
        let label = key.slice == 0 ? self.recent.withLock { $0.labels.peek(key.chunk) } : nil
        return await self.disk?.store(sealed, as: key, label: label, on: loop)
    }

    /// Puts a slice on the disk unless it is there and intact, and returns whether that worked.
    func warm(
        _ location: SliceCursor.Location, from source: any ChunkSource, on loop: any EventLoop
    ) async throws -> Bool {
        guard let disk = self.disk, disk.isWritable else { return false }
        guard let permit = await self.budget.take(location.range.count, on: loop, by: self.deadline)
        else { throw OverloadError(.readMemory) }
        defer { self.budget.release(permit) }
        var sealed = self.memory.cachedSlice(location.key)?.sealed
        if sealed == nil {
            let request = try location.request(covering: location.range)
            let (frames, tier) = try await self.frames(request, from: source, on: loop)
            if tier == .disk { return true }
            sealed = frames.sealed
        }
        guard let sealed, let done = await self.store(sealed, location.key, on: loop) else {
            return false
        }
        return await done.receive(on: loop, by: self.deadline) == true
    }

    // MARK: For leases

    /// Returns verified frames of one slice in their encrypted form, to send to a cache node.
    ///
    /// - Throws: The error of `source`.
    package func sealedFrames(
        _ request: FrameRequest, from source: any ChunkSource, on loop: any EventLoop
    ) async throws -> SealedFrames {
        try await self.frames(request, from: source, on: loop).frames.sealed
    }

    /// Caches a whole slice that arrived with a lease. Its first reader counts as a miss.
    ///
    /// - Throws: `.unreadable` if the frames are not authentic, or not a whole slice.
    package func insert(_ sealed: SealedFrames, for request: FrameRequest) throws {
        guard request.frames == request.sliceFrames else {
            throw AccessError.unreadable(
                "frames \(request.frames) of \(request.chunk.name) are not a slice")
        }
        self.memory.insert(
            self.makeSlice(try request.verify(sealed), from: nil), for: request.slice)
    }

    /// Lets `cachedChunk(labelled:)` find a chunk. If its first slice reaches the disk later, the
    /// label is stored with it and survives a restart.
    package func label(_ label: UInt64, _ chunk: ChunkName) {
        self.recent.withLock { recent in
            guard recent.chunks.value(for: label) != chunk || recent.labels.value(for: chunk) == nil
            else { return }
            // The capacities count labels, so each has size 1.
            recent.chunks.insert(chunk, for: label, sizeBytes: 1)
            recent.labels.insert(label, for: chunk, sizeBytes: 1)
        }
    }

    /// Returns the chunk that has a label, if its first slice is cached. This is only a hint: the
    /// slice may be evicted or damaged before it is read.
    package func cachedChunk(labelled label: UInt64) -> ChunkName? {
        guard let chunk = self.recent.withLock({ $0.chunks.value(for: label) }) else {
            return self.disk?.chunk(labelled: label)
        }
        let key = SliceKey(chunk: chunk, slice: 0)
        return self.memory.contains(key) || self.disk?.contains(key) == true ? chunk : nil
    }

    // MARK: For operators

    /// The memory that the cache uses.
    package var memoryBytes: Int { self.memory.usedBytes }

    /// Sets the limit on `memoryBytes`, and evicts what exceeds it.
    package func resizeMemory(to capacityBytes: Int) { self.memory.resize(to: capacityBytes) }

    /// What the tiers hold, and what they have served since the process started.
    package var status: SliceCacheStatus {
        var status = SliceCacheStatus(
            memory: self.counters.memory.status, disk: self.counters.disk.status,
            misses: self.counters.source.slices.value, missBytes: self.counters.source.bytes.value)
        self.memory.describe(in: &status)
        self.disk?.describe(in: &status)
        return status
    }

    /// Empties both tiers. Returns `false` if the files were not deleted within the timeout.
    @discardableResult
    package func purge() async -> Bool {
        self.memory.removeAll()
        guard let disk = self.disk else { return true }
        return await disk.purge().receive(
            on: self.environment.loopRoles.background, by: self.deadline) == true
    }
}

/// The state of a node's slice caches. Hits and misses count reads of at most one slice.
package struct SliceCacheStatus: Equatable, Sendable {
    package struct Tier: Equatable, Sendable {
        package var hits: UInt64
        package var hitBytes: UInt64
        package var usedBytes: UInt64 = 0
        /// The size limit, which is 0 if the tier is off.
        package var capacityBytes: UInt64 = 0
    }

    package var memory: Tier
    package var disk: Tier
    package var misses: UInt64
    package var missBytes: UInt64
    /// Why the disk was last bypassed, or `nil` if that kind of access has succeeded since.
    package var diskError: String?
}
