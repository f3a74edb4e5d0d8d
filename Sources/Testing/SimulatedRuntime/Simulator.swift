// SimulatedRuntime is a deterministic implementation of `Environment`, `OrderedStore` and
// `SecureChannel`. Production code runs on it unchanged, on one thread and in virtual time, and a
// seed determines every interleaving, latency and fault. Start with `Simulator`, then
// `SimulatedNode` (a machine), `SimulatedNetwork` and `SimulatedDisk`. `FaultPlan` and
// `FaultInjector` inject random faults, and `StepWatch` crashes machines at a chosen step.

internal import CSimulation
import IORuntime
import Primitives
import Synchronization

/// A deterministic simulator that runs any number of machines on one thread, with one run queue,
/// one virtual clock and one seed.
///
/// The next job is chosen at random among the runnable jobs of all machines, so every interleaving
/// of real loops can occur. Time advances only when no job is runnable. Two runs with the same seed
/// end with the same `trace.hash`.
///
/// A job that escapes to another executor (the global pool, the main actor) would break
/// determinism. Three guards detect this: hooks in the Swift runtime count the jobs that leave this
/// thread, `enqueue` counts those that arrive from others, and every call into the simulation traps
/// on a foreign thread.
///
/// The tasks of a killed process are never resumed. Their memory leaks by design, because unwinding
/// them would run code after the crash. `discard` frees everything else.
///
/// `@unchecked Sendable`: all state is confined to the simulating thread, which `confine` checks.
package final class Simulator: @unchecked Sendable {
    package let seed: UInt64
    package let trace: SimulationTrace

    /// A time that no run reaches.
    static let never = Instant(nanoseconds: .max)

    /// The steps after which `runOthers` takes the run for a livelock.
    private static let maxNestedSteps = 5_000_000

    /// The virtual time, which starts at zero.
    package private(set) var now = Instant(nanoseconds: 0)

    /// The number of jobs and timers that have run.
    package private(set) var stepCount = 0

    /// The loop for the test's own tasks: workloads, fault injectors and checkers. It belongs to no
    /// machine, so it is never killed or paused.
    package private(set) lazy var loop = self.makeLoop(for: nil)

    package private(set) lazy var network = SimulatedNetwork(self, self.makeGenerator())

    /// The machines in order of creation.
    package private(set) var nodes: [SimulatedNode] = []

    /// Whether a process may exit. If not, an exit fails the run.
    package var allowsTermination = false
    /// Whether an exit leaves the connections open, as while a core dump is written.
    package var exitsSilently = false
    package var observers: [any DiskObserver] = []

    /// The number of file and store calls made on a loop instead of in `Environment.blocking`. Each
    /// would stall a real node, so tests expect zero.
    package private(set) var blockingCallsOnLoops = 0

    /// The active step counter; see `watchSteps`.
    private(set) var stepWatch: StepWatch?

    /// The generator for components that have none of their own.
    package var generator: SeededGenerator

    /// The loop of the current job.
    private(set) var runningLoop: SimulatedLoop?

    private var scheduling: SeededGenerator
    private var jobs: [QueuedJob] = []
    private var timers = TimerQueue()
    private var loops: [SimulatedLoop] = []
    private var roots: [RootTask] = []
    private var unfinishedRootCount = 0
    private var failure: SimulationOutcome.Ending?
    /// The simulating thread, or 0 between runs. It is atomic because escaped tasks read it.
    private let thread = Atomic<UInt>(0)
    /// The jobs that other threads tried to enqueue, which means that a task has escaped.
    private let foreignJobCount = Atomic<Int>(0)
    private var nonces = NonceLedger()

    private struct QueuedJob {
        let job: UnownedJob
        let loopIndex: Int
    }

    private struct RootTask {
        let name: String
        let loop: SimulatedLoop
        var isFinished = false
    }

    package init(seed: UInt64) {
        self.seed = seed
        self.trace = SimulationTrace(seed: seed)
        var generator = SeededGenerator(seed: seed)
        self.scheduling = generator.branch()
        self.generator = generator.branch()
    }

    /// Adds a machine with a running process.
    ///
    /// - Parameter host: The machine's numeric IP address, which must be unique.
    @discardableResult
    package func makeNode(
        _ name: String, host: String, loops: Int = 2, capacityBytes: UInt64 = 1 << 40
    ) -> SimulatedNode {
        self.confine()
        let node = SimulatedNode(
            self, name: name, host: host, index: self.nodes.count, loopCount: loops,
            capacityBytes: capacityBytes, self.makeGenerator())
        self.nodes.append(node)
        self.network.attach(node)
        node.start()
        return node
    }

    /// Starts a root task. `run` waits for it, and reports its name if it doesn't finish.
    @discardableResult
    package func spawn(
        _ name: String, on loop: SimulatedLoop? = nil,
        _ work: @escaping @Sendable () async -> Void
    ) -> SpawnedTask {
        self.confine()
        let loop = loop ?? self.loop
        let index = self.roots.count
        self.roots.append(RootTask(name: name, loop: loop))
        self.unfinishedRootCount += 1
        return loop.spawn {
            await work()
            self.rootFinished(index)
        }
    }

    private func rootFinished(_ index: Int) {
        self.roots[index].isFinished = true
        self.unfinishedRootCount -= 1
    }

    /// Runs the simulation until `condition` is true or, without one, until all root tasks have
    /// finished or died.
    ///
    /// It stops earlier after `span` of virtual time, after `steps` jobs and timers, on a deadlock,
    /// or on a failure. Call it again to continue.
    package func run(
        for span: Duration = .seconds(3600), steps: Int = 1_000_000_000,
        until condition: (() -> Bool)? = nil
    ) -> SimulationOutcome {
        invariant(self.thread.load(ordering: .relaxed) == 0, "runs are not nested")
        self.thread.store(holdfast_simulation_thread(), ordering: .relaxed)
        holdfast_simulation_enter()
        defer {
            holdfast_simulation_leave()
            self.thread.store(0, ordering: .relaxed)
        }
        let deadline = self.now + span
        let (lastStep, isOver) = self.stepCount.addingReportingOverflow(steps)
        var ending = self.nonces.recording {
            self.advance(until: condition, deadline, isOver ? .max : lastStep)
        }
        if self.nonces.reuseCount > 0 { ending = .reusedNonces(count: self.nonces.reuseCount) }
        return SimulationOutcome(
            ending: ending, stepCount: self.stepCount, time: self.now,
            traceHash: self.trace.hash, unfinished: self.unfinishedRoots(),
            blockingCallsOnLoops: self.blockingCallsOnLoops)
    }

    /// Runs all other jobs and timers for `span`, while the calling timer waits on the stack. If
    /// one of them calls this too, it returns first.
    func runOthers(for span: Duration) {
        invariant(self.runningLoop == nil, "a loop's job is never interrupted")
        var isOver = false
        self.schedule(after: span) { isOver = true }
        let lastStep = self.stepCount + Self.maxNestedSteps
        let ending = self.advance(until: { isOver }, Self.never, lastStep)
        if ending != .finished { self.fail(ending) }
    }

    private func advance(
        until condition: (() -> Bool)?, _ deadline: Instant, _ lastStep: Int
    ) -> SimulationOutcome.Ending {
        while true {
            if let failure = self.failure { return failure }
            if let condition {
                if condition() { return .finished }
            } else if self.unfinishedRootCount == 0, !self.roots.isEmpty {
                return .finished
            }
            if self.stepCount >= lastStep { return .stepLimit }
            self.stepCount += 1
            if !self.jobs.isEmpty {
                self.runOneJob()
            } else if let ending = self.fireOneTimer(deadline) {
                return ending
            }
            let escaped =
                Int(holdfast_simulation_escaped_jobs())
                + self.foreignJobCount.load(ordering: .acquiring)
            if escaped > 0 { return .escaped(jobs: escaped) }
        }
    }

    private func runOneJob() {
        let position = self.scheduling.below(self.jobs.count)
        let last = self.jobs.count - 1
        if position != last { self.jobs.swapAt(position, last) }
        let next = self.jobs.removeLast()
        let loop = self.loops[next.loopIndex]
        guard !loop.isDead else { return }
        if loop.environment?.node.isPaused == true {
            loop.environment?.hold { self.enqueue(next.job, on: loop) }
            return
        }
        self.trace.fold(UInt64(next.loopIndex) << 32 | UInt64(position))
        self.runningLoop = loop
        next.job.runSynchronously(
            isolatedTo: loop.asUnownedSerialExecutor(), taskExecutor: loop.asUnownedTaskExecutor())
        self.runningLoop = nil
    }

    /// Advances time to the next timer and fires it. Timers of dead processes are skipped.
    private func fireOneTimer(_ deadline: Instant) -> SimulationOutcome.Ending? {
        while let first = self.timers.first, first.owner?.isAlive == false {
            _ = self.timers.removeFirst()
        }
        guard let due = self.timers.first?.due, due < Self.never else { return .idle }
        guard due <= deadline else {
            // Preempted work may have taken the run past its deadline.
            self.now = max(self.now, deadline)
            return .timeLimit
        }
        if due > self.now { self.now = due }
        guard let entry = self.timers.removeFirst() else { return .idle }
        self.trace.fold(due.nanoseconds)
        entry.action()
        return nil
    }

    /// Returns the names of the root tasks that have neither finished nor died with their process.
    private func unfinishedRoots() -> [String] {
        self.roots.filter { !$0.isFinished && !$0.loop.isDead }.map(\.name)
    }

    /// Repeats `condition` until it is true. Returns `false` on a timeout or cancellation.
    @discardableResult
    package func poll(
        every interval: Duration, within limit: Duration, until condition: () async throws -> Bool
    ) async rethrows -> Bool {
        let end = self.now + limit
        while try await !condition() {
            guard self.now < end else { return false }
            do { try await self.loop.sleep(for: interval) } catch { return false }
        }
        return true
    }

    /// Starts counting the steps of some machines, and optionally crashes them before one step. It
    /// replaces any earlier watch.
    package func watchSteps(
        of machines: [SimulatedNode], until crash: StepWatch.Crash? = nil,
        counting filter: StepWatch.Filter? = nil
    ) -> StepWatch {
        self.confine()
        let watch = StepWatch(machines, crash, filter)
        self.stepWatch = watch
        return watch
    }

    /// Frees all queues, disks, connections and machines, which must not be used afterwards.
    /// Without this call, reference cycles keep them alive.
    package func discard() {
        self.confine()
        self.jobs = []
        self.timers = TimerQueue()
        self.stepWatch = nil
        self.observers = []
        self.nonces = NonceLedger()
        self.network.discard()
        for node in self.nodes { node.discard() }
        self.nodes = []
    }
}

