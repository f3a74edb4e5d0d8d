import IORuntime
import Primitives

/// A simulated machine, with an address, clocks, disks, and at most one running process.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedNode: @unchecked Sendable {
    /// A process's exit through `Environment.terminate`.
    package struct Termination: Equatable, Sendable {
        package let status: Int32
        package let reason: String
        /// Whether the process had met a `DiskError`.
        package let followsDiskError: Bool
    }

    package let name: String
    package let host: String
    /// The disk of the root file system.
    package let disk: SimulatedDisk
    package private(set) var chunkDisks: [SimulatedDisk] = []
    package var disks: [SimulatedDisk] { [self.disk] + self.chunkDisks }
    package var durations = WorkDurations()
    /// Whether the machine has what its sandboxed processes need.
    package var hasTools = true
    /// How many sandboxed processes the machine has started.
    package internal(set) var isolatedCount = 0

    /// Whether the machine has power, which it lacks between `powerCut` and `restart`.
    package private(set) var hasPower = true

    package private(set) var powerCutCount = 0

    /// Whether the machine is frozen: its process runs no jobs, and its kernel sends no packets.
    package private(set) var isPaused = false

    /// The exits of the machine's processes, oldest first.
    package private(set) var terminations: [Termination] = []

    var onExitAfterDiskError: () -> Void = {}

    private(set) var clock: NodeClock
    /// The index in `Simulator.nodes`.
    package let index: Int

    let simulator: Simulator
    private let loopCount: Int
    private var process: SimulatedEnvironment?
    private var generator: SeededGenerator

    /// The wall clock at the start of a simulation: 2026-01-01T00:00:00Z.
    package static let firstWallClock = Timestamp(milliseconds: 1_767_225_600_000)

    init(
        _ simulator: Simulator, name: String, host: String, index: Int, loopCount: Int,
        capacityBytes: UInt64, _ generator: SeededGenerator
    ) {
        invariant(loopCount > 0, "a process needs a loop")
        self.simulator = simulator
        self.name = name
        self.host = host
        self.index = index
        self.loopCount = loopCount
        self.generator = generator
        self.disk = SimulatedDisk(capacityBytes: capacityBytes, self.generator.branch())
        self.clock = NodeClock(
            start: Self.randomBootTime(&self.generator), wall: Self.firstWallClock)
    }

    /// The current process, or the most recent one.
    package var environment: SimulatedEnvironment {
        guard let process = self.process else { brokenInvariant("the machine was never started") }
        return process
    }

    package var isRunning: Bool { self.process?.isAlive == true }

    /// Starts a new process, and powers the machine on if necessary. Peers of the previous process
    /// get a reset in response to their next packet.
    @discardableResult
    package func restart() -> SimulatedEnvironment {
        invariant(!self.isRunning, "a machine runs one process at a time")
        self.simulator.note(self.name, "start")
        return self.start()
    }

    /// The files as another program sees them; compare `openFolder`.
    package var externalFiles: SimulatedFileSystem {
        SimulatedFileSystem(self.simulator, self, isExternal: true)
    }

    /// The directory in which chunk disks are mounted, as 1, 2 and so on.
    package static let mountDirectory = "/disks"

    /// Mounts an empty disk at the next path.
    @discardableResult
    package func addDisk(
        capacityBytes: UInt64, conditions: DiskConditions = DiskConditions()
    ) -> SimulatedDisk {
        let path = "\(Self.mountDirectory)/\(self.chunkDisks.count + 1)"
        do throws(FileError) {
            try self.externalFiles.makeDirectoryDurably(path)
        } catch { brokenInvariant("cannot create a mount point: \(error)") }
        let disk = SimulatedDisk(capacityBytes: capacityBytes, self.generator.branch())
        (disk.conditions, disk.mountPoint, disk.onError) = (conditions, path, self.disk.onError)
        self.chunkDisks.append(disk)
        return disk
    }

    /// Whether anything was created in a mount point while its disk wasn't mounted.
    package var hasWrittenToUnmountedPath: Bool {
        self.chunkDisks.indices.contains {
            self.disk.tree.directory("\(Self.mountDirectory)/\($0 + 1)")?.names.isEmpty == false
        }
    }

    /// Opens a folder as another program on the machine, which needs no `Environment.blocking`.
    /// The folder and its open files become unusable when the machine's process dies.
    package func openFolder(_ path: String) throws(FileError) -> SimulatedFolderTree {
        try SimulatedFolderTree(self.externalFiles, path)
    }

    /// Frees the machine's resources; see `Simulator.discard`.
    func discard() {
        self.process?.die()
        self.process = nil
        self.onExitAfterDiskError = {}
        for disk in self.disks { disk.discard() }
    }

    @discardableResult
    func start() -> SimulatedEnvironment {
        self.simulator.confine()
        if !self.hasPower {
            self.hasPower = true
            self.clock.restart(from: Self.randomBootTime(&self.generator), at: self.simulator.now)
        }
        self.isPaused = false
        let process = SimulatedEnvironment(
            self.simulator, self, loopCount: self.loopCount, self.generator.branch())
        self.process = process
        self.disk.onCrashPoint = { [unowned self] in self.crash(by: $0) }
        self.disk.onError = { [unowned self] in self.simulator.note(self.name, $0) }
        self.disk.onStep = { [unowned self] step in self.survives(step) }
        self.simulator.network.pathsChanged()
        return process
    }

    /// Returns an arbitrary origin, to expose code that compares the clocks of two machines.
    private static func randomBootTime(_ generator: inout SeededGenerator) -> Instant {
        Instant(nanoseconds: UInt64(1 + generator.below(1 << 50)))
    }
}

