import ChunkProtocol
import Health
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// A node's chunk disks, which together act as one store. See `ops/design/disks.md`.
///
/// It follows the `DiskList`, and gives each disk a `DiskSupervisor`. Nothing here waits for a hung
/// disk longer than `ChunkDisk.hangTimeout`.
package final class DiskSet: Sendable {
    @Memberwise package struct Settings: Sendable {
        /// The settings of every store, with the node's data directory.
        package var store: ChunkStoreSettings
        /// The paths to add at the first start, instead of the default one.
        package var firstDisks: [String]
        /// How long a disk may be absent, hung or opening before its chunks count as lost.
        package var absenceTimeout: Duration
    }

    struct State {
        var disks: [ChunkDisk] = []
        /// The disks that have left the list, until they are closed.
        var leaving: [ChunkDisk] = []
        var supervisors: [String: SpawnedTask] = [:]
        var tasks: [SpawnedTask] = []
        /// The ID of the disk that was last seen at each path.
        var sightings: [String: String] = [:]
        var losses = 0
        var reportedLosses = 0
        /// The chunks that are being moved between disks, and haven't been deleted meanwhile.
        var moving: Set<ChunkName> = []
        /// The running puts of each chunk, and whether any have overlapped.
        var puts: [ChunkName: (count: Int, isShared: Bool)] = [:]
        /// The size of the copies that repairs and drains are about to store.
        var reservedBytes: UInt64 = 0
        var hangTimeout = ChunkDisk.hangTimeout
    }

    static let probePeriod = Duration.seconds(2)
    /// Ends the name of the file beside an index that keeps `isSuspect` across restarts.
    static let suspectSuffix = ".suspect"
    /// The file beside the indexes that keeps `hasUnreportedLosses` across restarts.
    private static let lossFlag = "losses"
    private static let tickPeriod = Duration.milliseconds(500)
    /// The longest that starting and stopping wait for the disks.
    private static let settleTimeout = Duration.seconds(3)

    /// The directory of the indexes, on the metadata disk.
    package let directory: String
    package let counters: ChunkStore.Counters
    let settings: Settings
    let intake: IntakeBudget
    let environment: any Environment
    let loop: any EventLoop
    let stores: any StoreFactory
    let registry: MetricsRegistry
    let logger: Logger
    let clock: @Sendable () -> Timestamp
    let state = Mutex(State())
    private let lock: any File

    package var disks: [ChunkDisk] { self.state.withLock { $0.disks } }
    package var onlineDisks: [ChunkDisk] { self.disks.filter(\.isOnline) }

    /// Starts opening the disks, and waits briefly. Slow ones come online later.
    ///
    /// - Throws: If the list is unreadable or in use, or a first disk is refused.
    package init(
        _ settings: Settings, in environment: any Environment, loop: any EventLoop,
        stores: any StoreFactory, registry: MetricsRegistry, logger: Logger,
        clock: @escaping @Sendable () -> Timestamp
    ) async throws {
        let (stored, names, lock, isFirst) = try await environment.blocking(.disk) {
            try Self.prepare(settings, environment.files)
        }
        let first = FirstDisks(environment: environment, loop: loop, logger: logger)
        let list = try await isFirst ? first.add(settings.firstDisks, to: stored) : stored
        (self.settings, self.environment, self.loop) = (settings, environment, loop)
        (self.stores, self.registry, self.logger, self.clock) = (stores, registry, logger, clock)
        (self.directory, self.lock) = (list.indexDirectory, lock)
        self.counters = ChunkStore.Counters(registry)
        self.intake = IntakeBudget(capacityBytes: settings.store.intakeBudgetBytes)
        // The index of a removed disk stays until the groups know of the loss.
        if names.contains(Self.lossFlag)
            || !Set(names.filter(DiskList.isID)).isSubset(of: list.entries.map(\.id))
        {
            self.noteLoss()
        }
        for entry in list.entries {
            self.attach(
                entry, isSuspect: names.contains(entry.id + Self.suspectSuffix),
                isNew: !names.contains(entry.id))
        }
        let tasks = [
            loop.spawn { while await self.pause(Self.tickPeriod) { self.tick() } },
            loop.spawn { while await self.pause(Self.probePeriod) { await self.followList() } },
            loop.spawn { await self.moveChunks() },
        ]
        self.state.withLock { $0.tasks = tasks }
        await self.settle { $0.store != nil || $0.cause != nil }
    }

    /// Waits briefly for the last process to release a data directory. After `prepareForHungExit`,
    /// its locks and ports outlast it by a moment.
    package static func awaitRelease(of directory: String, in environment: any Environment) async {
        let deadline = environment.now + Self.settleTimeout
        while environment.now < deadline {
            do {
                let isFree = try await environment.blocking(.disk) { () throws(FileError) -> Bool in
                    let lock = try environment.files.open(directory + "/index/lock", .update)
                    defer { lock.close() }
                    return try lock.tryLock()
                }
                if isFree { return }
                try await environment.loops[0].sleep(for: .milliseconds(50))
            } catch { return }
        }
    }

    /// Locks the indexes and reads the list. It doesn't touch the disks, which may hang.
    private static func prepare(
        _ settings: Settings, _ files: any FileSystem
    ) throws -> (DiskList, names: [String], lock: any File, isFirst: Bool) {
        let list = try DiskList(of: settings.store.directory, files)
        try files.makeDirectoryDurably(list.indexDirectory)
        let lock = try files.open(list.indexDirectory + "/lock", .openOrCreate)
        guard try lock.tryLock() else { throw ChunkStoreError.inUse(directory: list.directory) }
        let names = try files.list(list.indexDirectory)
        let isFirst = try files.status(list.directory + "/disks") == nil
        // Starting over would give up all chunks, and refill them onto the metadata disk.
        if isFirst, names.contains(where: DiskList.isID) {
            throw DiskList.Refusal(
                "\(list.directory)/disks is missing. List the disks again with "
                    + "`holdfast disk add`, which keeps their chunks")
        }
        return (list, names, lock, isFirst)
    }

    /// Sleeps, and returns `false` if the task is cancelled.
    func pause(_ span: Duration) async -> Bool {
        do { try await self.loop.sleep(for: span) } catch { return false }
        return true
    }

    private func settle(until isSettled: (ChunkDisk.State) -> Bool) async {
        let deadline = self.loop.now + Self.settleTimeout
        while !self.disks.allSatisfy({ isSettled($0.state.withLock { $0 }) }),
            self.loop.now < deadline, await self.pause(.milliseconds(5))
        {}
    }

    /// Releases the callers of a stuck disk early, so that background work can stop.
    package func beginShutdown() { self.state.withLock { $0.hangTimeout = ChunkDisk.stallTimeout } }

    /// Closes the stores. One that doesn't close in time recovers at the next start.
    package func close() async {
        let tasks = self.state.withLock { state in
            state.tasks + state.disks.compactMap { state.supervisors[$0.id] }
        }
        for task in tasks { task.cancel() }
        // An idle disk that is frozen first hangs when it is closed, and the ticks have stopped.
        let watch = self.loop.spawn {
            if await self.pause(DiskLane.slowCallAge) { self.environment.prepareForHungExit() }
        }
        await self.settle { $0.isClosed || $0.isStalled }
        watch.cancel()
        await self.environment.blocking(.disk) { self.lock.close() }
    }

    // MARK: The list

    private func attach(_ entry: DiskList.Entry, isSuspect: Bool, isNew: Bool) {
        let taken = self.state.withLock { $0.disks + $0.leaving }.map(\.lane.lane)
        let number = (0..<taken.count).first { !taken.contains(.chunkDisk($0)) } ?? taken.count
        let lane = DiskLane(number, in: self.environment)
        let disk = ChunkDisk(entry, lane: lane, loop: self.loop, logger: self.logger)
        disk.state.withLock { ($0.isSuspect, $0.isNew) = (isSuspect, isNew) }
        let task = self.loop.spawn { await DiskSupervisor(disk: disk, set: self).run() }
        self.state.withLock { state in
            state.disks.append(disk)
            state.supervisors[entry.id] = task
        }
    }

    private func detach(_ disk: ChunkDisk) async {
        let chunks = await disk.status()?.chunks
        let isLoss = disk.state.withLock { !$0.isLost && (chunks != 0 || !$0.isDraining) }
        self.state.withLock { state in
            state.disks.removeAll { $0 === disk }
            state.leaving.append(disk)
            if isLoss { state.losses += 1 }
            return state.supervisors.removeValue(forKey: disk.id)
        }?.cancel()
        self.logger.info("removed a chunk disk", ["path": disk.path])
    }

    private func followList() async {
        let (files, data) = (self.environment.files, self.settings.store.directory)
        self.state.withLock { $0.leaving.removeAll { $0.state.withLock { $0.isClosed } } }
        let known = self.state.withLock { $0.disks + $0.leaving }.map(\.id)
        let maySweep = !self.hasUnreportedLosses
        await self.setFlag(Self.lossFlag, to: !maySweep)
        do {
            let list = try await self.environment.blocking(.disk) { () throws -> DiskList in
                for name in try files.list(self.directory)
                where maySweep && DiskList.isID(name) && !known.contains(name) {
                    try files.removeTree(self.directory + "/" + name)
                }
                // A deleted list must not pass for an empty one.
                try files.open(data + "/disks", .read).close()
                return try DiskList(of: data, files)
            }
            for disk in self.disks {
                if let entry = list.entries.first(where: { $0.id == disk.id }) {
                    disk.state.withLock { $0.entry = entry }
                } else {
                    await self.detach(disk)
                }
            }
            for entry in list.entries where !known.contains(entry.id) && !Task.isCancelled {
                self.logger.info("added a chunk disk", ["path": entry.path])
                self.attach(entry, isSuspect: true, isNew: true)
            }
        } catch { self.logger.warning("cannot read the list of disks", ["reason": "\(error)"]) }
    }

    /// Creates or removes an empty file beside the indexes.
    func setFlag(_ name: String, to isSet: Bool) async {
        let (files, path) = (self.environment.files, self.directory + "/" + name)
        await self.environment.blocking(.disk) {
            do {
                guard try (files.status(path) != nil) != isSet else { return }
                if isSet { try files.replace(path, with: []) } else { try files.remove(path) }
            } catch { self.logger.warning("cannot save a disk's state", ["reason": "\(error)"]) }
        }
    }

    /// Whether an added disk is being read for the first time, and may bring any chunk.
    package var isIndexingNewDisk: Bool {
        self.disks.contains { $0.state.withLock { $0.isNew && $0.cause == nil && !$0.isHung } }
    }

    // MARK: Losses

    private func tick() {
        let (disks, timeout) = self.state.withLock { ($0.disks + $0.leaving, $0.hangTimeout) }
        let absence = self.settings.absenceTimeout
        for disk in disks
        where disk.tick(Self.tickPeriod, hangTimeout: timeout, absenceTimeout: absence) {
            self.noteLoss()
            self.loop.spawn { await self.setFlag(disk.id + Self.suspectSuffix, to: true) }
        }
    }

    package func noteLoss() { self.state.withLock { $0.losses += 1 } }

    /// Notes a loss of which a restart would find no other trace.
    func noteLossDurably() async {
        self.noteLoss()
        await self.setFlag(Self.lossFlag, to: true)
    }

    /// How often chunks have become missing, because a disk was lost, removed or found stale.
    package var losses: Int { self.state.withLock { $0.losses } }
    package var hasUnreportedLosses: Bool { self.state.withLock { $0.reportedLosses < $0.losses } }

    /// Records that the groups know of all chunks that were missing when `losses` was `count`.
    package func lossesReported(upTo count: Int) {
        self.state.withLock { $0.reportedLosses = max($0.reportedLosses, count) }
    }

    /// A disk that is unavailable but not lost, so that any chunk may be on it.
    package var awaitedDisk: ChunkDisk? {
        self.disks.first { $0.state.withLock { !$0.isOnline && !$0.isLost } }
    }

    // MARK: Reports, which never wait for a disk

    package func reports() async -> [NodeReport.ChunkDisk] {
        var reports: [NodeReport.ChunkDisk] = []
        for disk in self.disks {
            reports.append(
                await disk.report(
                    reserveBytes: self.settings.store.reserveBytes,
                    areLossesReported: !self.hasUnreportedLosses))
        }
        return reports
    }

    /// Whether any disk is online and not read-only. It may be full, which only deletes can change.
    package var hasWritableDisk: Bool {
        self.disks.contains { $0.state.withLock { $0.isOnline && !$0.isReadOnly } }
    }

    /// The disks whose segments are being indexed.
    package var indexing: [NodeActivity.Indexing] {
        self.disks.compactMap { disk -> NodeActivity.Indexing? in
            guard let left = disk.state.withLock({ $0.segmentsLeft }) else { return nil }
            return NodeActivity.Indexing(disk: disk.id, segmentsLeft: UInt64(left))
        }
    }

    /// Returns the sums over the online disks. Free space counts the reserve only once.
    package func status() async -> StoreStatus {
        var sum = StoreStatus(chunks: 0, sealedBytes: 0, segments: 0, freeBytes: 0, diskBytes: 0)
        var reserve: UInt64 = 0
        for disk in self.onlineDisks {
            guard let status = await disk.status() else { continue }
            sum.chunks += status.chunks
            sum.sealedBytes += status.sealedBytes
            sum.segments += status.segments
            guard !disk.isDraining else { continue }
            let own = min(status.freeBytes, self.settings.store.reserveBytes)
            reserve = max(reserve, own)
            sum.freeBytes += status.freeBytes - own
            sum.diskBytes += status.diskBytes
        }
        sum.freeBytes += reserve
        sum.isComplete = self.awaitedDisk == nil && !self.hasUnreportedLosses
        return sum
    }
}
