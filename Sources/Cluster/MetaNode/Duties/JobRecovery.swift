import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Finds folder copy jobs whose edge has died, and asks a random edge to resume them.
///
/// `WorkDispatch` can't do this, because it lets a task run on two edges at once. See "Why jobs
/// aren't tasks" in ops/design/background-work.md.
struct JobRecovery: LeaderDuty {
    static let name = "job recovery"
    private let lead: LeaderContext
    /// The job after which the next step continues. Finished jobs stay for a day.
    private var last: DriveJob?

    private static let pause: Duration = .seconds(10)
    private static let pausePerPage: Duration = .seconds(1)
    private static let usersPerStep = 64

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let time = self.lead.time else { return nil }
        let page = try await self.lead.read { [last] (view) throws(StoreError) in
            try view.usersWithStalledJobs(
                since: time + (.zero - ResumeJobsMessage.stallTimeout), after: last,
                limit: Self.usersPerStep)
        }
        self.last = page?.next
        let (cluster, edges) = (self.lead.cluster, self.lead.liveEdges)
        guard !edges.isEmpty else { return nil }
        for user in page?.items ?? [] {
            // If the message is lost, the next pass sends another.
            let place = self.lead.environment.randomBytes(1).first.map(Int.init) ?? 0
            cluster.sendToEdge(
                edges[place % edges.count], ResumeJobsMessage(user: user).encoded, kind: .resumeJobs
            )
        }
        return self.last == nil ? nil : Self.pausePerPage
    }
}
