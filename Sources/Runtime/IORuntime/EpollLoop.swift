import CLinux
import Glibc
import Primitives
import Synchronization

/// The production event loop: one thread that waits in epoll(7) and runs jobs between waits.
///
/// Each *turn* waits for events, marks descriptors ready, fires timers, drains the inbox and runs
/// jobs. Jobs run after the whole batch of events, so none can close a descriptor that still has an
/// event in the batch. Events carry a cell and a generation, never a pointer.
///
/// The jobs of a `LoopAccount` wait for their tenant's turn. All others run first, in order.
///
/// `@unchecked Sendable`: the properties after `inbox` are accessed only on the loop's thread. The
/// same holds for `Descriptor`, `Sleep` and `NameLookup`; other threads go through `execute`.
public final class EpollLoop: EventLoop, @unchecked Sendable {
    /// The maximum number of jobs between two polls of sockets and timers.
    private static let jobsPerTurn = 256
    /// The time after which a turn starts no further job of a tenant.
    private static let turnLength: Duration = .milliseconds(1)
    /// The length of a step from which the loop counts as stalled.
    private static let stallThreshold: Duration = .milliseconds(100)
    /// The maximum number of events per turn.
    private static let eventsPerTurn = 256
    /// The token of the eventfd with which other threads wake the loop.
    ///
    /// It belongs to no descriptor in the table, so its events only end the wait.
    private static let wakeupToken = UInt64.max

    /// A job, and whether it was enqueued through the serial executor (for an actor).
    ///
    /// Other jobs must not run as isolated to that executor, or they would be enqueued an extra
    /// time at every suspension.
    private struct QueuedJob {
        let job: UnownedJob
        var isIsolated = false
        var account: LoopAccount?
        /// Whose turn it waits for, if anybody's.
        var tenant: Tenant?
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

    let name: String
    let clock = StepClock()
    private let epoll: Int32
    private let wakeup: Int32
    private let inbox = Mutex(Inbox())

    /// Empty between turns. It changes places with `inbox`, so that neither has to grow anew.
    private var spareInbox = Inbox()
    private var systemJobs = Fifo<QueuedJob>()
    private var tenantJobs = StepQueue<QueuedJob>()
    /// In whose turn the running job runs.
    private var turnHolder: Tenant?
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
        self.name = name
        self.epoll = holdfast_epoll_create()
        self.wakeup = holdfast_eventfd()
        invariant(
            self.epoll >= 0 && self.wakeup >= 0, "cannot create an epoll or eventfd descriptor")
        let added = holdfast_epoll_add(self.epoll, self.wakeup, Self.wakeupToken)
        invariant(added == 0, "epoll_ctl failed (errno \(-added))")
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

    /// The loop on whose thread the caller is running, if any.
    static var current: EpollLoop? {
        holdfast_thread_mark().map { Unmanaged<EpollLoop>.fromOpaque($0).takeUnretainedValue() }
    }

    public var isStalled: Bool {
        self.clock.stepStart.map { self.now >= $0 + Self.stallThreshold } ?? false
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
        self.enqueue(QueuedJob(job: UnownedJob(job)))
    }

    func enqueue(_ job: UnownedJob, of account: LoopAccount) {
        self.enqueue(QueuedJob(job: job, account: account, tenant: account.queuingTenant))
    }

    public func asUnownedSerialExecutor() -> UnownedSerialExecutor {
        self.isolation.asUnownedSerialExecutor()
    }

    fileprivate func enqueueIsolated(_ job: consuming ExecutorJob) {
        self.enqueue(QueuedJob(job: UnownedJob(job), isIsolated: true))
    }

    private func enqueue(_ job: QueuedJob) {
        if !self.isCurrent {
            self.send { $0.jobs.append(job) }
        } else if let tenant = job.tenant {
            self.tenantJobs.append(job, of: tenant)
        } else {
            self.systemJobs.append(job)
        }
    }

    /// Returns whether the running job has used up a turn, or works in another's turn for a tenant
    /// that is over its share.
    func isStepOutOfTurn() -> Bool {
        // A system job never waits. It may be a whole simulation, whose tasks aren't this loop's.
        guard let account = self.clock.account else { return false }
        if let start = self.clock.stepStart, self.now > start + Self.turnLength { return true }
        guard let tenant = account.queuingTenant, tenant != self.turnHolder else { return false }
        return self.tenantJobs.isOverShare(tenant)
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
        self.clock.attach()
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
        guard self.systemJobs.isEmpty, self.nextTurnTasks.isEmpty else { return 0 }
        var deadline = self.timers.firstDeadline ?? .never
        if !self.tenantJobs.isEmpty {
            guard let end = self.tenantJobs.pausedUntil, end > self.turnTime else { return 0 }
            deadline = min(deadline, end)
        }
        let mayWait = self.inbox.withLock { inbox in
            inbox.isAsleep = inbox.isEmpty
            return inbox.isAsleep
        }
        guard mayWait else { return 0 }
        return deadline == .never ? -1 : self.now.nanoseconds(until: deadline)
    }

    private func takeInbox() {
        self.inbox.withLock { inbox in
            inbox.isAsleep = false
            if !inbox.isEmpty { swap(&inbox, &self.spareInbox) }
        }
        guard !self.spareInbox.isEmpty else { return }
        for job in self.spareInbox.jobs { self.enqueue(job) }
        for call in self.spareInbox.calls { call() }
        self.spareInbox.jobs.removeAll(keepingCapacity: true)
        self.spareInbox.calls.removeAll(keepingCapacity: true)
    }

    private func runJobs() {
        var (now, count) = (self.now, 0)
        let end = now + Self.turnLength
        repeat {
            while count < Self.jobsPerTurn, let job = self.systemJobs.popFirst() {
                now = self.perform(job, at: now)
                count += 1
            }
            // Even after a whole turn of system jobs, so that those can't starve the tenants.
            guard self.tenantJobs.pausedUntil ?? now <= now, let job = self.tenantJobs.popFirst()
            else { return }
            now = self.perform(job, at: now)
            count += 1
        } while count < Self.jobsPerTurn && now < end
    }

    /// Runs a job, charges its tenant, and returns when it ended.
    private func perform(_ next: QueuedJob, at start: Instant) -> Instant {
        self.clock.stepBegan(at: start)
        if let account = next.account {
            self.clock.account = account
            self.turnHolder = next.tenant
            next.job.runSynchronously(on: account.asUnownedTaskExecutor())
        } else if next.isIsolated {
            next.job.runSynchronously(
                isolatedTo: self.asUnownedSerialExecutor(),
                taskExecutor: self.asUnownedTaskExecutor())
        } else {
            next.job.runSynchronously(on: self.asUnownedTaskExecutor())
        }
        let now = self.now
        let cost = self.clock.stepEnded(at: now)
        guard let payer = next.account?.payer.tenant else { return now }
        self.clock.account = nil
        // Whoever lent their turn pays too, or a client could hide behind a change of tenant.
        if let holder = next.tenant, holder != payer {
            self.tenantJobs.charge(nanoseconds: cost, to: holder, at: now)
        }
        self.tenantJobs.charge(nanoseconds: cost, to: payer, at: now)
        return now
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
