// IORuntime is the interface between Holdfast and the operating system. Start with the protocols
// `Environment`, `EventLoop`, `ByteStream`, `FileSystem` and `FolderTree`, which the simulator also
// implements. `RealEnvironment` implements them on Linux, with `EpollLoop` as the executor for
// tasks and `BlockingPool` for disk I/O.

import Primitives

/// A node's only interface to the outside world: time, randomness, network, files and blocking
/// work. Code written against it runs unchanged in the deterministic simulator.
///
/// `RealEnvironment` implements it with epoll loops and threads. The simulator uses one seeded run
/// queue for all nodes.
public protocol Environment: AnyObject, Sendable {
    /// The event loops that tasks run on. There is at least one.
    var loops: [any EventLoop] { get }

    /// Which of `loops` does what.
    var loopRoles: LoopRoles { get }

    /// Starts the watchdog, which calls `report` on its own loop. Simulated loops never stall.
    func watchLoops(reporting report: @escaping @Sendable (Stall) -> Void)

    /// The monotonic clock.
    var now: Instant { get }

    /// The wall clock, which may jump.
    var wallClock: Timestamp { get }

    /// The resident memory of the process, or `nil` if it is unknown.
    var residentBytes: UInt64? { get }

    /// Returns the allocator's free memory to the system. Blocking.
    func releaseFreeMemory()

    /// Arranges that the process's ports and locks are released when it exits or is killed, even if
    /// a call on a `chunkDisk` lane never returns. That lane's locks last as long as the call.
    func prepareForHungExit()

    /// Returns cryptographically secure random bytes. In simulation they come from the seed.
    ///
    /// They differ after a memory snapshot is restored, so draw them when needed, never in advance.
    func randomBytes(_ count: Int) -> [UInt8]

    /// Whether new passwords are hashed at the lowest cost. Only tests and the simulator do that.
    var usesWeakPasswordHashes: Bool { get }

    /// Runs `work` on a thread that may block, and resumes the caller on its own loop. The
    /// simulator runs it inline after a seeded delay.
    func blocking<Value: Sendable>(
        _ lane: BlockingLane, _ work: @escaping @Sendable () -> Value
    ) async -> Value

    /// Like `blocking`, but passes the result to `done`, which must not block. That runs on the
    /// same thread, so no loop needs to wake. Without real threads, it runs on `loop`.
    ///
    /// - Precondition: `lane` isn't `.compute`, where work must wait for its tenant's turn.
    func startBlocking<Value: Sendable>(
        _ lane: BlockingLane, orOn loop: any EventLoop, _ work: @escaping @Sendable () -> Value,
        then done: @escaping @Sendable (Value) -> Void
    )

    /// The file system. Call it inside `blocking`.
    var files: any FileSystem { get }

    /// Opens a user's existing folder. Call it inside `blocking`.
    func openFolder(_ path: String) throws(FileError) -> any FolderTree

    /// Opens a TCP connection to an IP address on `loop`, with TCP_NODELAY. For a host name, see
    /// `NameCache`.
    ///
    /// - Throws: `StreamError.refused`, `.unreachable` or `.deadlineExceeded` if that fails.
    func connect(
        to address: SocketAddress, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> any ByteStream

    /// Connects to the Unix socket at an absolute path, without waiting.
    ///
    /// - Throws: `StreamError` if no process listens, or the environment has no such sockets.
    func connect(
        toSocket path: String, on loop: any EventLoop
    ) async throws(StreamError) -> any ByteStream

    /// Returns the IP addresses of a host name, or an address in its canonical form.
    ///
    /// - Throws: `StreamError.unknownHost` or `.deadlineExceeded` if that fails.
    func resolve(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String]

    /// Like `resolve`, for the names of nodes and of the operator's servers. These lookups have
    /// their own threads, which the names that users choose can't use up.
    func resolveConfigured(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String]

    /// The results of those lookups.
    var names: NameCache { get }

    /// Listens for TCP connections on `loop`. Several loops may listen on one address, and the
    /// kernel distributes connections among them. Port 0 picks a free port.
    ///
    /// - Throws: `StreamError.addressInUse` if another process or environment has the address.
    func listen(
        on address: SocketAddress, loop: any EventLoop
    ) throws(StreamError) -> any Listener

    /// Processes untrusted input in a sandboxed child process with resource limits.
    func isolate(_ work: IsolatedWork, by deadline: Instant) async -> IsolatedResult

    /// Writes a log line. It never fails or blocks for long.
    func log(_ line: String)

    /// Exits immediately with `status`, for errors after which continuing could lose data. It is
    /// `async` because a simulated process cannot exit; its caller is suspended forever instead.
    func terminate(status: Int32, reason: String) async -> Never
}

/// Exits the process after an error that makes it unsafe to continue. The code that starts the node
/// supplies it, and can record the failure first.
public typealias FatalExit = @Sendable (_ status: Int32, _ reason: String) async -> Never

/// The queues for blocking work. A lane has several threads, so a caller that needs ordering must
/// wait for each job before submitting the next.
public enum BlockingLane: Hashable, Sendable, CaseIterable {
    /// The lanes that every process has.
    public static let allCases: [Self] = [
        .disk, .cache, .metadata, .lookup, .scan, .search, .handshake, .log, .compute,
    ]

