import CachePolicy
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Where the disk tier is, and how large it may grow.
package struct DiskCacheSettings: Sendable, Equatable {
    /// The directory, or `nil` for no disk tier.
    package var directory: String?
    package var capacityBytes = 10 << 30

    package init() {}
}

/// The disk tier: encrypted slices in files. This is the shell of `DiskIndex` and `SliceFiles`.
///
/// Reads run concurrently. All changes go through one queue, so that the deletion of a file can't
/// overtake its next write. No method throws or waits for long: a disk that fails or hangs is
/// bypassed for a while, and every read is then a miss.
final class DiskCache: Sendable {
    private enum Job {
        case load
        case write(DiskIndex.Entry, SealedFrames, FairBudget.Permit)
        case remove(DiskIndex.Entry)
        case purge
    }

    private enum Access { case read, write }

    private struct State {
        var index: DiskIndex
        /// Whether the index was built from the directory. If not, the next job does that first.
        var isLoaded = false
        var jobs = Fifo<(job: Job, done: OneShot<Bool>)>()
        var isWorking = false
        /// The slices that are queued or being written.
        var unwritten: [SliceKey: SealedFrames] = [:]
        var readCount = 0
        /// The last failure of each kind of access, until one succeeds.
        var failures: [Access: (reason: String, retry: Instant)] = [:]

        func isPaused(_ access: Access, at now: Instant) -> Bool {
            self.failures[access].map { now < $0.retry } ?? false
        }
    }

    private static let readTimeout = Duration.seconds(2)
    /// The number of reads in progress, including those that timed out, above which reads miss.
    private static let maxReads = 1024
    private static let maxQueuedBytes = 32 << 20
    /// How long a reader waits for space in the queue.
    private static let queueTimeout = Duration.milliseconds(500)
    /// How long the disk is bypassed after a failure.
    private static let retryDelay = Duration.seconds(5)

    let capacityBytes: Int
    private let environment: any Environment
    private let files: SliceFiles
    private let logger: Logger
    private let metrics: DiskCacheMetrics
    private let queueBudget = FairBudget(capacity: DiskCache.maxQueuedBytes)
    private let state: Mutex<State>

    /// Opens the cache, or returns `nil` if it is off. The index is loaded in the background.
    init?(
        _ settings: DiskCacheSettings, environment: any Environment, registry: MetricsRegistry,
        logger: Logger
    ) {
        guard let directory = settings.directory, settings.capacityBytes > 0 else { return nil }
        self.capacityBytes = settings.capacityBytes
        self.environment = environment
        self.files = SliceFiles(in: directory, environment.files)
        self.logger = logger.component("disk-cache")
        self.metrics = DiskCacheMetrics(registry, capacityBytes: settings.capacityBytes)
        self.state = Mutex(State(index: DiskIndex(capacityBytes: settings.capacityBytes)))
        self.submit(.load)
    }

    func contains(_ key: SliceKey) -> Bool {
        self.state.withLock { $0.index.entry(for: key) != nil }
    }

    func chunk(labelled label: UInt64) -> ChunkName? {
        self.state.withLock { $0.index.chunk(labelled: label) }
    }

    /// Records a request, and returns whether the caller should `store` the slice.
    func noteRequest(for key: SliceKey, frame: Int, sizeBytes: Int) -> Bool {
        self.state.withLock { state in
            state.index.noteRequest(for: key, frame: frame, sizeBytes: sizeBytes)
                && state.unwritten[key] == nil
        }
    }

    var isWritable: Bool {
        let now = self.environment.now
        return self.state.withLock { !$0.isPaused(.write, at: now) }
    }

    func describe(in status: inout SliceCacheStatus) {
        status.disk.capacityBytes = UInt64(self.capacityBytes)
        self.state.withLock { state in
            status.disk.usedBytes = UInt64(state.index.usedBytes)
            status.diskError = (state.failures[.write] ?? state.failures[.read])?.reason
        }
    }

    // MARK: Reading

