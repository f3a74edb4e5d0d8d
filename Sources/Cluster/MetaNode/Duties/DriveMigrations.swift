import Catalog
import OrderedStorage
import Primitives

/// Migrates the drives that an earlier release has stored: after `upgrade confirm`, and when a slot
/// move or a restore brings some.
struct DriveMigrations: LeaderDuty {
    static let name = "drive migrations"
    private let lead: LeaderContext
    private var pass = MigrationPass()
    /// The count of `SlotChanges` before the pass began.
    private var slotChanges: UInt64?

    private static let period: Duration = .seconds(5)
    private static let stepPause: Duration = .milliseconds(50)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.period }

    mutating func step() async throws(StoreError) -> Duration? {
        let slotChanges = self.lead.state?.slotChanges.count
        if slotChanges != self.slotChanges {
            (self.pass, self.slotChanges) = (MigrationPass(), slotChanges)
        }
        let read = try await self.lead.read { [pass] (view) throws(StoreError) in
            var pass = pass
            let due = try pass.due(in: view)
            return (pass, due.map { AnyCommand($0) })
        }
        guard let (pass, commands) = read else { return nil }
        self.pass = pass
        guard !commands.isEmpty else { return pass.isFinished ? nil : Self.stepPause }
        // A full disk refuses the commands, and then there is no hurry.
        let results = await self.lead.propose(commands)
        return results?.first?.read(as: MigrateDrive.Outcome.self) == nil ? nil : Self.stepPause
    }
}
