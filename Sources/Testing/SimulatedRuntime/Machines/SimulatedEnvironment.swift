import IORuntime
import Primitives

/// One process on a simulated machine. A restart creates a new one on the same disk.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedEnvironment: Environment, @unchecked Sendable {
    package let node: SimulatedNode
    package private(set) var isAlive = true
    package let usesWeakPasswordHashes = true
    package let names = NameCache()

    private unowned let simulator: Simulator
    /// The loops with their concrete type, for `Simulator.spawn`.
    package private(set) var simulatedLoops: [SimulatedLoop] = []
    package private(set) var loops: [any EventLoop] = []

    let fileSystem: SimulatedFileSystem
    private var random: SeededGenerator
    /// Work deferred while the machine is paused, in order.
    private var held: [() -> Void] = []
    /// When each thread finishes its last job, in ascending order; see `WorkDurations`.
    private var busyUntil: [BlockingLane: [Instant]] = [:]
    /// The number of each lane's threads that wait for a hard or hung disk, and the work that has
    /// found none free.
    private var pools: [BlockingLane: (busyCount: Int, queue: [() -> Void])] = [:]

    init(_ simulator: Simulator, _ node: SimulatedNode, loopCount: Int, _ random: SeededGenerator) {
        self.simulator = simulator
        self.node = node
        self.random = random
        self.fileSystem = SimulatedFileSystem(simulator, node)
        self.simulatedLoops = (0..<loopCount).map { _ in simulator.makeLoop(for: self) }
        self.loops = self.simulatedLoops
    }

    package var now: Instant {
        self.simulator.confine()
        return self.node.clock.reading(at: self.simulator.now)
    }

    package var wallClock: Timestamp {
        self.simulator.confine()
        return self.node.clock.wall(at: self.simulator.now)
    }

    package func randomBytes(_ count: Int) -> [UInt8] {
        self.simulator.confine()
        return self.random.bytes(count)
    }

    package func blocking<Value: Sendable>(
        _ lane: BlockingLane, _ work: @escaping @Sendable () -> Value
    ) async -> Value {
        self.simulator.confine()
        let wait = self.node.disk.queueingDelay(lane) + self.occupyThread(of: lane)
        return await withUnsafeContinuation { continuation in
            self.simulator.schedule(after: wait, for: self) {
                self.whenRunning {
                    self.pools[lane, default: (0, [])].queue.append {
                        self.perform(work, on: lane, continuation)
                    }
                    self.startWork(of: lane)
                }
            }
        }
    }

    /// Gives a job the thread that is free first, and returns the time until the job ends.
    private func occupyThread(of lane: BlockingLane) -> Duration {
        guard let duration = self.node.durations.lanes[lane] else { return .zero }
        let now = self.simulator.now
        let threads = self.busyUntil[lane] ?? Array(repeating: now, count: lane.threadCount)
        let end = max(threads[0], now) + duration
        self.busyUntil[lane] = threads.dropFirst() + [end]
        return end - now
    }

    private func startWork(of lane: BlockingLane) {
        while let pool = self.pools[lane], pool.busyCount < lane.threadCount,
            let work = pool.queue.first
        {
            self.pools[lane]?.queue = Array(pool.queue.dropFirst())
            work()
        }
    }

    /// Runs blocking work, and delivers its result after the latency of its disk operations. If the
    /// process dies in between, the effects remain but the result is lost.
    private func perform<Value: Sendable>(
        _ work: () -> Value, on lane: BlockingLane, _ continuation: UnsafeContinuation<Value, Never>
    ) {
        let disks = self.node.disks
        for disk in disks { disk.beginMetering() }
        let value = work()
        var (cost, slowest) = (Duration.zero, SimulatedDisk?.none)
        for disk in disks {
            guard let time = disk.endMetering(at: self.simulator.now) else { continue }
            cost += time
            if disk.state == .hung || slowest == nil && disk.conditions.seekTime != nil {
                slowest = disk
            }
        }
        guard self.isAlive else { return }
        let threadCount = slowest == nil ? 0 : 1
        self.pools[lane]?.busyCount += threadCount
        let finish = { [cost] in
            _ = self.simulator.schedule(after: cost, for: self) {
                self.whenRunning {
                    continuation.resume(returning: value)
                    self.pools[lane]?.busyCount -= threadCount
                    self.startWork(of: lane)
                }
            }
        }
        if let slowest { slowest.whenResponsive(finish) } else { finish() }
    }

    /// Suspends the running blocking work for at least `span`, as a kernel may at any system call.
    /// Everything else goes on meanwhile, including this process's loops and other blocking work.
    ///
    /// Call it from a hook of `SimulatedDisk`. There is only one thread, so it traps if other work
    /// then needs a lock that this work holds.
    package func preempt(for span: Duration) {
        // A task that resumes a paused machine runs its deferred work, and can't be suspended.
        guard self.simulator.runningLoop == nil, self.node.disk.isInBlockingWork else { return }
        let meters = self.node.disks.map { ($0, $0.metered.take()) }
        self.simulator.runOthers(for: span)
        for (disk, meter) in meters { disk.metered = meter }
    }

    package var files: any FileSystem { self.fileSystem }

    package func openFolder(_ path: String) throws(FileError) -> any FolderTree {
        try SimulatedFolderTree(self.fileSystem, path)
    }

    /// Simulates sandboxed work: it returns a suffix of its input, and fails one time in 16.
    package func isolate(_ work: IsolatedWork, by deadline: Instant) async -> IsolatedResult {
        var input: [UInt8] = []
        do {
            while let piece = try await work.nextInput() { input += piece }
        } catch { return .unavailable }
        self.node.isolatedCount += 1
        // A PDF has one page, whose image is the file.
        if work.arguments.contains("page") {
            return .done(records: [Array("1".utf8)] + (work.arguments.last == "0" ? [] : [input]))
        }
        guard self.node.hasTools else { return .unsupported }
        if input.starts(with: "damaged".utf8) { return .invalidInput }
        let isKilled = self.randomBytes(1)[0] < 16
        // An empty record, and ever longer ends of the input.
        let images = [0, 100, 1_000, 10_000].map { Array(input.suffix($0)) }
        let records: [[UInt8]] =
            switch work.arguments.dropFirst().first {
            case "office" where work.arguments.last == "3": [[], Array("grid ".utf8) + input]
            case "office": [[], Array("%PDF ".utf8) + input]
            case "pdf-text", "zip-text": [[], input]
            default: images
            }
        if let duration = self.node.durations.isolated {
            do { try await self.loops[0].sleep(for: duration) } catch { return .unavailable }
            return .done(records: records)
        }
        return await self.blocking(.compute) { isKilled ? .unavailable : .done(records: records) }
    }

    package func connect(
        to address: SocketAddress, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> any ByteStream {
        self.simulator.confine()
        let attempt = ConnectAttempt(
            self.simulator.network, from: self, to: address, on: self.own(loop),
            deadline: self.time(ofReading: deadline))
        let result: Result<StreamEnd, StreamError> =
            await withUnsafeContinuation { attempt.begin($0) }
        return SimulatedStream(try result.get())
    }

    package func resolve(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String] {
        self.simulator.confine()
        let network = self.simulator.network
        let server = host.hasByteSuffix(NameServer.suffix) ? network.nameServer : .healthy
        if server != .healthy {
            let end = self.now + server.delay
            let span = max(.zero, min(end, deadline) - self.now)
            do { try await loop.sleep(for: span) } catch { throw .deadlineExceeded }
            guard end <= deadline else { throw .deadlineExceeded }
        }
        guard server != .silent, network.names[host] != [] else { throw .unknownHost(host) }
        if let addresses = network.names[host] { return addresses }
        let isMachine = network.machine(host, from: self.node) != nil
        guard isMachine || SocketAddress(host: host, port: 0).isNumeric else {
            throw .unknownHost(host)
        }
        return [host]
    }

    package func listen(
        on address: SocketAddress, loop: any EventLoop
    ) throws(StreamError) -> any Listener {
        self.simulator.confine()
        return SimulatedListener(
            try self.simulator.network.listen(on: address, for: self, loop: self.own(loop)))
    }

    package func log(_ line: String) {
        self.simulator.confine()
        guard self.isAlive else { return }
        self.simulator.note(self.node.name, line)
    }

    /// Kills this process, which fails the run unless `Simulator.allowsTermination` is set. The
    /// caller stays suspended forever, like all tasks of the process.
    package func terminate(status: Int32, reason: String) async -> Never {
        self.simulator.confine()
        self.node.terminated(self, status: status, reason: reason)
        while true {
            await withUnsafeContinuation { (_: UnsafeContinuation<Void, Never>) in }
        }
    }

    func own(_ loop: any EventLoop) -> SimulatedLoop {
        guard let loop = loop as? SimulatedLoop, loop.environment === self else {
            brokenInvariant("a stream was requested on the loop of another process")
        }
        return loop
    }
}

extension SimulatedEnvironment {
    /// Returns the virtual time at which this machine's monotonic clock reads `local`.
    func time(ofReading local: Instant) -> Instant {
        self.node.clock.time(ofReading: local, now: self.simulator.now)
    }

    /// Runs an action now, or when the machine resumes. It is dropped if the process dies first.
    func whenRunning(_ action: @escaping () -> Void) {
        guard self.isAlive else { return }
        // Earlier deferred work runs first.
        if self.node.isPaused || !self.held.isEmpty { self.hold(action) } else { action() }
    }

    func hold(_ action: @escaping () -> Void) { self.held.append(action) }

    /// Runs the deferred work from a timer, because the caller may be on a loop, which must not do
    /// blocking work.
    func resumeHeld() {
        self.simulator.schedule(after: .zero, for: self) {
            while self.isAlive, !self.node.isPaused, !self.held.isEmpty {
                self.held.removeFirst()()
            }
        }
    }

    /// Stops all jobs of this process permanently.
    func die() {
        self.isAlive = false
        self.held = []
        self.pools = [:]
        for loop in self.simulatedLoops { loop.isDead = true }
        self.simulator.loopsDied()
    }

}