// MARK: - Scheduling

extension Simulator {
    /// Traps if another thread is running the simulation, which means that the caller has escaped
    /// it.
    func confine() {
        invariant(
            self.isConfined,
            "the simulator was called from another thread: a task left its loop")
    }

    /// Whether the current thread may use the simulator. Between runs, any thread may.
    var isConfined: Bool {
        let thread = self.thread.load(ordering: .relaxed)
        return thread == 0 || thread == holdfast_simulation_thread()
    }

    /// Counts a blocking call if it is made on a loop instead of in `Environment.blocking`.
    func noteBlockingCall(_ call: String, _ path: String) {
        self.confine()
        guard self.runningLoop != nil else { return }
        self.blockingCallsOnLoops += 1
        self.note("violation", "\(call) of \(path) blocks a loop")
    }

    func makeGenerator() -> SeededGenerator { self.generator.branch() }

    func makeLoop(for environment: SimulatedEnvironment?) -> SimulatedLoop {
        let loop = SimulatedLoop(self, environment, index: self.loops.count)
        self.loops.append(loop)
        return loop
    }

    func enqueue(_ job: UnownedJob, on loop: SimulatedLoop) {
        guard self.isConfined else {
            self.foreignJobCount.wrappingAdd(1, ordering: .releasing)
            return
        }
        guard !loop.isDead else { return }
        self.jobs.append(QueuedJob(job: job, loopIndex: loop.index))
    }

    @discardableResult
    func schedule(
        after span: Duration, for owner: SimulatedEnvironment? = nil,
        _ action: @escaping () -> Void
    ) -> TimerQueue.TimerID {
        self.schedule(at: self.now + span, for: owner, action)
    }

    @discardableResult
    func schedule(
        at due: Instant, for owner: SimulatedEnvironment? = nil, _ action: @escaping () -> Void
    ) -> TimerQueue.TimerID {
        self.confine()
        return self.timers.insert(
            due: due, tieBreak: self.scheduling.next(), owner: owner, action: action)
    }

    func cancel(_ timer: TimerQueue.TimerID) { self.timers.cancel(timer) }

    /// Ends the run with a failure. The first one wins.
    package func fail(_ ending: SimulationOutcome.Ending) {
        if self.failure == nil { self.failure = ending }
    }

    /// Stops waiting for the root tasks of dead processes.
    func loopsDied() { self.unfinishedRootCount = self.unfinishedRoots().count }

    /// Writes a line about `subject` to the trace.
    package func note(_ subject: String, _ text: String) {
        self.trace.write("\(subject): \(text)", at: self.now)
    }
}
