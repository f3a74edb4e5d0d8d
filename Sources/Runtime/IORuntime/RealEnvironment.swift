import CLinux
import Glibc
import Primitives
import Synchronization

/// The production `Environment`: epoll loops, thread pools, and the machine's files and clocks. See
/// `ops/reference/kernel.md` for what it needs from the kernel.
public final class RealEnvironment: Environment {
    /// Longer log lines are truncated. This is PIPE_BUF, the size up to which pipe writes are
    /// atomic.
    private static let logLineBytes = 4096

    private let epollLoops: [EpollLoop]
    private let pools = Mutex<[BlockingLane: BlockingPool]>([:])
    private let computeThreads: FairBudget
    private let listeners = ListenerRegistry()
    private let droppedLogLines = Mutex(0)

    public let files: any FileSystem = PosixFileSystem()
    public let names = NameCache()
    public let usesWeakPasswordHashes: Bool
    public var loops: [any EventLoop] { self.epollLoops }
    public let loopRoles: LoopRoles

    /// - Parameters:
    ///   - loopCount: The number of client loops.
    ///   - separatesRoles: Whether Raft and the other `LoopRoles` get further loops, as in a node.
    public init(
        loopCount: Int = 2, separatesRoles: Bool = false, usesWeakPasswordHashes: Bool = false
    ) {
        invariant(loopCount > 0, "an environment needs at least one loop")
        self.usesWeakPasswordHashes = usesWeakPasswordHashes
        // Writing to a closed connection should fail the call, not kill the process.
        _ = holdfast_ignore_signal(SIGPIPE)
        let clients = (0..<loopCount).map { EpollLoop(name: "client-\($0)") }
        if separatesRoles {
            let own = ["raft", "background", "admin", "watchdog"].map { EpollLoop(name: $0) }
            let bulk = (0..<(loopCount + 1) / 2).map { EpollLoop(name: "bulk-\($0)") }
            self.epollLoops = own + bulk + clients
            self.loopRoles = LoopRoles(
                clients: clients, bulk: bulk, background: own[1], admin: own[2], watchdog: own[3])
        } else {
            self.epollLoops = clients
            self.loopRoles = LoopRoles(sharing: clients)
        }
        self.computeThreads = FairBudget(
            capacity: max(BlockingLane.computeThreads, loopCount),
            reserve: BlockingLane.reserveComputeThreads)
        for lane in BlockingLane.allCases { _ = self.pool(of: lane) }
    }

    /// Returns a lane's pool, whose threads start on first use.
    private func pool(of lane: BlockingLane) -> BlockingPool {
        self.pools.withLock { pools in
            if let pool = pools[lane] { return pool }
            // The lanes that compute or checksum grow with the loops, and so with the machine.
            let extra = max(0, self.loopRoles.clients.count - BlockingLane.computeThreads)
            var count = lane.threadCount + (lane == .handshake || lane == .compute ? extra : 0)
            if case .chunkDisk = lane { count += min(extra, BlockingLane.maxExtraDiskThreads) }
            let pool = BlockingPool(name: lane.name, threadCount: count)
            pools[lane] = pool
            return pool
        }
    }

    public func watchLoops(reporting report: @escaping @Sendable (Stall) -> Void) {
        let watchdog = Watchdog(loops: self.epollLoops, listeners: self.listeners)
        let loop = self.loopRoles.watchdog
        loop.spawn { await watchdog.run(on: loop, report: report) }
    }

    /// Closes all sockets and stops all threads. Tasks never resume, so use this only in tests.
    public func stop() {
        for loop in self.epollLoops { loop.stop() }
        for pool in self.pools.withLock({ $0 }).values { pool.stop() }
    }

    public var now: Instant { Instant(nanoseconds: holdfast_monotonic_time()) }
    public var wallClock: Timestamp { Timestamp(milliseconds: holdfast_wall_time()) }

    /// The second number in `statm`, in pages. See proc(5). Reading it never blocks.
    public var residentBytes: UInt64? {
        let fields = ProgramEnvironment.kernelText("/proc/self/statm")?.splitBytes(separator: " ")
        return fields?.dropFirst().first.flatMap { UInt64($0) }.map { $0 * UInt64(getpagesize()) }
    }

    public func releaseFreeMemory() {
        // Ageing the idle buffers by their whole lifetime makes the pool release all of them.
        AlignedBufferPool.shared.tick(AlignedBufferPool.maxIdleTime)
        holdfast_release_free_memory()
    }

    public func randomBytes(_ count: Int) -> [UInt8] { Self.randomBytes(count) }

    public static func randomBytes(_ count: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            guard let base = buffer.baseAddress else { return }
            let result = holdfast_random(base, count)
            invariant(result == 0, "getrandom failed (errno \(-result))")
            initialized = count
        }
    }

    public func openFolder(_ path: String) throws(FileError) -> any FolderTree {
        try PosixFolderTree(path)
    }

    public func blocking<Value: Sendable>(
        _ lane: BlockingLane, _ work: @escaping @Sendable () -> Value
    ) async -> Value {
        let pool = self.pool(of: lane)
        if lane == .compute { return await pool.run(work, within: self.computeThreads) }
        return await pool.run(work)
    }

    public func startBlocking<Value: Sendable>(
        _ lane: BlockingLane, orOn loop: any EventLoop, _ work: @escaping @Sendable () -> Value,
        then done: @escaping @Sendable (Value) -> Void
    ) {
        invariant(lane != .compute, "computation waits for its tenant's turn")
        self.pool(of: lane).submit { done(work()) }
    }

    /// Pauses the work inside `blocking`, for a system call that can't wait with a timeout.
    public func blockThread(milliseconds: UInt32) { usleep(milliseconds * 1_000) }
}

