import IORuntime
import Primitives

/// A machine's disk. It outlives processes, and loses unsynced data in a power cut.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedDisk: @unchecked Sendable {
    package enum State: Sendable {
        case working
        /// Every operation fails with EIO.
        case failed
        /// Every change fails with EROFS, and so does opening a file for writing.
        case readOnly
        /// Blocking work that uses the disk takes effect, but keeps its thread and doesn't return.
        case hung
    }

    package var state = State.working {
        didSet {
            self.changeCount += 1
            for resume in exchange(&self.hungWork, with: []) { self.whenResponsive(resume) }
        }
    }

    /// Where a chunk disk is mounted, if it is. A change unplugs it: its open files fail from then
    /// on, and unsynced data may be lost.
    package var mountPoint: String? {
        didSet {
            self.changeCount += 1
            self.tree.mountDepth = DiskTree.components(self.mountPoint ?? "").count
            self.processDied()
            self.powerCut()
        }
    }

    /// How often `state` or `mountPoint` was set.
    package private(set) var changeCount = 0

    package var conditions = DiskConditions()
    package var folderConditions = FolderConditions()

    /// Called before each call that the process makes to a `FolderTree`. Blocking work is atomic,
    /// unless this hook or `beforeFileCall` acts in the middle of it, or preempts it.
    package var beforeFolderCall: () -> Void = {}

    /// The space available to the machine's files. Changing it simulates other users of the disk.
    package var capacityBytes: UInt64

    /// The total size that the disk reports.
    package var sizeBytes: UInt64

    /// A pending crash, which fires after `operations` more disk operations have succeeded.
    package var crashPoint: (operations: Int, kind: CrashKind)?

    /// The number of syncs left before one fails with EIO, or `nil` for none. Its pages may or may
    /// not be durable, and as on Linux, a later successful sync does not write them again.
    package var failingSync: Int?

    /// The number of operations so far, for choosing a crash point.
    package private(set) var operationCount = 0

    /// The number of times that a process has met a `DiskError`.
    package private(set) var errorCount = 0
    /// Whether the current process has met one.
    package private(set) var hasFailedProcess = false

    /// The number of injected faults that may have destroyed durable data.
    package var damageCount = 0
    /// Whether any of them shows only when the bytes are read.
    package private(set) var hasSilentCorruption = false
    /// Called with a line for the trace at each `DiskError`.
    var onError: (String) -> Void = { _ in }
    var onCrashPoint: (CrashKind) -> Void = { _ in }
    /// Called before each step. Returns `false` if the machine crashed instead of taking it.
    var onStep: (MachineStep) -> Bool = { _ in true }
    var tree = DiskTree()
    var generator: SeededGenerator

    /// Incremented when a process dies, which invalidates the files that it had open.
    package private(set) var processGeneration = 0

    /// The time of the running blocking work's operations, and of those that need the head.
    var metered: (cost: Duration, headTime: Duration)?
    /// Where the head is, and when it has served its queue.
    private var head: (file: DiskFile?, offset: UInt64, idle: Instant) =
        (nil, 0, Instant(nanoseconds: 0))
    private var hungWork: [() -> Void] = []

    /// Called before each call that the process makes to an open file, and each write to a store.
    package var beforeFileCall: () -> Void = {}

    init(capacityBytes: UInt64, _ generator: SeededGenerator) {
        self.capacityBytes = capacityBytes
        self.sizeBytes = capacityBytes
        self.generator = generator
    }

    package var usedBytes: UInt64 { self.tree.usedBytes }
    package var freeBytes: UInt64 {
        self.capacityBytes > self.usedBytes ? self.capacityBytes - self.usedBytes : 0
    }

    func discard() {
        self.beforeFolderCall = {}
        self.beforeFileCall = {}
        (self.hungWork, self.head.file) = ([], nil)
        self.tree.discard()
        self.damageCount += 1
    }

    package func snapshot() -> DiskSnapshot { DiskSnapshot(tree: self.tree.copy()) }

    /// Replaces the contents. Open files fail from then on.
    package func restore(_ snapshot: DiskSnapshot) {
        let depth = self.tree.mountDepth
        self.tree = snapshot.tree.copy()
        self.tree.mountDepth = depth
        self.damageCount += 1
        self.processDied()
    }

    package func wipe() { self.restore(DiskSnapshot(tree: DiskTree())) }
}

