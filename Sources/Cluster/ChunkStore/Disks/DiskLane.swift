import IORuntime
import Synchronization

/// The threads of one chunk disk, and the age of the calls that occupy them.
///
/// Age is counted in ticks, so that a process that was paused doesn't blame its disks.
package final class DiskLane: Sendable {
    private struct Jobs {
        var next = 0
        var ages: [Int: Duration] = [:]
    }

    /// The age of a call at which the process prepares to exit without it.
    static let slowCallAge = Duration.seconds(1)

    let lane: BlockingLane
    private let environment: any Environment
    private let jobs = Mutex(Jobs())

    init(_ number: Int, in environment: any Environment) {
        self.lane = .chunkDisk(number)
        self.environment = environment
    }

    /// Runs a few calls on the disk. Time in the queue doesn't count: a busy disk isn't hung.
    func run<Value: Sendable, Failure: Error>(
        _ work: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let job = self.newJob()
        defer { self.jobs.withLock { $0.ages[job] = nil } }
        return try await self.environment.blocking(self.lane) { () throws(Failure) -> Value in
            self.jobs.withLock { $0.ages[job] = .zero }
            return try work()
        }
    }

    /// Like `run`, but passes the result to `done`. See `Environment.startBlocking`.
    func start<Value: Sendable>(
        orOn loop: any EventLoop, _ work: @escaping @Sendable () -> Value,
        then done: @escaping @Sendable (Value) -> Void
    ) {
        let job = self.newJob()
        self.environment.startBlocking(self.lane, orOn: loop) {
            self.jobs.withLock { $0.ages[job] = .zero }
            return work()
        } then: { value in
            self.jobs.withLock { $0.ages[job] = nil }
            done(value)
        }
    }

    private func newJob() -> Int {
        self.jobs.withLock { jobs in
            jobs.next += 1
            return jobs.next
        }
    }

    /// Advances the time, and returns the age of the oldest running job.
    func tick(_ span: Duration) -> Duration {
        let age = self.jobs.withLock { jobs -> Duration in
            jobs.ages = jobs.ages.mapValues { $0 + span }
            return jobs.ages.values.max() ?? .zero
        }
        if age >= Self.slowCallAge { self.environment.prepareForHungExit() }
        return age
    }
}
