import Foundation
import RaftSimulation
import TestSupport
import Testing

/// Seeded simulations of whole groups. Set `SEEDS=5000` to run more seeds, or `FIRST_SEED` to run
/// others.
struct SimulationTests {
    private static let defaultSeeds: UInt64 = Tier.pick(30, long: 300)

    private static func number(_ name: String, otherwise: UInt64) -> UInt64 {
        ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } ?? otherwise
    }

    @Test(arguments: [3, 5])
    func `a group stays safe under random faults, and converges once they end`(
        nodes: Int
    ) throws {
        let first = Self.number("FIRST_SEED", otherwise: 1)
        let count = Self.number("SEEDS", otherwise: Self.defaultSeeds)
        var coverage = SimulatedGroup.Coverage.zero
        for seed in first..<first + count {
            var group = SimulatedGroup(seed: seed, nodes: nodes)
            do {
                for _ in 0..<1000 * nodes { try group.step() }
                try group.heal()
            } catch {
                Issue.record("seed \(seed), \(nodes) nodes: \(error)")
                return
            }
            coverage = coverage + group.coverage
        }
        if count != Self.defaultSeeds { print("\(nodes) nodes, \(count) seeds: \(coverage)") }

        // The run proves nothing about rare paths unless it reaches them.
        #expect(coverage.leaders > Int(count))
        #expect(coverage.commits > Int(count) * 10)
        #expect(coverage.readsAnswered > Int(count))
        #expect(coverage.readsRefused > Int(count))
        #expect(coverage.crashes > Int(count))
        #expect(coverage.replacedSuffixes > Int(count) / 5)
        #expect(coverage.loads > Int(count))
        #expect(coverage.snapshots > 0)
        #expect(coverage.overloads > 0)
        #expect(coverage.transfers > 0)
    }

    @Test(arguments: [1, 3])
    func `a group stays safe under random faults and membership changes`(
        voters: Int
    ) throws {
        let first = Self.number("FIRST_SEED", otherwise: 1)
        let count = Self.number("SEEDS", otherwise: Self.defaultSeeds)
        var coverage = SimulatedGroup.Coverage.zero
        for seed in first..<first + count {
            var group = SimulatedGroup(seed: seed, nodes: voters, spares: 6 - voters)
            do {
                for _ in 0..<4000 { try group.step() }
                try group.heal()
            } catch {
                Issue.record("seed \(seed), \(voters) voters at first: \(error)")
                return
            }
            coverage = coverage + group.coverage
        }
        if count != Self.defaultSeeds {
            print("from \(voters) voters, \(count) seeds: \(coverage)")
        }

        #expect(coverage.changes > Int(count) / 3)
        #expect(coverage.leaders > Int(count))
        #expect(coverage.commits > Int(count) * 10)
        #expect(coverage.readsAnswered > Int(count))
        #expect(coverage.leadersInJoint > 0)
        #expect(coverage.leadersRemoved > 0)
        #expect(coverage.snapshots > 0)
        #expect(coverage.transfers > 0)
    }

    @Test(arguments: [3, 5])
    func `no committed entry is lost if a minority of the logs lose entries`(
        nodes: Int
    ) throws {
        let coverage = try Self.run(nodes: nodes, damage: .minority) {
            (group: inout SimulatedGroup) throws(SimulatedGroup.Violation) in try group.heal()
        }
        let count = Int(Self.number("SEEDS", otherwise: Self.defaultSeeds))
        #expect(coverage.damages > count / 2)
        #expect(coverage.recoveries > count / 2)
        #expect(coverage.commits > count * 10)
    }

    @Test(arguments: [3, 5])
    func `every leader has all committed entries, even if all logs lose entries`(
        nodes: Int
    ) throws {
        let coverage = try Self.run(nodes: nodes, damage: .anywhere) { _ in }
        #expect(coverage.damages > Int(Self.number("SEEDS", otherwise: Self.defaultSeeds)))
        #expect(coverage.recoveries > 0)
    }

    /// Shows that the two tests above would fail without the recovery target.
    @Test func `replicas that are unaware of lost entries elect an incomplete leader`() {
        let firstFailingSeed = (1...200 as ClosedRange<UInt64>).first { seed in
            var group = SimulatedGroup(seed: seed, nodes: 3, damage: .forgotten)
            do throws(SimulatedGroup.Violation) {
                for _ in 0..<3000 { try group.step() }
                return false
            } catch {
                switch error {
                case .leaderLacksCommitted, .electableWithoutCommitted, .committedDiffers:
                    return true
                case .twoLeaders, .committedWithoutMajority, .termWentBack, .sentBeforePersisted,
                    .staleRead, .appliedOutOfOrder, .error, .limitExceeded, .notConverged:
                    return false
                }
            }
        }
        #expect(firstFailingSeed != nil)
    }

    private static func run(
        nodes: Int, damage: SimulatedGroup.Damage,
        then finish: (inout SimulatedGroup) throws(SimulatedGroup.Violation) -> Void
    ) throws -> SimulatedGroup.Coverage {
        let first = Self.number("FIRST_SEED", otherwise: 1)
        let count = Self.number("SEEDS", otherwise: Self.defaultSeeds)
        var coverage = SimulatedGroup.Coverage.zero
        for seed in first..<first + count {
            var group = SimulatedGroup(seed: seed, nodes: nodes, damage: damage)
            do {
                for _ in 0..<1500 * nodes { try group.step() }
                try finish(&group)
            } catch {
                Issue.record("seed \(seed), \(nodes) nodes: \(error)")
                break
            }
            coverage = coverage + group.coverage
        }
        if count != Self.defaultSeeds { print("\(nodes) nodes, \(count) seeds: \(coverage)") }
        return coverage
    }

    @Test func `a run is deterministic for its seed`() throws {
        func run() throws -> SimulatedGroup.Coverage {
            var group = SimulatedGroup(seed: 7, nodes: 3)
            for _ in 0..<2000 { try group.step() }
            return group.coverage
        }
        #expect(try "\(run())" == "\(run())")
    }
}
