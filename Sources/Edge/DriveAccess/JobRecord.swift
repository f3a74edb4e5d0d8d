import Catalog
import IORuntime
import Primitives
import Synchronization

/// What the user's group knows of a job.
final class JobRecord: Sendable {
    /// When a job is written down.
    enum Occasion {
        case always
        /// When it has taken some time.
        case whenLong
        case never
    }

    private struct State: Sendable {
        var job: DriveJob
        var written: Instant
        /// Whether the group knows the job, or should.
        var isKept: Bool
    }

    private let drives: DriveAccess
    private let occasion: Occasion
    /// Whether another edge has begun the job.
    let isTakenUp: Bool
    private let state: Mutex<State>

    /// How often the end of a job is written if metadata doesn't answer.
    private static let maxTries = 20
    private static let timeout: Duration = .seconds(30)

    init(
        _ job: DriveJob, _ drives: DriveAccess, _ occasion: Occasion, isTakenUp: Bool = false
    ) {
        self.drives = drives
        self.isTakenUp = isTakenUp
        self.occasion = occasion
        self.state = Mutex(
            State(job: job, written: drives.environment.now, isKept: occasion == .always))
    }

    var job: DriveJob { self.state.withLock { $0.job } }

    /// False if another edge has taken the job over.
    func write(deadline: Instant) async throws(DriveError) -> Bool {
        let (job, isKept) = self.state.withLock { ($0.job, $0.isKept) }
        guard isKept else { return true }
        let record = RecordJob(job, known: job.updated)
        switch try await self.drives.submit(record, deadline: deadline) {
        case .jobRecorded(let time):
            let now = self.drives.environment.now
            self.state.withLock {
                $0 = State(job: job.recorded(at: time), written: now, isKept: true)
            }
            return true
        case .jobTakenOver: return false
        case .limitReached:
            guard self.occasion == .whenLong else { throw .refused(.limitReached) }
            // It goes on without a record, and tries again later.
            let now = self.drives.environment.now
            self.state.withLock { ($0.isKept, $0.written) = (false, now) }
            return true
        }
    }

    /// Writes how far the job has come, if that was last written a while ago.
    func write(_ progress: DriveJob, after period: Duration) async throws(DriveError) -> Bool {
        let now = self.drives.environment.now
        guard now - self.state.withLock({ $0.written }) >= period else { return true }
        self.take(progress)
        if self.occasion == .whenLong { self.state.withLock { $0.isKept = true } }
        return try await self.write(deadline: now + Self.timeout)
    }

    private func take(_ progress: DriveJob) {
        self.state.withLock { state in
            state.job = progress.recorded(at: state.job.updated)
        }
    }

    func end(_ progress: DriveJob, on loop: any EventLoop) async {
        self.take(progress)
        for _ in 0..<Self.maxTries {
            do throws(DriveError) {
                _ = try await self.write(deadline: loop.now + Self.timeout)
                return
            } catch {
                do { try await loop.sleep(for: .seconds(1)) } catch { return }
            }
        }
    }
}