// MARK: - Crashes

extension SimulatedDisk {
    /// Drops the process's locks and unflushed memory. Its file writes stay in the page cache.
    func processDied() {
        self.processGeneration += 1
        self.hasFailedProcess = false
        self.crashPoint = nil
        self.tree.processDied(&self.generator)
    }

    func powerCut() { self.tree.powerCut(&self.generator) }
}

// MARK: - Operations

extension SimulatedDisk {
    enum Operation {
        /// An operation that changes neither contents nor names, such as `stat`.
        case metadata
        case nameChange
        case extentChange
        case read(sizeBytes: Int)
        case write(sizeBytes: Int)
        /// An atomic write to an ordered store.
        case batch(sizeBytes: Int)
        case sync(sizeBytes: Int)

        fileprivate var step: MachineStep? {
            switch self {
            case .metadata, .read, .write: nil
            case .nameChange: .name
            case .extentChange: .extent
            case .batch: .batch
            case .sync: .sync
            }
        }
    }

    /// Starts an operation: counts it, and fires a pending crash point. The root disk does
    /// this for all disks of its machine.
    ///
    /// - Returns: `false` if the process of `generation` is dead, in which case the operation must
    ///   have no effect.
    func begin(_ operation: Operation, by generation: Int) -> Bool {
        guard generation == self.processGeneration else { return false }
        self.operationCount += 1
        if let point = self.crashPoint {
            if point.operations > 0 {
                self.crashPoint?.operations -= 1
            } else {
                self.crashPoint = nil
                self.onCrashPoint(point.kind)
                return false
            }
        }
        return operation.step.map(self.onStep) ?? true
    }

    /// Meters an operation's latency, and returns the errno with which `state` makes it fail.
    func serve(_ operation: Operation, in path: String) -> Int32? {
        guard self.isInBlockingWork else { return nil }
        let (cost, headTime) = self.time(of: operation)
        self.metered?.cost += cost * self.conditions.slowdown
        self.metered?.headTime += headTime * self.conditions.slowdown
        switch (self.state, operation) {
        case (.working, _), (.hung, _), (.readOnly, .read), (.readOnly, .metadata): return nil
        case (.failed, .read), (.failed, .metadata): self.record(.failedRead, in: path)
        case (.failed, _), (.readOnly, _): self.record(.failedWrite, in: path)
        }
        return self.state == .failed ? 5 : 30  // EIO, EROFS
    }

    /// Meters a seek, unless a read is within the read-ahead of the previous one.
    func seek(to offset: UInt64, in file: DiskFile, reading count: Int) {
        guard let seekTime = self.conditions.seekTime else { return }
        let distance = max(offset, self.head.offset) - min(offset, self.head.offset)
        if file !== self.head.file || distance > 128 << 10 { self.metered?.headTime += seekTime }
        (self.head.file, self.head.offset) = (file, offset + UInt64(count))
    }

    func whenResponsive(_ action: @escaping () -> Void) {
        if self.state == .hung { self.hungWork.append(action) } else { action() }
    }

    /// Whether a process's blocking work is running, and not a checker that inspects the disk.
    var isInBlockingWork: Bool { self.metered != nil }

    /// Returns whether the current operation on `path` suffers `error`.
    func draw(_ error: DiskError, in path: String) -> Bool {
        guard self.generator.chance(self.conditions[error]) else { return false }
        self.record(error, in: path)
        return true
    }

    func record(_ error: DiskError, in path: String) {
        self.errorCount += 1
        if error == .misdirectedWrite { self.corrupted() }
        self.hasFailedProcess = true
        self.onError("disk error: \(error) in \(path)")
    }

    /// Returns whether the current sync fails.
    func drawSyncFailure() -> Bool {
        guard let left = self.failingSync else { return false }
        self.failingSync = left > 0 ? left - 1 : nil
        return left == 0
    }

