import OrderedStorage
import Primitives
import Wire

/// Records the progress of a `DriveJob`.
@Wire public struct RecordJob: Command {
    public static let rules = CommandRules(
        tag: 62, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let job: DriveJob
    /// The last `DriveJob.updated` that the edge has seen. If the stored value differs, another
    /// edge has taken over the job.
    public let known: Timestamp
    /// Whether a request waits for the result. If such a job ends quickly, its record is deleted,
    /// so that it doesn't count against the user's limit.
    public private(set) var isAwaited: Bool = false

    /// Too short for another edge to consider the job stalled, which would record it again.
    private static let maxQuickTime: Duration = .seconds(4)

    @Wire public enum Outcome: CommandOutcome {
        @Tag(94) case jobRecorded(at: Timestamp)
        @Tag(95) case jobTakenOver
        @Tag(5) case limitReached
    }

    public var slot: Slot? { self.job.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.jobs[self.job.user.drive, self.job.id]
        let present = try entry.view.get(key)
        if let present {
            guard present.updated == self.known, present.state == .running else {
                return .jobTakenOver
            }
        } else if try entry.view.jobs(of: self.job.user).count >= CatalogLimits.jobsPerUser {
            return .limitReached
        }
        var job = self.job
        // Two updates within one millisecond must get different timestamps. The edge's clock must
        // not count: a timestamp in the future would delay the job's recovery until then.
        job.updated = present.map { max(entry.now, $0.updated + .milliseconds(1)) } ?? entry.now
        let isQuick = entry.now - job.started < Self.maxQuickTime
        try entry.set(key, to: self.isAwaited && job.state != .running && isQuick ? nil : job)
        return .jobRecorded(at: job.updated)
    }
}
