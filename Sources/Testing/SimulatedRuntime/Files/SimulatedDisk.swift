import IORuntime
import Primitives

/// A machine's disk. It outlives processes, and loses unsynced data in a power cut.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedDisk: @unchecked Sendable {
    package var conditions = DiskConditions()
    package var folderConditions = FolderConditions()

    /// Called before each call that the process makes to a `FolderTree`. Blocking work is otherwise
    /// atomic, so this is the only way for another program to act in the middle of it.
    package var beforeFolderCall: () -> Void = {}

    /// The space available to the machine's files. Changing it simulates other users of the disk.
    package var capacityBytes: UInt64

    /// The total size that the disk reports.
    package var sizeBytes: UInt64

    /// A pending crash, which fires after `operations` more disk operations have succeeded.
    package var crashPoint: (operations: Int, kind: CrashKind)?

    /// The number of syncs left before one is forced to fail, or `nil` for none.
    package var failingSync: Int?

    /// The number of operations so far, for choosing a crash point.
    package private(set) var operationCount = 0

    /// The number of times that a process has met a `DiskError`.
    package private(set) var errorCount = 0
    /// Whether the current process has met one.
    package private(set) var hasFailedProcess = false

    /// Called with a line for the trace at each such error.
    var onError: (String) -> Void = { _ in }
    var onCrashPoint: (CrashKind) -> Void = { _ in }
    /// Called before each step. Returns `false` if the machine crashed instead of taking it.
    var onStep: (MachineStep) -> Bool = { _ in true }
    var tree = DiskTree()
    var generator: SeededGenerator

    /// Incremented when a process dies, which invalidates the files that it had open.
    private(set) var processGeneration = 0

    private var meteredCost: Duration?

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
        self.tree.discard()
    }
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

    /// Starts an operation: counts it, fires a pending crash point, and meters its latency.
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
        if let step = operation.step, !self.onStep(step) { return false }
        if let cost = self.meteredCost { self.meteredCost = cost + self.time(of: operation) }
        return true
    }

    /// Whether a process's blocking work is running, and not a checker that inspects the disk.
    var isInBlockingWork: Bool { self.meteredCost != nil }

    /// Returns whether the current operation on `path` suffers `error`.
    func draw(_ error: DiskError, in path: String) -> Bool {
        guard self.generator.chance(self.conditions[error]) else { return false }
        self.record(error, in: path)
        return true
    }

    func record(_ error: DiskError, in path: String) {
        self.errorCount += 1
        self.hasFailedProcess = true
        self.onError("disk error: \(error) in \(path)")
    }

    /// Returns whether the current sync fails.
    func drawSyncFailure() -> Bool {
        if let left = self.failingSync {
            self.failingSync = left > 0 ? left - 1 : nil
            if left == 0 { return true }
        }
        return self.generator.chance(self.conditions.syncFailureProbability)
    }

    private func time(of operation: Operation) -> Duration {
        let fixed: Duration
        let count: Int
        switch operation {
        case .metadata, .nameChange, .extentChange:
            (fixed, count) = (self.draw(self.conditions.accessTime), 0)
        case .read(let size), .write(let size), .batch(let size):
            (fixed, count) = (self.draw(self.conditions.accessTime), size)
        case .sync(let size): (fixed, count) = (self.draw(self.conditions.syncTime), size)
        }
        let rate = Int64(max(self.conditions.bytesPerSecond, 1))
        let transfer = Duration.nanoseconds(Int64(count) * 1_000_000_000 / rate)
        return (fixed + transfer) * self.conditions.slowdown
    }

    private func draw(_ range: ClosedRange<Duration>) -> Duration {
        self.generator.duration(in: range)
    }

    func queueingDelay(_ lane: BlockingLane) -> Duration {
        let delay = self.draw(self.conditions.queueingDelay)
        switch lane {
        case .disk, .cache, .metadata, .lookup, .scan, .search, .log:
            return delay * self.conditions.slowdown
        case .compute, .handshake: return delay
        }
    }

    func beginMetering() { self.meteredCost = .zero }

    func endMetering() -> Duration { self.meteredCost.take() ?? .zero }
}

// MARK: - Corruption at rest

extension SimulatedDisk {
    /// The paths of all files, sorted.
    package var filePaths: [String] { self.tree.filePaths() }

    /// Removes a file durably, as `fsck` might. Returns `false` if it doesn't exist.
    @discardableResult
    package func loseFile(_ path: String) -> Bool {
        guard self.tree.file(path) != nil, let (directory, name) = self.tree.parent(of: path) else {
            return false
        }
        self.tree.setName(name, in: directory, to: nil)
        self.tree.sync(directory)
        return true
    }

    /// Flips bits of one byte on the disk. Returns `false` if the file has no such byte.
    @discardableResult
    package func flipBits(_ mask: UInt8, in path: String, at offset: UInt64) -> Bool {
        guard let file = self.tree.file(path), offset < file.content.sizeBytes else {
            return false
        }
        file.content.flip(mask, at: offset)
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
        return offset
    }
}