    private func time(of operation: Operation) -> (cost: Duration, headTime: Duration) {
        let (access, rate) = (self.conditions.accessTime, max(self.conditions.bytesPerSecond, 1))
        func transfer(_ size: Int) -> Duration { .nanoseconds(size * 1_000_000_000 / rate) }
        switch (operation, self.conditions.seekTime) {
        case (.sync(let size), let seekTime?):
            self.head.file = nil
            return (self.draw(access), seekTime + transfer(size))
        case (.read(let size), _?): return (self.draw(access), transfer(size))
        case (.metadata, _), (.nameChange, _), (.extentChange, _), (.write, _?), (.batch, _?):
            return (self.draw(access), .zero)
        case (.read(let size), nil), (.write(let size), nil), (.batch(let size), nil):
            return (self.draw(access) + transfer(size), .zero)
        case (.sync(let size), nil):
            return (self.draw(self.conditions.syncTime) + transfer(size), .zero)
        }
    }

    private func draw(_ range: ClosedRange<Duration>) -> Duration {
        self.generator.duration(in: range)
    }

    func queueingDelay(_ lane: BlockingLane) -> Duration {
        let delay = self.draw(self.conditions.queueingDelay)
        switch lane {
        case .disk, .chunkDisk, .cache, .backup, .geoIP, .metadata, .lookup, .scan, .search, .log:
            return delay * self.conditions.slowdown
        case .compute, .handshake: return delay
        }
    }

    func beginMetering() { self.metered = (.zero, .zero) }

    /// Returns how long the work waits for this disk, or `nil` if it hasn't used it.
    func endMetering(at now: Instant) -> Duration? {
        guard let (cost, headTime) = self.metered.take(), cost > .zero else { return nil }
        guard headTime > .zero else { return cost }
        self.head.idle = max(self.head.idle, now) + headTime
        return cost + (self.head.idle - now)
    }
}

// MARK: - Corruption at rest

extension SimulatedDisk {
    /// The paths of all files, sorted.
    package var filePaths: [String] { self.tree.files().map { (self.mountPoint ?? "") + $0.path } }

    /// Returns the files whose names end in `suffix`, sorted by path, even of an unplugged disk.
    package func durableFiles(suffix: String) -> [DurableFile] {
        self.tree.files().filter { $0.path.hasByteSuffix(suffix) }
    }

    /// Removes a file durably, as `fsck` might. Returns `false` if it doesn't exist.
    @discardableResult
    package func loseFile(_ path: String) -> Bool {
        guard self.tree.file(path) != nil, let (directory, name) = self.tree.parent(of: path) else {
            return false
        }
        self.tree.setName(name, in: directory, to: nil)
        self.tree.sync(directory)
        self.damageCount += 1
        return true
    }

    /// Flips bits of one byte on the disk. Returns `false` if the file has no such byte.
    @discardableResult
    package func flipBits(_ mask: UInt8, in path: String, at offset: UInt64) -> Bool {
        guard let file = self.tree.file(path), offset < file.content.sizeBytes else {
            return false
        }
        file.content.flip(mask, at: offset)
        self.corrupted()
        return true
    }

    /// Flips bits of one byte in the page cache only. Returns `false` if the file has no such byte.
    @discardableResult
    package func flipCachedBits(_ mask: UInt8, in path: String, at offset: UInt64) -> Bool {
        guard let file = self.tree.file(path), offset < file.content.sizeBytes else {
            return false
        }
        file.content.flipInCache(mask, at: offset)
        return true
    }

    /// Flips a random bit of a file and returns its byte offset, or `nil` if the file is empty or
    /// missing.
    @discardableResult
    package func flipRandomBit(in path: String) -> UInt64? {
        guard let file = self.tree.file(path), file.content.sizeBytes > 0 else { return nil }
        let offset = UInt64(self.generator.below(Int(file.content.sizeBytes)))
        file.content.flip(1 << UInt8(self.generator.below(8)), at: offset)
        self.corrupted()
        return offset
    }

    private func corrupted() {
        self.damageCount += 1
        self.hasSilentCorruption = true
    }
}