// MARK: - Faults

extension SimulatedNode {
    /// Kills the process, like SIGKILL. Its tasks never run again, its connections close and its
    /// locks are released. Its file writes remain, synced or not.
    package func crash() {
        guard let process = self.process, process.isAlive else { return }
        self.simulator.note(self.name, "killed")
        process.die()
        self.isPaused = false
        self.simulator.network.processDied(process)
        for disk in self.disks { disk.processDied() }
    }

    /// Cuts the power. Peers receive nothing, not even a FIN. A random part of the unsynced data
    /// survives.
    package func powerCut() {
        guard self.hasPower else { return }
        self.simulator.note(self.name, "power cut")
        self.process?.die()
        self.isPaused = false
        self.hasPower = false
        self.powerCutCount += 1
        self.simulator.network.lostPower(self)
        for disk in self.disks { disk.processDied() }
        for disk in self.disks { disk.powerCut() }
    }

    func crash(by kind: CrashKind) {
        if kind == .killed { self.crash() } else { self.powerCut() }
    }

    /// Replaces the disks with empty ones. The process must be dead.
    package func loseDisk() {
        invariant(!self.isRunning, "the process is dead before its disk is lost")
        self.simulator.note(self.name, "disk lost")
        for disk in self.disks { disk.discard() }
    }

    /// Takes an atomic snapshot of the root disk. The process may be running.
    package func snapshotDisk() -> DiskSnapshot {
        self.simulator.note(self.name, "disk snapshot taken")
        return self.disk.snapshot()
    }

    /// Kills the process, and leaves the disk as a kill at the time of `snapshot` would have.
    package func restoreDisk(_ snapshot: DiskSnapshot) {
        self.crash()
        self.simulator.note(self.name, "disk snapshot restored")
        self.disk.restore(snapshot)
    }

    /// Schedules a crash in the middle of I/O, after `count` more disk operations.
    package func die(_ kind: CrashKind, afterDiskOperations count: Int) {
        self.disk.crashPoint = (operations: count, kind: kind)
    }

    /// Freezes the whole machine, like a paused virtual machine. Its clocks keep running.
    package func pause() {
        guard self.isRunning, !self.isPaused else { return }
        self.simulator.note(self.name, "paused")
        self.isPaused = true
    }

    package func resume() {
        guard self.isPaused else { return }
        self.simulator.note(self.name, "resumed")
        self.isPaused = false
        self.process?.resumeHeld()
        self.simulator.network.pathsChanged()
    }

    func terminated(_ environment: SimulatedEnvironment, status: Int32, reason: String) {
        guard environment.isAlive else { return }
        self.simulator.note(self.name, "exited with status \(status): \(reason)")
        let followsDiskError = self.disk.hasFailedProcess
        self.terminations.append(
            Termination(status: status, reason: reason, followsDiskError: followsDiskError))
        if self.simulator.exitsSilently { self.powerCut() } else { self.crash() }
        if followsDiskError { self.onExitAfterDiskError() }
        if !self.simulator.allowsTermination {
            self.simulator.fail(.terminated(node: self.name, status: status, reason: reason))
        }
    }

    /// Makes the clocks run fast or slow from now on. Pending timers keep their due times.
    package func setClockDrift(partsPerMillion: Int64) {
        self.simulator.note(self.name, "clock drifts by \(partsPerMillion) ppm")
        self.clock.setDrift(partsPerMillion, at: self.simulator.now)
    }

    /// Moves the wall clock forward or back.
    package func jumpWallClock(by span: Duration) {
        let milliseconds = span.wholeNanoseconds / 1_000_000
        self.simulator.note(self.name, "wall clock jumps by \(milliseconds) ms")
        self.clock.jumpWall(by: span)
    }

    /// Resets the wall clock to the true time, as NTP would.
    package func correctWallClock() {
        self.simulator.note(self.name, "wall clock corrected")
        self.clock.correctWall(start: Self.firstWallClock, at: self.simulator.now)
    }
}

/// How a machine crashes: only its process dies, or it also loses its page cache.
package enum CrashKind: Sendable, Equatable {
    case killed
    case powerCut
}
