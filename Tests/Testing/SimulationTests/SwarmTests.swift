import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests that seeds cover all features, and that the chosen features take effect.
struct SwarmTests {
    private static func plans(_ seeds: ClosedRange<UInt64>) -> [SimulationPlan] {
        seeds.map { SimulationPlan(SimulationSettings(), seed: $0) }
    }

    @Test func `two hundred seeds both include and omit every feature`() {
        let plans = Self.plans(1...200)
        // Failed syncs are permanent, and are planned separately.
        for kind in FaultKind.allCases where kind != .failedSync && kind.diskError == nil {
            #expect(plans.contains { $0.rates[kind] != nil }, "\(kind)")
            #expect(plans.contains { $0.rates[kind] == nil }, "\(kind)")
        }
        for (moves, changes) in [(false, false), (false, true), (true, false), (true, true)] {
            #expect(
                plans.contains { $0.movesSlots == moves && $0.changesVoters == changes },
                "slots move: \(moves), voters change: \(changes)")
        }
        #expect(
            plans.contains { $0.failingDisk != nil } && plans.contains { $0.failingDisk == nil })
        #expect(
            plans.contains { $0.rottingDisk != nil } && plans.contains { $0.rottingDisk == nil })
        #expect(plans.contains { $0.lostDisk != nil } && plans.contains { $0.lostDisk == nil })
        #expect(plans.contains { $0.powerCut != nil } && plans.contains { $0.powerCut == nil })
        #expect(Set(plans.map(\.cluster.nodeCount)).isSuperset(of: [1, 3, 5, 7]))
        expectEqual(Set(plans.map(\.cluster.chunkDisks.count)), [0, 1, 2, 3])
        expectEqual(
            Set(plans.flatMap { $0.chunkDiskFaults.map(\.fault) }), Set(DiskIncident.allCases))
        #expect(plans.contains { $0.changesCoding && $0.movesSlots && $0.changesVoters })
        expectEqual(Set(plans.map(\.cacheCount)), [0, 1, 2])
        expectEqual(
            Set(plans.flatMap { $0.permanentFailures.map(\.fault) }), Set(PermanentFailure.allCases)
        )
    }

    @Test(arguments: DiskError.allCases)
    func `seeds plan every disk error, and corrupt only one disk of five or more`(kind: DiskError) {
        var count = 0
        for plan in Self.plans(1...200) {
            for event in plan.faults.events {
                guard case .diskErrors(let machine, kind, _) = event.fault else { continue }
                count += 1
                guard kind.isCorruption else { continue }
                #expect(machine == plan.corruptingDisk && plan.cluster.nodeCount >= 5)
            }
        }
        #expect(count > 0)
    }

    @Test func `a single node keeps its vote`() {
        var settings = SimulationSettings()
        settings.nodeCount = 1
        for seed in 1...20 as ClosedRange<UInt64> {
            let plan = SimulationPlan(settings, seed: seed)
            #expect(!plan.changesVoters && plan.cluster.nodeCount == 1)
        }
    }

    struct Kind: Sendable {
        let movesSlots: Bool
        let changesVoters: Bool
    }

    /// Each kind runs the first matching seed from 100 on, as `holdfast-simulate --seed` would.
    private static let kinds = Tier.pick(
        [Kind(movesSlots: true, changesVoters: true)],
        long: [
            Kind(movesSlots: true, changesVoters: false),
            Kind(movesSlots: false, changesVoters: true),
            Kind(movesSlots: true, changesVoters: true),
        ])

    @Test(.full, arguments: Self.kinds)
    func `slots and voters move under faults, and every check passes`(kind: Kind) throws {
        let settings = SimulationSettings()
        let seed = try #require(
            (100...200 as ClosedRange<UInt64>).first { seed in
                let plan = SimulationPlan(settings, seed: seed)
                return plan.movesSlots == kind.movesSlots
                    && plan.changesVoters == kind.changesVoters
            })
        let report = try SimulationRun(seed: seed, settings).run()
        expectEqual(report.violations, [], "seed \(seed)")
        #expect(report.groupTableVersion > 1, "seed \(seed)")
    }
}
