import Primitives
import SimulatedRuntime

/// The configuration and faults that a seed determines. It is a value, so tests can inspect what
/// seeds cover without running them.
package struct SimulationPlan: Sendable {
    /// The configured number of nodes, plus a spare if `changesVoters` is set.
    package let machineCount: Int
    package let rates: FaultRates
    package let faults: FaultPlan
    /// The time at which all machines lose power, if they do.
    package let powerCut: Duration?
    /// The machine whose disk fails a sync, and when. Its node counts as permanently lost, because
    /// the disk's contents are then unknown.
    package let failingDisk: (machine: Int, time: Duration)?
    /// The machine whose segments suffer bit rot. There is at most one, because a second could
    /// corrupt the last good copy before it is repaired.
    package let rottingDisk: Int?
    /// Whether the bucket moves between groups during the run.
    package let movesSlots: Bool
    /// Whether nodes are drained, added and removed during the run.
    package let changesVoters: Bool
    /// Whether logs retain so few entries that a returning node needs a snapshot.
    package let hasShortLogs: Bool
    /// Whether the bucket has versioning enabled.
    package let isVersioned: Bool
    /// The generator for choices made during the run.
    let generator: SeededGenerator

    package init(_ settings: SimulationSettings, seed: UInt64) {
        var generator = SeededGenerator(seed: StableHash.mix(seed))
        // These come first, because the faults depend on the number of machines.
        self.movesSlots = generator.chance(0.5)
        self.changesVoters = settings.nodeCount > 1 && generator.chance(0.5)
        self.machineCount = settings.nodeCount + (self.changesVoters ? 1 : 0)
        var rates = FaultRates.swarm(&generator)
        // A failed sync is permanent, unlike the other faults, so it is planned separately.
        rates[.failedSync] = nil
        self.rates = rates
        // The number of failures that the quorums and the chunks' copies tolerate.
        let survivable = (settings.nodeCount - 1) / 2
        let hasFailingDisk = survivable > 0 && generator.chance(0.25)
        self.failingDisk =
            hasFailingDisk
            ? (
                generator.below(self.machineCount),
                generator.duration(in: .zero...(settings.span / 2))
            ) : nil
        self.faults = FaultPlan(
            rates, nodeCount: self.machineCount, span: settings.span,
            maxDown: survivable - (hasFailingDisk ? 1 : 0), &generator)
        self.powerCut =
            generator.chance(0.5) ? generator.duration(in: .zero...settings.span) : nil
        // With fewer nodes, a write can be acknowledged with fewer than three copies.
        let canRot = settings.nodeCount >= 5 && generator.chance(0.5)
        self.rottingDisk = canRot ? generator.below(self.machineCount) : nil
        self.hasShortLogs = generator.chance(0.5)
        self.isVersioned = generator.chance(0.25)
        self.generator = generator
    }
}
