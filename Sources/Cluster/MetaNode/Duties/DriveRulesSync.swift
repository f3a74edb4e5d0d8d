import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Copies the retention of trash and versions from the configuration into the group, and gives each
/// drive its `Coverage`. No edge takes part, so a compromised one can't shorten the retention.
struct DriveRulesSync: LeaderDuty {
    static let name = "drive rules sync"
    private let lead: LeaderContext
    /// Where the pass over the drives is.
    private var lastDrive: BucketName?
    /// The conditions at the start of the latest pass, or `nil` if it found a drive to update.
    ///
    /// While they stay the same, another pass would find nothing either, and is skipped.
    private var cleanPass: Pass?

    /// What may leave a drive without its coverage.
    private struct Pass: Equatable {
        let coverage: Coverage
        let slots: SlotTally
        /// Set only while new drives begin with another coverage, so that any entry may add one.
        let applied: AppliedPosition?
    }

    private static let period: Duration = .seconds(2)
    /// The pause within a pass that finds drives to cover.
    private static let busyPause: Duration = .milliseconds(250)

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
        if days != rules.retentionDays {
            let set = SetRetention(days: rules.retentionDays)
            _ = await self.lead.propose([AnyCommand(set)], isUrgent: true)
        }
        let coverage = Coverage(
            revision: Coverage.currentRevision, indexesText: rules.searchesContents,
            checksHashes: true, scan: rules.scan)
        let initial = try await self.lead.read { (view) throws(StoreError) in
            try view.coverageOfNewDrives()
        }
        if let initial, initial != coverage {
            _ = await self.lead.propose([AnyCommand(CoverNewDrives(with: coverage))])
        }
        return try await self.coverDrives(with: coverage) ? Self.busyPause : nil
    }

    /// Returns whether it has covered some drives, and the pass continues.
    private mutating func coverDrives(with coverage: Coverage) async throws(StoreError) -> Bool {
        let (lead, last) = (self.lead, self.lastDrive)
        if last == nil {
            let start = try await lead.read { (view) throws(StoreError) -> Pass in
                let applied = try view.coverageOfNewDrives() == coverage ? nil : view.applied()
                return Pass(coverage: coverage, slots: try view.ownedSlots(), applied: applied)
            }
            guard let start, start != self.cleanPass else { return false }
            self.cleanPass = start
        }
        // A read that fails leaves the pass unclean.
        let pass = self.cleanPass.take()
        let due = try await lead.read { (view) throws(StoreError) in
            try CoverDrive.due(for: coverage, after: last, in: view)
        }
        guard let due else { return false }
        self.lastDrive = due.last
        guard !due.commands.isEmpty else {
            self.cleanPass = pass
            return false
        }
        return await lead.propose(due.commands.map { AnyCommand($0) }) != nil && due.last != nil
    }
}
