import Catalog
import ClusterClient
import OrderedStorage
import Primitives

/// Expires sessions, trashed items and old file versions, from the head of the group's expiry
/// queue.
struct RowExpiry: LeaderDuty {
    static let name = "row expiry"
    private let lead: LeaderContext

    private static let pause: Duration = .seconds(5)
    /// The pause between commands while there is a backlog, so that requests are not delayed.
    private static let shortPause: Duration = .milliseconds(20)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let time = self.lead.time else { return nil }
        let due = try await self.lead.read { (view) throws(StoreError) in
            try ExpireRows.due(at: time, in: view)
        }
        guard let due, let rows = due else { return nil }
        return await self.lead.propose([AnyCommand(rows)]) == nil ? nil : Self.shortPause
    }
}