    /// Returns verified frames of one slice, or `nil` if the disk doesn't provide them in time.
    func read(_ request: FrameRequest, on loop: any EventLoop) async -> VerifiedFrames? {
        let (key, now) = (request.slice, loop.now)
        let (unwritten, entry) = self.state.withLock { state -> (SealedFrames?, DiskIndex.Entry?) in
            if let sealed = state.unwritten[key] { return (sealed, nil) }
            guard let entry = state.index.entry(for: key), state.readCount < Self.maxReads,
                !state.isPaused(.read, at: now)
            else { return (nil, nil) }
            state.readCount += 1
            return (nil, entry)
        }
        // A queued slice is served from memory, but only as a whole. A request for some of its
        // frames misses until the slice is on disk.
        if let unwritten, request.frames == request.sliceFrames {
            do { return try request.verify(unwritten) } catch { return nil }
        }
        guard let entry else { return nil }
        // A system call can't be interrupted, so it runs in a task that the reader can abandon.
        let result = OneShot<VerifiedFrames?>()
        loop.spawn { result.send(await self.readFile(request, from: entry)) }
        guard let frames = await result.receive(on: loop, by: now + Self.readTimeout) else {
            if !Task.isCancelled { self.fail(.read, "a read timed out") }
            return nil
        }
        if frames != nil { self.succeed(.read) }
        return frames
    }

    private func readFile(
        _ request: FrameRequest, from entry: DiskIndex.Entry
    ) async -> VerifiedFrames? {
        defer { self.state.withLock { $0.readCount -= 1 } }
        do {
            let frames = try await self.withFiles { files in
                try files.read(request, from: entry)
            }
            if let frames { return frames }
        } catch { self.fail(.read, "\(error)") }
        // The slice may just have been evicted, which is no damage.
        if let damaged = self.state.withLock({ $0.index.remove(entry.key) }) {
            self.metrics.damaged.add()
            self.submit(.remove(damaged))
        }
        return nil
    }

    // MARK: Changing

    /// Queues a verified slice for writing.
    ///
    /// - Returns: Whether it was written, once that is known; or `nil` if it was not queued.
    func store(
        _ sealed: SealedFrames, as key: SliceKey, label: UInt64?, on loop: any EventLoop
    ) async -> OneShot<Bool>? {
        guard self.isWritable else { return nil }
        let size = SliceFiles.sizeBytes(of: sealed)
        let deadline = loop.now + Self.queueTimeout
        guard let permit = await self.queueBudget.take(size, on: loop, by: deadline) else {
            if !Task.isCancelled { self.fail(.write, "writes are too slow") }
            return nil
        }
        // Readers find the slice here until `work` has written it.
        self.state.withLock { $0.unwritten[key] = sealed }
        return self.submit(
            .write(DiskIndex.Entry(key, sizeBytes: size, label: label), sealed, permit))
    }

    /// Deletes all slices, including those that are queued.
    func purge() -> OneShot<Bool> { self.submit(.purge) }

    @discardableResult
    private func submit(_ job: Job) -> OneShot<Bool> {
        let done = OneShot<Bool>()
        let mustStart = self.state.withLock { state in
            state.jobs.append((job, done))
            defer { state.isWorking = true }
            return !state.isWorking
        }
        if mustStart { self.environment.loopRoles.background.spawn { await self.work() } }
        return done
    }

    private func work() async {
        while let (job, done) = self.nextJob() {
            var isDone = false
            do { isDone = try await self.perform(job) } catch { self.fail(.write, "\(error)") }
            if case .write(let entry, _, let permit) = job {
                self.state.withLock { $0.unwritten[entry.key] = nil }
                self.queueBudget.release(permit)
            }
            self.metrics.usedBytes.set(Int64(self.state.withLock { $0.index.usedBytes }))
            done.send(isDone)
        }
    }

    private func nextJob() -> (job: Job, done: OneShot<Bool>)? {
        self.state.withLock { state in
            let next = state.jobs.popFirst()
            state.isWorking = next != nil
            return next
        }
    }

