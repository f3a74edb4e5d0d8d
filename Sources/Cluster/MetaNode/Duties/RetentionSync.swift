import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Copies the retention of trash and versions from the configuration into the group. No edge takes
/// part, so a compromised one can't shorten it.
struct RetentionSync: LeaderDuty {
    static let name = "retention sync"
    private let lead: LeaderContext

    private static let period: Duration = .seconds(2)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.period }

    mutating func step() async throws(StoreError) -> Duration? {
        let rules: DriveRules
        do {
            rules = try await self.lead.cluster.driveRules(deadline: self.lead.now + Self.period)
        } catch { return nil }
        let days = try await self.lead.read { (view) throws(StoreError) in
            try view.clock().retentionDays
        }
        guard days != rules.retentionDays else { return nil }
        let set = SetRetention(days: rules.retentionDays)
        _ = await self.lead.propose([AnyCommand(set)], isUrgent: true)
        return nil
    }
}
