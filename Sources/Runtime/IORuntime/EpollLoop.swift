import CLinux
import Glibc
import Primitives
import Synchronization

/// The production event loop: one thread that waits in epoll(7) and runs jobs between waits.
///
/// Each *turn* waits for events, marks descriptors ready, fires timers, drains the inbox and runs
/// jobs. Jobs run after the whole batch of events, so none can close a descriptor that still has an
/// event in the batch. Events carry a slot and a generation, never a pointer.
///
/// `@unchecked Sendable`: the properties after `inbox` are accessed only on the loop's thread. The
/// same holds for `Descriptor`, `Sleep` and `NameLookup`; other threads go through `execute`.
public final class EpollLoop: EventLoop, @unchecked Sendable {
    /// The maximum number of jobs between two polls of sockets and timers.
    private static let jobsPerTurn = 256
    /// The maximum number of events per turn.
    private static let eventsPerTurn = 256
    private static let wakeupToken = UInt64.max

    /// A job, and whether it was enqueued through the serial executor (for an actor).
    ///
    /// Other jobs must not run as isolated to that executor, or they would be enqueued an extra
    /// time at every suspension.
    private struct QueuedJob {
        let job: UnownedJob
        let isIsolated: Bool
    }

    /// Work submitted by other threads. The number of tasks bounds its size.
    private struct Inbox {
        var jobs: [QueuedJob] = []
        var calls: [@Sendable () -> Void] = []
        /// Set by the loop before it waits, and cleared by the thread that wakes it. A sleeping
        /// loop then costs one system call for any number of jobs, and a busy loop none.
        var isAsleep = false
        var isEmpty: Bool { self.jobs.isEmpty && self.calls.isEmpty }
    }

    private let epoll: Int32
    private let wakeup: Int32
    private let inbox = Mutex(Inbox())

    private var waitingJobs: [QueuedJob] = []
    private var runningJobs: [QueuedJob] = []
    private var runningPosition = 0
    private var nextTurnTasks: [UnsafeContinuation<Void, Never>] = []
    private var descriptors = DescriptorTable()
    private var timers = TimerHeap()
    private var isStopping = false
    private let isolation = LoopIsolation()

    /// The number of turns so far.
    private(set) var turn: UInt64 = 0
    /// The time at the start of this turn, which timers are compared with.
    private(set) var turnTime = Instant(nanoseconds: holdfast_monotonic_time())

    /// Starts the loop's thread, which runs until `stop`.
    init(name: String) {
        self.epoll = holdfast_epoll_create()
        self.wakeup = holdfast_eventfd(false)
        invariant(
            self.epoll >= 0 && self.wakeup >= 0, "cannot create an epoll or eventfd descriptor")
        let added = holdfast_epoll_add(self.epoll, self.wakeup, Self.wakeupToken)
        invariant(added == 0, "epoll_ctl failed (errno \(-added))")
        self.waitingJobs.reserveCapacity(1024)
        self.runningJobs.reserveCapacity(1024)
        self.isolation.loop = self
        PosixThread.start(name: name) { self.run() }
    }

    deinit {
        Glibc.close(self.wakeup)
        Glibc.close(self.epoll)
    }

    /// Whether the caller is running on the loop's thread.
    var isCurrent: Bool {
        holdfast_thread_mark() == Unmanaged.passUnretained(self).toOpaque()
    }

    /// The current time. It is not cached (a read costs about 25 ns), so that it never lags behind
    /// `Environment.now`.
    public var now: Instant { Instant(nanoseconds: holdfast_monotonic_time()) }

    /// Closes all sockets and stops the thread after the current turn. The loop's tasks never
    /// resume, so use this only in tests.
    func stop() {
        self.execute { self.isStopping = true }
    }
}

// MARK: - Executor

extension EpollLoop {
    public func enqueue(_ job: consuming ExecutorJob) {
        self.enqueue(QueuedJob(job: UnownedJob(job), isIsolated: false))
    }

    public func asUnownedSerialExecutor() -> UnownedSerialExecutor {
        self.isolation.asUnownedSerialExecutor()
    }

    fileprivate func enqueueIsolated(_ job: consuming ExecutorJob) {
        self.enqueue(QueuedJob(job: UnownedJob(job), isIsolated: true))
    }

    private func enqueue(_ job: QueuedJob) {
        if self.isCurrent {
            self.waitingJobs.append(job)
        } else {
            self.send { $0.jobs.append(job) }
        }
    }

    public func checkIsolated() {
        invariant(self.isCurrent, "must run on the loop's thread")
    }

    public func isIsolatingCurrentContext() -> Bool? { self.isCurrent }

    /// Runs `call` on the loop: immediately if the caller is on it, or else in its next turn.
    func execute(_ call: @escaping @Sendable () -> Void) {
        if self.isCurrent {
            call()
        } else {
            self.send { $0.calls.append(call) }
        }
    }

    /// Runs `work` on this loop, then resumes the caller on its own executor.
    func run<Value: Sendable, Failure: Error>(
        _ work: @escaping @Sendable () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        if self.isCurrent { return try await work() }
        let task = Task(executorPreference: self) { () async -> Result<Value, Failure> in
            do throws(Failure) { return .success(try await work()) } catch {
                return .failure(error)
            }
        }
        return try await task.value.get()
    }

    /// Suspends a task of this loop until the next turn.
    func nextTurn() async {
        await withUnsafeContinuation { self.nextTurnTasks.append($0) }
    }

