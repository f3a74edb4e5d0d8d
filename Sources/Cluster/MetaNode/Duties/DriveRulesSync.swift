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
    /// Where the pass over the drives is, which also finds new and restored ones.
    private var lastDrive: BucketName?
    /// How the latest pass began, unless it has found a drive. Until that changes, none is due.
    private var cleanPass: (applied: AppliedPosition?, coverage: Coverage)?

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
        if days != rules.retentionDays {
            let set = SetRetention(days: rules.retentionDays)
            _ = await self.lead.propose([AnyCommand(set)], isUrgent: true)
        }
        let coverage = Coverage(
            revision: Coverage.currentRevision, indexesText: rules.searchesContents,
            checksHashes: self.lead.cluster.isKnownToHaveReached(.thirdRelease))
        try await self.coverDrives(with: coverage)
        return nil
    }

    private mutating func coverDrives(with coverage: Coverage) async throws(StoreError) {
        let (lead, last) = (self.lead, self.lastDrive)
        do {
            guard try await lead.cluster.hasReached(.secondRelease, by: lead.now + Self.period)
            else { return }
        } catch { return }
        if last == nil {
            let applied = try await lead.read { (view) throws(StoreError) in try view.applied() }
            guard let applied else { return }
            if let clean = self.cleanPass, clean == (applied, coverage) { return }
            self.cleanPass = (applied, coverage)
        }
        // A read that fails leaves the pass unclean.
        let pass = self.cleanPass.take()
        let due = try await lead.read { (view) throws(StoreError) in
            try CoverDrive.due(for: coverage, after: last, in: view)
        }
        guard let due else { return }
        self.lastDrive = due.last
        if due.commands.isEmpty {
            self.cleanPass = pass
        } else {
            _ = await lead.propose(due.commands.map { AnyCommand($0) })
        }
    }
}
