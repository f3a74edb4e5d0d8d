import Catalog
import ClusterClient
import OrderedStorage
import Primitives

/// Copies the cluster's version into a group that is new, or that `upgrade confirm` didn't reach.
struct GroupVersionSync: LeaderDuty {
    static let name = "group version sync"
    private let lead: LeaderContext

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { .seconds(2) }

    mutating func step() async throws(StoreError) -> Duration? {
        let own = try await self.lead.read { (view) throws(StoreError) in try view.clusterVersion()
        }
        if let own, let version = self.lead.cluster.versions?.current, version > own {
            _ = await self.lead.propose([AnyCommand(SetGroupVersion(to: version))], isUrgent: true)
        }
        return nil
    }
}