    private func send(_ add: (inout Inbox) -> Void) {
        let wasAsleep = self.inbox.withLock { inbox in
            add(&inbox)
            return exchange(&inbox.isAsleep, with: false)
        }
        if wasAsleep { holdfast_eventfd_add(self.wakeup, 1) }
    }
}

// MARK: - The thread

extension EpollLoop {
    private func run() {
        holdfast_set_thread_mark(Unmanaged.passUnretained(self).toOpaque())
        withUnsafeTemporaryAllocation(of: holdfast_readiness.self, capacity: Self.eventsPerTurn) {
            while !self.isStopping { self.takeTurn($0) }
        }
        // Close the sockets, so that peers see the same as if the process had exited.
        for descriptor in self.descriptors.all { descriptor.close() }
        holdfast_set_thread_mark(nil)
    }

    private func takeTurn(_ events: UnsafeMutableBufferPointer<holdfast_readiness>) {
        guard let space = events.baseAddress else { return }
        let count = holdfast_epoll_wait(
            self.epoll, space, Int32(events.count), self.nanosecondsToWait())
        invariant(count >= 0, "epoll_wait failed (errno \(-count))")
        self.turn += 1
        self.turnTime = self.now

        for event in events.prefix(Int(count)) {
            self.descriptors[event.token]?.becameReady(event.events)
        }
        while let target = self.timers.removeFirst(dueAt: self.turnTime) {
            target.timerExpired(at: self.turnTime)
        }
        self.takeInbox()
        if !self.nextTurnTasks.isEmpty {
            let tasks = self.nextTurnTasks
            self.nextTurnTasks.removeAll(keepingCapacity: true)
            for task in tasks { task.resume() }
        }
        self.runJobs()
    }

    /// Returns the epoll timeout: 0 if there is work, or -1 if no timer is set.
    private func nanosecondsToWait() -> Int64 {
        let isBusy =
            !self.waitingJobs.isEmpty || self.runningPosition < self.runningJobs.count
            || !self.nextTurnTasks.isEmpty
        if isBusy { return 0 }
        let mayWait = self.inbox.withLock { inbox in
            inbox.isAsleep = inbox.isEmpty
            return inbox.isAsleep
        }
        guard mayWait else { return 0 }
        guard let deadline = self.timers.firstDeadline else { return -1 }
        return self.now.nanoseconds(until: deadline)
    }

    private func takeInbox() {
        let taken = self.inbox.withLock { inbox -> Inbox? in
            inbox.isAsleep = false
            guard !inbox.isEmpty else { return nil }
            return exchange(&inbox, with: Inbox())
        }
        guard let taken else { return }
        self.waitingJobs.append(contentsOf: taken.jobs)
        for call in taken.calls { call() }
    }

    private func runJobs() {
        let serialExecutor = self.asUnownedSerialExecutor()
        let taskExecutor = self.asUnownedTaskExecutor()
        for _ in 0..<Self.jobsPerTurn {
            if self.runningPosition == self.runningJobs.count {
                self.runningJobs.removeAll(keepingCapacity: true)
                self.runningPosition = 0
                swap(&self.runningJobs, &self.waitingJobs)
                if self.runningJobs.isEmpty { return }
            }
            let next = self.runningJobs[self.runningPosition]
            self.runningPosition += 1
            if next.isIsolated {
                next.job.runSynchronously(isolatedTo: serialExecutor, taskExecutor: taskExecutor)
            } else {
                next.job.runSynchronously(on: taskExecutor)
            }
        }
    }
}

// MARK: - Descriptors and timers

extension EpollLoop {
    /// Registers a descriptor and returns its token, which is valid until `unwatch`.
    func watch(_ number: Int32, for descriptor: Descriptor) throws(StreamError) -> UInt64 {
        self.checkIsolated()
        let token = self.descriptors.insert(descriptor)
        let result = holdfast_epoll_add(self.epoll, number, token)
        if result < 0 {
            self.descriptors.remove(token)
            throw .system(call: "epoll_ctl", errno: -result)
        }
        return token
    }

    /// Deregisters a descriptor. Pending events for `token` are dropped.
    func unwatch(_ token: UInt64, _ number: Int32) {
        self.checkIsolated()
        self.descriptors.remove(token)
        // Closing would not remove it while a child between fork and exec shares the descriptor.
        _ = holdfast_epoll_remove(self.epoll, number)
    }

    /// Calls `target.timerExpired` in the first turn at or after `deadline`, unless the target has
    /// an earlier timer. Targets reschedule when they are called early, so postponing a deadline
    /// with every message costs nothing.
    func schedule(_ deadline: Instant, _ target: any TimerTarget) {
        self.timers.arm(target, at: deadline)
    }

    func disarm(_ target: any TimerTarget) { self.timers.disarm(target) }
}

/// The serial executor for actors on a loop. `@unchecked Sendable`: `loop` is set before this
/// object is shared. It is unowned because no job runs after its loop is gone.
private final class LoopIsolation: SerialExecutor, @unchecked Sendable {
    unowned(unsafe) var loop: EpollLoop?

    func enqueue(_ job: consuming ExecutorJob) {
        guard let loop = self.loop else { brokenInvariant("the loop is not initialized") }
        loop.enqueueIsolated(job)
    }

    func checkIsolated() { self.loop?.checkIsolated() }
    func isIsolatingCurrentContext() -> Bool? { self.loop?.isIsolatingCurrentContext() }
}
