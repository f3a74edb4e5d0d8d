import ChunkProtocol
import Health
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// One disk of a `DiskSet`: its state, and the gate through which all calls reach its store.
/// `DiskSupervisor` opens, probes and closes it.
package final class ChunkDisk: Sendable {
    /// The age of a call at which puts go to other disks.
    static let stallTimeout = Duration.seconds(2)
    /// The age of a call at which the disk is offline.
    static let hangTimeout = Duration.seconds(15)
    /// How long a disk has to recover from an error before its chunks count as lost.
    private static let errorTimeout = Duration.seconds(5)

    struct Caller {
        let leavesOnStall: Bool
        let abandon: @Sendable () -> Void
    }

    struct State {
        var entry: DiskList.Entry
        /// Where the disk was found, which may be another disk's path.
        var path: String
        var store: ChunkStore?
        /// Why there is no store, or `nil` while it is being opened.
        var cause: String?
        /// Whether the cause is an error, as opposed to a missing marker.
        var isBroken = false
        var isStalled = false
        var isHung = false
        /// Whether the disk has been unavailable for so long that its chunks count as missing.
        var isLost = false
        var downtime = Duration.zero
        /// Whether the disk failed or was lost, so that other disks may have its chunks too.
        var isSuspect = false
        /// The chunks to delete here if another disk has them intact.
        var possibleDuplicates: [InventoryRow] = []
        /// The chunks that couldn't be moved off a read-only disk, because reading them failed.
        var unreadable: Set<ChunkName> = []
        /// Whether the disk came without an index, and hasn't been open yet.
        var isNew = false
        /// The segments that have yet to be indexed, while it opens.
        var segmentsLeft: Int?
        var needsWriteProbe = false
        var isClosed = false
        /// The last measurement, if the store has been open.
        var status: StoreStatus?
        /// The calls in the store, including those whose callers have left.
        var calls = 0
        var puts = 0
        var nextCall = 0
        var callers: [Int: Caller] = [:]

        var isOnline: Bool { self.store != nil && !self.isHung }
        var isReadOnly: Bool { self.store?.files.isReadOnly == true }
        /// Whether it takes no chunks, and hands its own to the other disks.
        var isDraining: Bool { self.entry.isDraining || self.isReadOnly }
    }

    package let id: String
    let lane: DiskLane
    let state: Mutex<State>
    private let loop: any EventLoop
    private let logger: Logger

    package var path: String { self.state.withLock { $0.path } }
    package var isOnline: Bool { self.state.withLock { $0.isOnline } }
    package var isDraining: Bool { self.state.withLock { $0.isDraining } }

    init(_ entry: DiskList.Entry, lane: DiskLane, loop: any EventLoop, logger: Logger) {
        (self.id, self.lane, self.loop, self.logger) = (entry.id, lane, loop, logger)
        self.state = Mutex(State(entry: entry, path: entry.path))
    }

    /// Calls the store. Returns `nil` if the disk is offline, or hangs; `work` may then still run.
    ///
    /// - Parameter leavesOnStall: Gives up early, for a caller that has an alternative.
    package func run<Value: Sendable>(
        leavesOnStall: Bool = false, _ work: @escaping @Sendable (ChunkStore) async -> Value
    ) async -> Value? {
        await self.call(leavesOnStall: leavesOnStall) { store, finish in
            self.loop.spawn { finish(await work(store)) }
        }
    }

    /// Like `run`, for work that goes straight to a thread of the disk, and from there back to the
    /// caller. The call ends on that thread: if it ended on the caller's loop, a stalled request
    /// would make a finished read look like a hung disk.
    func runBlocking<Value: Sendable>(
        _ work: @escaping @Sendable (ChunkStore) -> Value
    ) async -> Value? {
        await self.call(leavesOnStall: false) { store, finish in
            self.lane.start(orOn: self.loop, { work(store) }, then: finish)
        }
    }

    /// Admits a call, and waits until `start` has passed its result on, or the disk is given up.
    private func call<Value: Sendable>(
        leavesOnStall: Bool,
        _ start: (ChunkStore, _ finish: @escaping @Sendable (Value) -> Void) -> Void
    ) async -> Value? {
        await withUnsafeContinuation { (answer: UnsafeContinuation<Value?, Never>) in
            let admitted = self.state.withLock { state -> (ChunkStore, Int)? in
                guard let store = state.store, !state.isHung, !(leavesOnStall && state.isStalled)
                else { return nil }
                state.calls += 1
                state.nextCall += 1
                state.callers[state.nextCall] = Caller(leavesOnStall: leavesOnStall) {
                    answer.resume(returning: nil)
                }
                return (store, state.nextCall)
            }
            guard let (store, call) = admitted else { return answer.resume(returning: nil) }
            start(store) { value in
                let isAwaited = self.state.withLock { state in
                    state.calls -= 1
                    return state.callers.removeValue(forKey: call) != nil
                }
                if isAwaited { answer.resume(returning: value) }
            }
        }
    }

    /// Calls the store on this thread, unless the disk is offline or stalled. `work` mustn't block.
    func runNow<Value>(_ work: (ChunkStore) -> Value?) -> Value? {
        let store = self.state.withLock { state -> ChunkStore? in
            guard state.isOnline, !state.isStalled else { return nil }
            state.calls += 1
            return state.store
        }
        guard let store else { return nil }
        defer { self.state.withLock { $0.calls -= 1 } }
        return work(store)
    }

    /// Further duplicates stay until their chunks are deleted, or a scrub finds them corrupt.
    private static let maxPossibleDuplicates = 1_024

    /// Has a chunk deleted from this disk in the background, if another one has it intact.
    package func deleteIfDuplicate(_ row: InventoryRow) {
        self.state.withLock {
            if $0.possibleDuplicates.count < Self.maxPossibleDuplicates {
                $0.possibleDuplicates.append(row)
            }
        }
    }

    /// Takes the store out of service, and logs a new cause.
    func takeOffline(_ cause: String, isBroken: Bool) {
        let isNew = self.state.withLock { state in
            defer { (state.store, state.cause, state.isBroken) = (nil, cause, isBroken) }
            return state.cause != cause
        }
        if isNew { self.logOffline(cause) }
    }

    private func logOffline(_ cause: String) {
        self.logger.error("a chunk disk is offline", ["path": self.path, "reason": cause])
    }

    /// Advances the time, and releases the callers of a stuck disk. Returns whether its chunks
    /// have just become lost.
    func tick(_ span: Duration, hangTimeout: Duration, absenceTimeout: Duration) -> Bool {
        let age = self.lane.tick(span)
        var leaving: [Caller] = []
        let (before, after) = self.state.withLock { state in
            let before = state
            state.isStalled = age >= Self.stallTimeout
            // An abandoned delete must finish before anybody relies on the disk's chunks again.
            state.isHung =
                age >= hangTimeout || state.isHung && (state.isStalled || state.calls > 0)
            for (call, caller) in state.callers.sorted(by: { $0.key < $1.key })
            where state.isHung || state.isStalled && caller.leavesOnStall {
                leaving.append(caller)
                state.callers[call] = nil
            }
            state.downtime = state.isOnline ? .zero : state.downtime + span
            let timeout = state.isBroken ? Self.errorTimeout : absenceTimeout
            state.isLost = !state.isOnline && (state.isLost || state.downtime >= timeout)
            if state.isLost { state.isSuspect = true }
            return (before, state)
        }
        for caller in leaving { caller.abandon() }
        if after.isHung, !before.isHung { self.logOffline(Self.hungCause) }
        if after.isOnline, before.downtime > .zero {
            self.logger.info("a chunk disk is online", ["path": after.path])
        }
        return after.isLost && !before.isLost
    }

    private static let hungCause = "it doesn't respond"

    /// Returns the current totals with the last measurement of space, less what has been stored
    /// since. Never waits for the disk.
    func status() async -> StoreStatus? {
        var (store, status) = self.state.withLock { ($0.store, $0.status) }
        if let totals = await store.take()?.totals, let measured = status {
            let added = totals.sealedBytes - min(totals.sealedBytes, measured.sealedBytes)
            status?.freeBytes = measured.freeBytes - min(measured.freeBytes, added)
            status?.chunks = totals.chunks
            status?.sealedBytes = totals.sealedBytes
        }
        return status
    }

    func report(reserveBytes: UInt64, areLossesReported: Bool) async -> NodeReport.ChunkDisk {
        let state = self.state.withLock { $0 }
        let status = await self.status()
        var report = NodeReport.ChunkDisk(path: NodeReport.text(state.path))
        report.id = self.id
        report.cause = (state.isHung ? Self.hungCause : state.cause).map(NodeReport.text)
        // A disk that was never open holds an unknown number.
        report.chunks = status?.chunks ?? 1
        report.usedBytes = status?.sealedBytes ?? 0
        report.capacityBytes = status?.diskBytes ?? 0
        if !state.isOnline {
            report.state = report.cause == nil ? .opening : .offline
            if state.isLost, areLossesReported { report.chunks = 0 }
        } else if state.isDraining {
            report.state = .draining
            if state.isReadOnly { report.cause = "it is read-only" }
            report.chunks += UInt64(state.puts)
        } else {
            report.usableBytes = max(status?.freeBytes ?? 0, reserveBytes) - reserveBytes
        }
        return report
    }
}
