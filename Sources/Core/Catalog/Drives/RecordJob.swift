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
    /// since nobody will ask for it.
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
        } else if try !self.freeRow(in: entry) {
            return .limitReached
        }
        var job = self.job
        job.stop = present?.stop
        // The session may have been revoked since the edge checked it, before there was a job.
        if present == nil, let token = job.signIn?.session,
            try entry.view.get(Tables.userSessions[job.user.slot, token.sha256]) == nil
        {
            job.stop = .sessionRevoked
        }
        // Two updates within one millisecond must get different timestamps. The edge's clock must
        // not count: a timestamp in the future would delay the job's recovery until then.
        job.updated = present.map { max(entry.now, $0.updated + .milliseconds(1)) } ?? entry.now
        let isQuick = entry.now - job.started < Self.maxQuickTime
        try entry.set(key, to: self.isAwaited && job.state != .running && isQuick ? nil : job)
        return .jobRecorded(at: job.updated)
    }

    /// Forgets the job that ended first if the user is at the limit. Returns `false` if all run.
    private func freeRow(in entry: OpenEntry) throws(StoreError) -> Bool {
        let jobs = try entry.view.jobs(of: self.job.user)
        guard jobs.count >= CatalogLimits.jobsPerUser else { return true }
        let ended = jobs.filter { $0.state != .running }
        guard let oldest = ended.min(by: { $0.updated < $1.updated }) else { return false }
        try entry.set(Tables.jobs[oldest.user.drive, oldest.id], to: nil)
        return true
    }
}

/// Tells a job to end, unless it has. See `DriveJob.stop`.
@Wire public struct CancelJob: Command {
    public static let rules = CommandRules(
        tag: 261, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let id: UInt64
    @Label("of") public let user: UserName

    public typealias Outcome = RecordJob.Outcome

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.view.get(Tables.jobs[self.user.drive, self.id])?.end(for: .canceled, in: entry)
        return .jobRecorded(at: entry.now)
    }
}

extension DriveJob {
    /// Sets `stop`. `updated` stays, so that the job's edge remains the one that cleans up.
    func end(for stop: Stop, in entry: OpenEntry) throws(StoreError) {
        guard self.state == .running, self.stop == nil else { return }
        try entry.set(Tables.jobs[self.user.drive, self.id], to: self.with(\.stop, stop))
    }
}
