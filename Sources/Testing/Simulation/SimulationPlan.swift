import Catalog
import MetaNode
import ObjectAccess
import Primitives
import SimulatedRuntime
import StoreNode

/// The cluster, the workloads and the faults that a seed determines. It is a value, so tests can
/// inspect what seeds cover without running them.
package struct SimulationPlan: Sendable {
    /// Its `nodeCount` includes a spare if `changesVoters` is set.
    package private(set) var cluster = SimulatedClusterSettings()
    package let cacheCount: Int
    /// At least one of the settings' workloads.
    package let workloads: [any SimulatedWorkload.Type]
    package let rates: FaultRates
    /// The faults that heal. Cache nodes are numbered after the cluster's machines.
    package private(set) var faults: FaultPlan
    /// The faults of chunk disks. Those of one machine don't overlap.
    package private(set) var chunkDiskFaults:
        [(machine: Int, disk: Int, fault: DiskIncident, time: Range<Duration>)] = []
    /// The time at which all machines lose power, if they do.
    package let powerCut: Duration?
    /// The name server's state during the faults. Unless it is healthy, it stays slow afterwards.
    package let nameServer: NameServer
    /// Whether the workloads' buckets move between groups during the run.
    package let movesSlots: Bool
    /// Whether erasure coding is turned on, changed and turned off during the run.
    package private(set) var changesCoding = false
    /// What happens to the cluster after it has healed and was checked.
    package private(set) var scenario: SafetyScenario?

    // Each of the following can cost a voter or a copy. Together they stay within what the cluster
    // tolerates (P1).

    /// Whether nodes are drained, added and removed during the run.
    package private(set) var changesVoters = false
    /// The machine whose disk fails a sync, and when. Its node counts as permanently lost, because
    /// the disk's contents are then unknown.
    package private(set) var failingDisk: (machine: Int, time: Duration)?
    /// The machine that is lost with its disk, and when.
    package private(set) var lostDisk: (machine: Int, time: Duration)?
    /// The machine whose segments suffer bit rot.
    package private(set) var rottingDisk: Int?
    /// The machine whose disk flips reads or misdirects writes. It is one of those named here.
    package private(set) var corruptingDisk: Int?
    /// The machine whose states leave rows out of scans, and from when. If one of those named here
    /// may be lost, it is that one.
    package private(set) var skippingStore: (machine: Int, time: Duration)?
    /// The faults that begin when the others heal, and under which the rest must serve.
    package private(set) var permanentFailures: [(machine: Int, fault: PermanentFailure)] = []

    /// The generator for choices made during the run.
    private(set) var generator: SeededGenerator

    package init(_ settings: SimulationSettings, seed: UInt64) {
        var generator = SeededGenerator(seed: StableHash.mix(seed))
        let drawnCount = generator.pick([1, 3, 3, 3, 5, 5, 5, 5, 5, 7]) ?? 5
        let nodeCount = settings.nodeCount ?? drawnCount
        let cacheCount = generator.pick([0, 0, 1, 2]) ?? 0
        let certain = generator.below(settings.workloads.count)
        self.workloads = settings.workloads.enumerated()
            .filter { generator.chance(0.3) || $0.offset == certain }.map(\.element)
        self.cacheCount = max(cacheCount, self.workloads.contains { $0.needsCacheNode } ? 1 : 0)
        self.movesSlots = generator.chance(0.5)
        self.powerCut =
            generator.chance(0.5) ? generator.duration(in: .zero...(settings.span * 0.9)) : nil
        var rates = FaultRates.swarm(&generator)
        // A failed sync is permanent, unlike the other faults, so it is planned separately.
        rates[.failedSync] = nil
        self.rates = rates
        self.nameServer = seed % 3 != 1 ? .healthy : seed % 9 == 4 ? .silent : .slow(.seconds(5))

        // There are at most five voters, and three copies of a chunk.
        let tolerance = min((nodeCount - 1) / 2, 2)
        let losses = (0..<tolerance).compactMap { _ in generator.pick(Loss.choices) }
        self.changesVoters = losses.contains(.extraNode)
        self.cluster.nodeCount = nodeCount + (self.changesVoters ? 1 : 0)
        let goneCount = losses.count { $0 == .failingDisk || $0 == .lostDisk }
        let drawn = FaultPlan(
            rates, nodeCount: self.cluster.nodeCount + self.cacheCount, span: settings.span,
            maxDown: max(1, tolerance - goneCount), &generator)
        // The last faults heal together, so that recovery starts from the worst state.
        self.faults = drawn.ending(by: settings.span)
        self.generator = generator
        self.assign(losses, span: settings.span)
        self.chooseSettings()
        self.addDiskErrors(span: settings.span, SeededGenerator(seed: StableHash.mix(~seed)))
        if seed % 5 == 4 { self.chooseScenario(SeededGenerator(seed: seed)) }
        self.addComparisons(span: settings.span, SeededGenerator(seed: StableHash.mix(seed &* 3)))
        guard self.cluster.nodeCount >= 4, seed.isMultiple(of: 2) else { return }
        self.changesCoding = true
        // Two unequal zones allow no code.
        if Set(self.cluster.zones).count == 2 { self.cluster.zones = ["a"] }
        // Conversions must fit between two faults, and into the lifetime of an object.
        self.cluster.placement.grace = .milliseconds(250)
        self.cluster.placement.repairPause = .milliseconds(250)
        self.cluster.maintenance.pullPeriod = .milliseconds(250)
        if seed.isMultiple(of: 3) { self.cluster.placement.conversionTimeout = .seconds(10) }
        // At a few for each step, converting thousands of chunks would take longer than a cluster
        // may to recover.
        guard self.workloads.contains(where: { $0.storesManyChunks }) else { return }
        self.cluster.placement.rowsPerStep = max(self.cluster.placement.rowsPerStep, 64)
        self.cluster.placement.chunksPerCommand = max(self.cluster.placement.chunksPerCommand, 32)
    }

    /// A scenario needs the object workload's bucket, and all of the cluster's tolerance.
    private mutating func chooseScenario(_ seed: SeededGenerator) {
        guard self.workloads.contains(where: { $0.name == ObjectWorkload.name }),
            self.failingDisk == nil, self.rottingDisk == nil, self.corruptingDisk == nil
        else { return }
        var generator = seed
        let scenario = generator.pick(SafetyScenario.allCases.filter { $0.fits(self.cluster) })
        scenario?.adjust(&self.cluster)
        self.scenario = scenario
    }

    /// Has replicas compare their rows, and in half of the runs gives them something to find.
    private mutating func addComparisons(span: Duration, _ seed: SeededGenerator) {
        // Each comparison would read a row for each of 65,536 slots.
        guard !self.cluster.hasAllSlots else { return }
        var generator = seed
        self.cluster.sweep.comparisonPeriod = generator.chance(0.5) ? .seconds(8) : .seconds(40)
        self.cluster.sweep.comparisonDelay = self.cluster.sweep.comparisonPeriod / 2
        // A replica that is set aside fails a health check, which a scenario would wait for.
        guard self.scenario == nil, generator.chance(0.5) else { return }
        let loss =
            self.corruptingDisk ?? self.failingDisk?.machine ?? self.lostDisk?.machine
            ?? self.permanentFailures.first?.machine
        self.skippingStore = (
            loss ?? generator.below(self.cluster.nodeCount),
            generator.duration(in: (span / 10)...(span / 2))
        )
    }

    /// Any disk may report errors. Only a machine that already counts as a loss may corrupt data.
    private mutating func addDiskErrors(span: Duration, _ seed: SeededGenerator) {
        var generator = seed
        let loss =
            self.rottingDisk ?? self.failingDisk?.machine ?? self.permanentFailures.first?.machine
        let rates = FaultRates.diskErrors(
            corrupting: self.cluster.nodeCount >= 5 ? loss : nil, &generator)
        let drawn = FaultPlan(
            rates, nodeCount: self.cluster.nodeCount + self.cacheCount, span: span, maxDown: 2,
            &generator)
        for event in drawn.events {
            if case .diskErrors(let machine, let error, _) = event.fault, error.isCorruption {
                self.corruptingDisk = machine
            }
        }
        self.faults = FaultPlan(self.faults.events + drawn.events).ending(by: span)
        guard generator.chance(0.5) else { return }
        self.addChunkDisks(span: span, stale: self.cluster.nodeCount >= 5 ? loss : nil, &generator)
    }

    /// - Parameter stale: The only machine whose disks may forget what they have stored.
    private mutating func addChunkDisks(
        span: Duration, stale: Int?, _ generator: inout SeededGenerator
    ) {
        self.cluster.chunkDisks = (0...generator.below(3)).map { _ in 8 << (30 + generator.below(3))
        }
        self.cluster.chunkDiskConditions = generator.chance(0.5) ? .hardDisk : self.rates.disk
        let kinds = DiskIncident.allCases.filter { _ in generator.chance(0.6) }
        let first = stale ?? generator.below(self.cluster.nodeCount)
        for machine in Set([first, generator.below(self.cluster.nodeCount)]).sorted() {
            let allowed = kinds.filter { $0 != .returnsStale || machine == stale }
            var start = generator.duration(in: .zero...(span / 2))
            while start < span, let fault = generator.pick(allowed) {
                let end = min(span, start + generator.duration(in: .seconds(1)...(.seconds(20))))
                let disk = generator.below(self.cluster.chunkDisks.count)
                self.chunkDiskFaults.append((machine, disk, fault, start..<end))
                start = end + generator.duration(in: .milliseconds(1)...(.seconds(6)))
            }
        }
    }

    /// The names of the workloads' users, teams and buckets.
    var buckets: [BucketName] { self.workloads.flatMap { $0.buckets }.compactMap(BucketName.init) }

    /// A use for one of the failures that a cluster tolerates.
    private enum Loss {
        case nothing, extraNode, failingDisk, lostDisk, rottingDisk, permanentFailure

        static let choices: [Loss] = [
            .nothing, .extraNode, .extraNode, .failingDisk, .lostDisk, .rottingDisk,
            .permanentFailure, .permanentFailure, .permanentFailure,
        ]
    }

    private mutating func assign(_ losses: [Loss], span: Duration) {
        let machines = (0..<self.cluster.nodeCount).shuffled(using: &self.generator)
        for (loss, machine) in zip(losses, machines) {
            let time = self.generator.duration(in: .zero...(span / 2))
            switch loss {
            case .nothing, .extraNode: break
            case .failingDisk: self.failingDisk = (machine, time)
            case .lostDisk: self.lostDisk = (machine, time)
            // With fewer nodes, a write can be acknowledged with fewer than three copies.
            case .rottingDisk: if self.cluster.nodeCount >= 5 { self.rottingDisk = machine }
            case .permanentFailure:
                let fault = self.generator.pick(PermanentFailure.allCases) ?? .killed
                self.permanentFailures.append((machine, fault))
            }
        }
    }

    /// Replaces about half of the nodes' sizes and limits with other values, mostly extreme ones.
    private mutating func chooseSettings() {
        var (cluster, generator) = (self.cluster, self.generator)
        func vary<Value>(_ value: inout Value, _ others: Value...) {
            if generator.chance(0.5), let other = generator.pick(others) { value = other }
        }
        cluster.hasSpareVoters = self.changesVoters
        cluster.usesNames = self.nameServer != .healthy
        cluster.buckets = self.buckets
        cluster.hasAllSlots = self.workloads.contains { $0.buckets.isEmpty }
        vary(&cluster.zones, ["a"], ["a", "b", "c"], ["a", "a", "a", "b"])
        vary(&cluster.access.inlineBytes, 256, 8 << 10)
        vary(&cluster.access.chunkBytes, 64 << 10, 1 << 20)
        vary(&cluster.access.chunksInFlight, 1, 3)
        vary(&cluster.access.isCompressing, false)
        vary(&cluster.access.cacheBytes, 256 << 10, 32 << 20)
        vary(&cluster.access.headCacheBytes, 4 << 10)
        vary(&cluster.log.flushBytes, 4 << 10, 8 << 20)
        vary(&cluster.log.entriesKept, 1, 64)
        vary(&cluster.log.entriesKeptForSlow, 32)
        vary(&cluster.log.snapshots.pieceBytes, 32 << 10)
        vary(&cluster.log.cachedBytes, 1 << 20)
        vary(&cluster.log.invalidationsKept, 4)
        vary(&cluster.segmentBytes, 8 << 20)
        vary(&cluster.placement.rowsPerStep, 8)
        vary(&cluster.placement.chunksPerCommand, 4)
        vary(&cluster.log.minBatch, 1, 2)
        if self.movesSlots, !cluster.hasAllSlots, cluster.log.minBatch <= 2 {
            // Any two slots that share a group are then split again.
            (cluster.slotMoves.groupBytes, cluster.slotMoves.sizePeriod) = (512, .seconds(2))
            cluster.dataGroups = 1
        }
        (self.cluster, self.generator) = (cluster, generator)
    }
}
