import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Ends what has a time to end: sessions, and what was deleted or replaced in drives. It looks only at the
/// beginning of the group's queue.
struct RowExpiry: LeaderDuty {
    static let name = "endings"
    private let lead: Leadership

    private static let pause: Duration = .seconds(5)
    /// Between two commands while more is due, so that requests are not held up.
    private static let shortPause: Duration = .milliseconds(20)

    init(_ lead: Leadership) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let time = self.lead.time else { return nil }
        let due = try await self.lead.read { (view) throws(StoreError) in
            try EndRows.due(at: time, in: view)
        }
        guard let due, let rows = due else { return nil }
        return await self.lead.propose([AnyCommand(rows)]) == nil ? nil : Self.shortPause
    }
}
