import CLinux
import Glibc
import Primitives
import Synchronization

/// A thread pool that runs blocking jobs in FIFO order.
///
/// The queue has no limit of its own. Each job belongs to a suspended task, so limits on tasks
/// bound it, and a rejected caller could only wait anyway.
final class BlockingPool: Sendable {
    /// A bare closure in a generic container is boxed on its way in, and again on its way out.
    private struct Job {
        let run: @Sendable () -> Void
    }

    private struct Queue {
        var jobs = Fifo<Job>()
        /// The number of threads waiting on `semaphore` that have not been signaled.
        var idleThreads = 0
        var isStopping = false
    }

    private let queue = Mutex(Queue())
    /// Wakes one idle thread for each job. An eventfd would wake all of them.
    ///
    /// It is only passed to the `sem_` functions, which any thread may call.
    private nonisolated(unsafe) let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
    private let threadCount: Int

    init(name: String, threadCount: Int) {
        self.threadCount = threadCount
        sem_init(self.semaphore, 0, 0)
        for number in 0..<threadCount {
            PosixThread.start(name: "\(name)-\(number)") { self.work() }
        }
    }

    deinit {
        sem_destroy(self.semaphore)
        self.semaphore.deallocate()
    }

    func submit(_ job: @escaping @Sendable () -> Void) {
        let mustWake = self.queue.withLock { queue in
            queue.jobs.append(Job(run: job))
            guard queue.idleThreads > 0 else { return false }
            queue.idleThreads -= 1
            return true
        }
        if mustWake { sem_post(self.semaphore) }
    }

    /// Runs `work` on a pool thread and resumes the caller on its own executor.
    func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withUnsafeContinuation { caller in
            self.submit { caller.resume(returning: work()) }
        }
    }

    /// Like `run`, in the current tenant's turn. The tenant is charged the microseconds it takes.
    func run<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, within threads: FairBudget
    ) async -> Value {
        let (permit, tenant) = (threads.newPermit(), TenantContext.current.tenant)
        return await withUnsafeContinuation { caller in
            threads.demand(1, as: permit, for: tenant) {
                self.submit {
                    let began = holdfast_monotonic_time()
                    let value = work()
                    let nanoseconds = Int(holdfast_monotonic_time() - began)
                    threads.release(permit, charging: nanoseconds / 1_000)
                    caller.resume(returning: value)
                }
            }
        }
    }

    /// Stops the threads once the queue is empty.
    func stop() {
        self.queue.withLock { $0.isStopping = true }
        for _ in 0..<self.threadCount { sem_post(self.semaphore) }
    }

    private enum Next {
        case job(Job)
        case wait
        case end
    }

    private func work() {
        while true {
            let next = self.queue.withLock { queue -> Next in
                if let job = queue.jobs.popFirst() { return .job(job) }
                if queue.isStopping { return .end }
                queue.idleThreads += 1
                return .wait
            }
            switch next {
            case .job(let job): job.run()
            // It fails only if a signal interrupts it.
            case .wait: while sem_wait(self.semaphore) != 0 {}
            case .end: return
            }
        }
    }
}

extension BlockingLane {
    /// A disk handles about four concurrent calls. The log needs one thread for the current write
    /// and one for the next. Computation gets a thread per event loop, and at least two.
    static let diskThreads = 4
    static let logThreads = 2
    /// The further threads of a chunk disk on a large machine. An SSD could use more, but on a hard
    /// disk each call would then take so long that it looked like a stall.
    static let maxExtraDiskThreads = 8
    /// One thread may be busy with a long flush while the others apply and read.
    static let metadataThreads = 3
    /// One more than tenants may occupy.
    static let scanThreads = 6
    static let computeThreads = 2
    /// One tenant uses one of them, or two with several sessions.
    static let searchThreads = 4
    /// The threads for tenants that find all others taken. A job can last for a second.
    static let reserveComputeThreads = 3

    /// `Locks.c` recognizes the threads of a chunk disk by this name.
    var name: String {
        if case .chunkDisk(let number) = self { "chunks\(number)" } else { "\(self)" }
    }

    public var threadCount: Int {
        switch self {
        case .disk, .chunkDisk, .cache, .backup: Self.diskThreads
        case .metadata, .lookup: Self.metadataThreads
        case .scan: Self.scanThreads
        case .search: Self.searchThreads
        case .geoIP: 1
        case .log: Self.logThreads
        case .compute: Self.computeThreads + Self.reserveComputeThreads
        case .handshake: Self.computeThreads
        }
    }
}