    /// I/O on files, but never on a running node's chunk disks.
    case disk
    /// I/O on one chunk disk, which may hang without harm to the others.
    case chunkDisk(Int)
    /// I/O on the disk cache, whose device may hang without harm to anything else.
    case cache
    /// I/O on a backup destination, which may hang too.
    case backup
    /// Reading the GeoIP database, whose disk may hang too.
    case geoIP
    /// I/O on metadata, which must not queue behind chunks on a slow disk.
    case metadata
    /// Queries of a few rows. However many there are, they must not delay applying the log.
    case lookup
    /// Queries that scan many rows. However slow they are, they must not delay applying the log.
    case scan
    /// Searches, which must not delay listings.
    case search
    /// The key exchanges and signatures of TLS, which anybody can ask for.
    case handshake
    /// Synced writes of the Raft log, which must never queue behind other work.
    case log
    /// CPU-heavy work, such as hashing and encrypting large bodies. Tenants take turns.
    case compute
}

/// A thread that runs tasks one job at a time, and waits for sockets and timers in between. Use it
/// as an actor's `unownedExecutor`, and start tasks on it with `spawn`.
public protocol EventLoop: TaskExecutor, SerialExecutor {
    /// Suspends the caller for `span`.
    ///
    /// - Throws: `CancellationError` as soon as the task is cancelled.
    func sleep(for span: Duration) async throws

    /// Calls `action` on this loop at `deadline`, and again at each time that it returns.
    func startTimer(
        at deadline: Instant, _ action: @escaping @Sendable () -> Instant?
    ) -> any LoopTimer

    var now: Instant { get }

    /// Whether the running step has taken so long that new work should go to another loop.
    var isStalled: Bool { get }
}

extension EventLoop {
    public var isStalled: Bool { false }

    /// Starts a task that runs on this loop, as do its child tasks.
    ///
    /// Always use this instead of `Task`. Other tasks run on the global pool, which escapes the
    /// simulator and costs two thread switches per wakeup.
    ///
    /// - Parameters:
    ///   - context: On whose behalf the task works.
    ///   - isShared: Whether other tenants may depend on it, so that its steps must not wait.
    @discardableResult
    public func spawn(
        for context: TenantContext = .system, isShared: Bool = false,
        _ work: @escaping @Sendable () async -> Void
    ) -> SpawnedTask {
        guard context !== TenantContext.system else {
            return SpawnedTask(on: self, for: context, work)
        }
        let account = LoopAccount(context, on: self)
        account.isShared = isShared
        return account.spawn(for: context, work)
    }
}

/// A handle to a task started with `spawn`.
public struct SpawnedTask: Sendable {
    let task: Task<Void, Never>

    init(
        on executor: any TaskExecutor, for context: TenantContext,
        _ work: @escaping @Sendable () async -> Void
    ) {
        let start = { Task(executorPreference: executor) { await work() } }
        self.task =
            context === TenantContext.current
            ? start() : TenantContext.$current.withValue(context, operation: start)
    }

    public func cancel() { self.task.cancel() }
    /// Waits for the task to finish.
    public func finished() async { await self.task.value }
}

extension Environment {
    public var loopRoles: LoopRoles { LoopRoles(sharing: self.loops) }
    public func watchLoops(reporting report: @escaping @Sendable (Stall) -> Void) {}
    public var residentBytes: UInt64? { nil }
    public var usesWeakPasswordHashes: Bool { false }
    public func releaseFreeMemory() {}
    public func prepareForHungExit() {}

    public func connect(
        toSocket path: String, on loop: any EventLoop
    ) async throws(StreamError) -> any ByteStream {
        throw .refused(SocketAddress(host: path, port: 0))
    }

    public func resolveConfigured(
        _ host: String, on loop: any EventLoop, deadline: Instant
    ) async throws(StreamError) -> [String] {
        try await self.resolve(host, on: loop, deadline: deadline)
    }

    public func startBlocking<Value: Sendable>(
        _ lane: BlockingLane, orOn loop: any EventLoop, _ work: @escaping @Sendable () -> Value,
        then done: @escaping @Sendable (Value) -> Void
    ) {
        loop.spawn { done(await self.blocking(lane, work)) }
    }

    /// Runs throwing work on a thread that may block, and rethrows its error.
    public func blocking<Value: Sendable, Failure: Error>(
        _ lane: BlockingLane, throwing work: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await self.blocking(lane) {
            do throws(Failure) { return .success(try work()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// Runs file operations in the lane `.disk`.
    public func withFiles<Value: Sendable>(
        _ work: @escaping @Sendable (any FileSystem) throws -> Value
    ) async throws -> Value {
        let files = self.files
        return try await self.blocking(.disk, throwing: { try work(files) })
    }

    /// Parses or hashes bytes, off the event loop unless they are too few to delay it.
    public func process<Value: Sendable>(
        _ bytes: [UInt8], with work: @escaping @Sendable ([UInt8]) throws -> Value
    ) async throws -> Value {
        guard bytes.count > 64 << 10 else { return try work(bytes) }
        return try await self.blocking(.compute, throwing: { try work(bytes) })
    }

    /// Returns 64 bits of `randomBytes`.
    public func randomNumber() -> UInt64 {
        self.randomBytes(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
