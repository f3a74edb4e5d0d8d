import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Finds folder copy jobs whose edge has died, and asks a random edge to resume them.
struct JobRecovery: LeaderDuty {
    static let name = "job recovery"
    private let lead: LeaderContext

    private static let pause: Duration = .seconds(10)
    private static let usersPerStep = 64

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let time = self.lead.time else { return nil }
        let users = try await self.lead.read { (view) throws(StoreError) in
            try view.usersWithStalledJobs(
                since: time + (.zero - ResumeJobsMessage.stallTimeout), limit: Self.usersPerStep)
        }
        let (cluster, edges) = (self.lead.cluster, self.lead.liveEdges)
        guard !edges.isEmpty else { return nil }
        for user in users ?? [] {
            // If the message is lost, the next step sends another.
            let place = self.lead.environment.randomBytes(1).first.map(Int.init) ?? 0
            cluster.sendToEdge(
                edges[place % edges.count], ResumeJobsMessage(user: user).encoded, kind: .resumeJobs
            )
        }
        return nil
    }
}
