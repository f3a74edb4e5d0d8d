import Catalog
import ClusterClient
import OrderedStorage
import Primitives

/// Expires sessions, trashed items, old versions and objects, from the head of the group's expiry
/// queues, in turns with other owners' rows behind them. It also logs the clock of an idle group,
/// and notices a wrong date.
struct RowExpiry: LeaderDuty {
    static let name = "row expiry"
    private let lead: LeaderContext
    private var turns = ExpiryTurns()

    private static let pause: Duration = .seconds(5)
    /// The shortest pause between commands. A backlog takes at most half of the group's time.
    private static let shortPause: Duration = .milliseconds(20)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let reading = await self.lead.reading else { return nil }
        let found = try await self.lead.read { (view) throws(StoreError) in
            (clock: try view.clock(at: reading), due: try ExpireRows.due(at: reading, in: view))
        }
        await self.lead.noteClock(error: found?.clock.error(of: reading.date) ?? .zero)
        guard let rows = found?.due else { return nil }
        let began = self.lead.now
        guard await self.lead.propose([AnyCommand(rows)]) != nil else { return nil }
        // That command took the heads of the queues, which one owner's large backlog can fill for a
        // long time. So a second command serves the owners whose rows wait behind it.
        let before = self.turns
        let behind = try await self.lead.read { (view) throws(StoreError) in
            var turns = before
            let due = try turns.next(after: rows, at: reading, in: view)
            return (turns: turns, due: due)
        }
        self.turns = behind?.turns ?? before
        if let due = behind?.due { _ = await self.lead.propose([AnyCommand(due)]) }
        return max(Self.shortPause, min(self.lead.now - began, Self.pause))
    }
}
