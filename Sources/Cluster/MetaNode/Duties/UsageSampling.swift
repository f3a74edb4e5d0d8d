import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Goes over the group's drives, samples those whose sizes have changed, and delivers the samples
/// to the administrators' reports. It also counts the files that are older than their drive's
/// count.
///
/// It proposes nothing for a drive that hasn't changed, and reads nothing while the group is idle.
struct UsageSampling: LeaderDuty {
    static let name = "usage sampling"
    private let lead: LeaderContext
    private var lastDrive: BucketName?
    /// The position at which the latest pass began, unless a step of it has failed.
    private var sampledAt: AppliedPosition?

    private static let period: Duration = .seconds(20)
    private static let stepPause: Duration = .milliseconds(200)
    private static let timeout: Duration = .seconds(5)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.period }

    mutating func step() async throws(StoreError) -> Duration? {
        let (lead, last) = (self.lead, self.lastDrive)
        // `sampledAt` stays `nil` if this step fails, so that the next pass isn't skipped as idle.
        var start = self.sampledAt.take()
        if last == nil {
            let position = try await lead.read { (view) throws(StoreError) in try view.applied() }
            guard let applied = position ?? nil, applied != start else {
                self.sampledAt = start
                return nil
            }
            start = applied
        }
        guard var due = try await self.due(after: last) else { return nil }
        let wasCounting = due.isCounting
        if !due.stale.isEmpty {
            guard await lead.propose([AnyCommand(SampleDrives(due.stale))]) != nil,
                let sampled = try await self.due(after: last)
            else { return nil }
            // What a full page leaves out waits for the next pass, which these commands cause.
            (due.undelivered, due.isCounting) = (sampled.undelivered, sampled.isCounting)
        }
        let isCounting = due.isCounting || wasCounting && due.last != nil
        guard await self.deliver(due.undelivered, isCounting: isCounting) else { return nil }
        // A drive's files are still being counted, so the next step repeats this page.
        if due.isCounting { return Self.stepPause }
        (self.lastDrive, self.sampledAt) = (due.last, start)
        return due.last == nil ? nil : Self.stepPause
    }

    private func due(after last: BucketName?) async throws(StoreError) -> SampleDrives.Due? {
        try await self.lead.read { (view) throws(StoreError) in
            try SampleDrives.due(after: last, in: view)
        }
    }

    /// Returns whether the samples are delivered and confirmed.
    private func deliver(_ entries: [RecordUsageSamples.Entry], isCounting: Bool) async -> Bool {
        guard !entries.isEmpty || isCounting else { return true }
        do {
            _ = try await self.lead.cluster.submit(
                RecordUsageSamples(entries, isCounting: isCounting),
                deadline: self.lead.now + Self.timeout)
        } catch { return false }
        guard !entries.isEmpty else { return true }
        let confirm = SampleDrives([], delivered: entries.map(\.sample))
        return await self.lead.propose([AnyCommand(confirm)]) != nil
    }
}