// MARK: - Network

extension RealEnvironment {
    public func connect(
        to address: SocketAddress, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> any ByteStream {
        let loop = self.ours(loop)
        guard let numeric = NumericAddress(address) else { throw .unknownHost(address.host) }
        return try await loop.run { () async throws(StreamError) -> TCPStream in
            try await TCPStream.connect(to: numeric, named: address, on: loop, deadline: deadline)
        }
    }

    public func connect(
        toSocket path: String, on loop: any EventLoop
    ) async throws(StreamError) -> any ByteStream {
        try await UnixSocket(at: path, self).connect(on: loop)
    }

    public func resolve(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String] {
        try await self.resolve(host, within: NameLookup.outbound, on: loop, deadline: deadline)
    }

    public func resolveConfigured(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String] {
        try await self.resolve(host, within: NameLookup.ofPeers, on: loop, deadline: deadline)
    }

    private func resolve(
        _ host: String, within budget: FairBudget, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String] {
        let (loop, name) = (self.ours(loop), SocketAddress(host: host, port: 0))
        if let numeric = NumericAddress(name) { return [numeric.text.host] }
        return try await loop.run { () async throws(StreamError) -> [String] in
            try await NameLookup.addresses(
                of: name, within: budget, on: loop, deadline: deadline
            )
            .map(\.text.host)
        }
    }

    /// Listens on an IP address. Host names are rejected, because resolving one could block or
    /// yield several addresses. `::` stands for all addresses, also on a machine without IPv6.
    public func listen(
        on address: SocketAddress, loop: any EventLoop
    ) throws(StreamError) -> any Listener {
        do throws(StreamError) {
            return try TCPListener(on: address, loop: self.ours(loop), registry: self.listeners)
        } catch {
            guard address.host == "::", case .system(_, let code) = error,
                [EAFNOSUPPORT, EPERM, ENOSYS].contains(code)
            else { throw error }
            let all = SocketAddress(host: "0.0.0.0", port: address.port)
            return try self.listen(on: all, loop: loop)
        }
    }

    func ours(_ loop: any EventLoop) -> EpollLoop {
        for ours in self.epollLoops where ours === loop { return ours }
        brokenInvariant("the loop belongs to another environment")
    }
}

// MARK: - Logging and exit

extension RealEnvironment {
    /// Writes a line to standard error with one write(2). If that would block, the line is dropped,
    /// and the next line that is written reports the number dropped.
    public func log(_ line: String) {
        self.droppedLogLines.withLock { dropped in
            guard holdfast_is_writable(STDERR_FILENO) else {
                dropped += 1
                return
            }
            var bytes = Array(line.utf8.prefix(Self.logLineBytes - 1))
            bytes.append(UInt8(ascii: "\n"))
            if dropped > 0 {
                let note = Array("dropped \(dropped) log lines\n".utf8)
                dropped = 0
                if note.count + bytes.count <= Self.logLineBytes { bytes = note + bytes }
            }
            _ = Glibc.write(STDERR_FILENO, bytes, bytes.count)
        }
    }

    private static let isExitWatched = Atomic(false)

    public func prepareForHungExit() {
        guard !Self.isExitWatched.exchange(true, ordering: .relaxed) else { return }
        PosixThread.start(name: "exit-watch") { holdfast_watch_exit() }
    }

    public func terminate(status: Int32, reason: String) -> Never {
        // The write blocks if nobody reads the pipe, or the log is on a disk that hangs.
        PosixThread.start(name: "exit-timer") {
            Glibc.sleep(2)
            _exit(status)
        }
        Terminal.write("error: \(reason)\n", to: .errors)
        // exit(3) would run its handlers while other threads are still working.
        _exit(status)
    }

    /// Runs a program's `main` on the first loop of a new environment, and exits with its result.
    /// Output buffered by `print` is lost, so write through `Terminal`.
    public static func run(
        loopCount: Int = 2, separatesRoles: Bool = false, usesWeakPasswordHashes: Bool = false,
        _ main: @escaping @Sendable (RealEnvironment) async -> Int32
    ) -> Never {
        if let call = holdfast_prepare_kernel() {
            Terminal.write(
                "error: the system call \(String(cString: call)) is not available. Use Linux 4.4 "
                    + "or later, and allow the call in any seccomp profile\n", to: .errors)
            _exit(1)
        }
        let environment = RealEnvironment(
            loopCount: loopCount, separatesRoles: separatesRoles,
            usesWeakPasswordHashes: usesWeakPasswordHashes)
        environment.epollLoops[0].spawn { _exit(await main(environment)) }
        while true { pause() }
    }
}
