import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// A job's progress record in its user's group.
///
/// If the edge that runs a job stops, the record goes stale, and another edge resumes the job. The
/// first edge may only have been slow. So each write names the time of the previous one, and the
/// group refuses it if another edge has written since. That is how an edge learns that it must
/// stop.
final class JobRecord: Sendable {
    /// When a job is recorded.
    enum Policy {
        case always
        /// From the start, while a request waits for it. See `RecordJob.isAwaited`.
        case whileAwaited
        case never
    }

    private struct State: Sendable {
        var job: DriveJob
        var written: Instant
        /// Whether the job is recorded in the group, or is about to be.
        var isPersisted: Bool
        var hasHeartbeat = false
    }

    private let drives: DriveAccess
    private let policy: Policy
    /// Whether another edge started the job.
    let isResumed: Bool
    private let state: Mutex<State>
    private let loop: any EventLoop
    /// Serializes writes, since each names the time of the one before.
    private let turns = FairBudget(capacity: 1)

    /// The number of attempts to record the end of a job while metadata is unavailable.
    private static let maxAttempts = 20
    private static let period: Duration = .seconds(2)
    /// Well below `ResumeJobsMessage.stallTimeout`, after which another edge takes over.
    private static let heartbeatPeriod: Duration = .seconds(5)

    init(
        _ job: DriveJob, _ drives: DriveAccess, _ policy: Policy, isResumed: Bool = false,
        on loop: any EventLoop
    ) {
        self.loop = loop
        self.drives = drives
        self.isResumed = isResumed
        self.policy = policy
        let isPersisted = policy == .always || policy == .whileAwaited
        self.state = Mutex(
            State(job: job, written: drives.environment.now, isPersisted: isPersisted))
    }

    var job: DriveJob { self.state.withLock { $0.job } }

    /// Writes the record. Returns `false` if another edge has taken over the job.
    func write() async throws -> Bool {
        guard let turn = await self.turns.take(1, on: self.loop, by: self.drives.stepDeadline)
        else { throw AccessError.unavailable("can't record the job's progress") }
        defer { self.turns.release(turn) }
        let (job, isPersisted) = self.state.withLock { ($0.job, $0.isPersisted) }
        guard isPersisted else { return true }
        let record = RecordJob(job, known: job.updated, isAwaited: self.policy == .whileAwaited)
        switch try await self.drives.submit(record, deadline: self.drives.stepDeadline) {
        case .jobRecorded(let time):
            let now = self.drives.environment.now
            let hasHeartbeat = self.state.withLock { state in
                state.job = state.job.recorded(at: time)
                state.written = now
                return exchange(&state.hasHeartbeat, with: true)
            }
            if !hasHeartbeat { self.loop.spawn { await self.sendHeartbeats() } }
            return true
        case .jobTakenOver: return false
        case .limitReached:
            // Without a record, a job can't be canceled. It goes on only if the leader may be of
            // the previous release, which counts finished jobs too.
            guard self.policy != .always, !job.isMarked else { throw DriveRefusal.tooManyJobs }
            let now = self.drives.environment.now
            self.state.withLock {
                $0.isPersisted = false
                $0.written = now
            }
            return true
        }
    }

    /// Renews the record while the job runs. A single file may take hours.
    private func sendHeartbeats() async {
        while true {
            do { try await self.loop.sleep(for: Self.heartbeatPeriod) } catch { return }
            let (job, written) = self.state.withLock { ($0.job, $0.written) }
            guard job.state == .running else { return }
            guard self.loop.now - written >= Self.period else { continue }
            do { guard try await self.write() else { return } } catch {
                // The next heartbeat tries again.
            }
        }
    }

    /// Records the job's progress if `period` has passed since the last write.
    ///
    /// - Throws: `AccessError.unavailable` if another edge has taken over the job.
    func report(_ change: (inout DriveJob) -> Void) async throws {
        let now = self.drives.environment.now
        self.update(change)
        guard now - self.state.withLock({ $0.written }) >= Self.period else { return }
        if self.policy != .never { self.state.withLock { $0.isPersisted = true } }
        guard try await self.write() else {
            throw AccessError.unavailable("another edge has taken over the job")
        }
    }

    /// Like `report`, for items that have been copied.
    func report(copied: [Item]) async throws {
        try await self.report { job in
            // A resumed selection may count some items twice.
            let limit = job.selectedCount > 0 ? (job.totalItems, job.totalBytes) : (.max, .max)
            let bytes = copied.reduce(0) { $0 + ($1.file?.head.size ?? 0) }
            job.items = min(job.items + UInt64(copied.count), limit.0)
            job.bytes = min(job.bytes + bytes, limit.1)
        }
    }

    /// Changes the progress that the next write records.
    func update(_ change: (inout DriveJob) -> Void) {
        self.state.withLock { change(&$0.job) }
    }

    func end(as state: DriveJob.State) async {
        self.update { ($0.state, $0.remaining) = (state, []) }
        for _ in 0..<Self.maxAttempts {
            do {
                _ = try await self.write()
                return
            } catch {
                do { try await self.loop.sleep(for: .seconds(1)) } catch { return }
            }
        }
    }
}
