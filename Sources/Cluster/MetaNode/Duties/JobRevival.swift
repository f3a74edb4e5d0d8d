import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import Wire

/// Finds copies of folders whose edge has died, and tells another edge to go on with them.
struct JobRevival: LeaderDuty {
    static let name = "jobs"
    private let lead: Leadership

    private static let pause: Duration = .seconds(10)
    private static let usersPerStep = 64

    init(_ lead: Leadership) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let time = self.lead.time else { return nil }
        let users = try await self.lead.read { (view) throws(StoreError) in
            try view.usersWithSilentJobs(
                since: time + (.zero - JobNews.silence), limit: Self.usersPerStep)
        }
        let cluster = self.lead.cluster
        let edges = cluster.nodes.filter { $0.roles.contains(.edge) }.map(\.descriptor.id)
            .filter { cluster.isLive($0) }
        guard !edges.isEmpty else { return nil }
        for user in users ?? [] {
            // If the message is lost, the next step sends another, to any edge.
            let place = self.lead.environment.randomBytes(1).first.map(Int.init) ?? 0
            cluster.peers.send(
                edges[place % edges.count], kind: JobNews.kind, JobNews(user: user).encoded)
        }
        return nil
    }
}