    private func perform(_ job: Job) async throws -> Bool {
        switch job {
        case .load: _ = try await self.prepare()
        case .write(let entry, let sealed, _): return try await self.write(sealed, as: entry)
        case .remove(let entry):
            try await self.withFiles { files in try files.remove([entry]) }
            // The file may have been missing because the whole directory is.
            _ = try await self.prepare()
        case .purge:
            self.state.withLock { state in
                state.index = DiskIndex(capacityBytes: self.capacityBytes)
                state.isLoaded = false
            }
            try await self.withFiles { files in try files.removeAll() }
        }
        return true
    }

    private func write(_ sealed: SealedFrames, as entry: DiskIndex.Entry) async throws -> Bool {
        if self.contains(entry.key) { return true }
        let spareBytes = try await self.prepare()
        let (evicted, isAdded) = self.state.withLock {
            $0.index.insert(entry, spareBytes: spareBytes)
        }
        do {
            try await self.withFiles { files in
                try files.remove(evicted)
                if isAdded { try files.write(sealed, as: entry) }
            }
        } catch {
            self.state.withLock { _ = $0.index.remove(entry.key) }
            try await self.withFiles { files in try files.remove([entry]) }
            throw error
        }
        guard isAdded else {
            self.fail(.write, "not enough free space")
            return false
        }
        self.metrics.writtenBytes.add(UInt64(entry.sizeBytes))
        self.succeed(.write)
        return true
    }

    /// Rebuilds the index if it was never loaded or the directory was deleted, and returns how many
    /// more bytes the file system can spare.
    private func prepare() async throws -> Int {
        let spareBytes = try await self.withFiles { files in try files.spareBytes() }
        if let spareBytes, self.state.withLock({ $0.isLoaded }) { return spareBytes }
        self.state.withLock { state in
            state.index.removeAll()
            state.isLoaded = false
        }
        return try await self.withFiles { files in
            for shard in try files.shards() {
                let evicted = try files.entries(in: shard).flatMap { entry in
                    self.state.withLock { $0.index.insert(entry).evicted }
                }
                try files.remove(evicted)
            }
            self.state.withLock { $0.isLoaded = true }
            return try files.spareBytes() ?? 0
        }
    }

    private func withFiles<Value: Sendable>(
        _ work: @escaping @Sendable (SliceFiles) throws -> Value
    ) async throws -> Value {
        try await self.environment.blocking(.cache, throwing: { try work(self.files) })
    }

    // MARK: Failures

    private func fail(_ access: Access, _ reason: String) {
        self.metrics.errors.add()
        let failure = (reason: reason, retry: self.environment.now + Self.retryDelay)
        guard self.state.withLock({ $0.failures.updateValue(failure, forKey: access) }) == nil
        else { return }
        self.logger.warning("bypassing the cache disk", ["access": "\(access)", "reason": reason])
    }

    /// Ends a failure once its pause is over. Jobs that were queued before it don't end it sooner.
    private func succeed(_ access: Access) {
        let hasRecovered = self.state.withLock { state in
            !state.failures.isEmpty && !state.isPaused(access, at: self.environment.now)
                && state.failures.removeValue(forKey: access) != nil
        }
        if hasRecovered { self.logger.info("using the cache disk again", ["access": "\(access)"]) }
    }
}

private struct DiskCacheMetrics {
    let usedBytes: Gauge
    let writtenBytes: Counter
    let damaged: Counter
    let errors: Counter

    init(_ registry: MetricsRegistry, capacityBytes: Int) {
        registry.gauge("holdfast_cache_disk_capacity_bytes", help: "The disk cache's size limit.")
            .set(Int64(capacityBytes))
        self.usedBytes = registry.gauge(
            "holdfast_cache_disk_used_bytes", help: "The size of the disk cache.")
        self.writtenBytes = registry.counter(
            "holdfast_cache_disk_written_bytes_total", help: "Bytes written to the disk cache.")
        self.damaged = registry.counter(
            "holdfast_cache_disk_damaged_blocks_total",
            help: "Slices of the disk cache that were missing or failed verification.")
        self.errors = registry.counter(
            "holdfast_cache_disk_errors_total",
            help: "Failures and timeouts of the disk cache.")
    }
}
