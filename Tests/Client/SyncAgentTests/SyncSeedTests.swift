import TestSupport
import Testing
import Workloads

/// Replay a failure with `holdfast-simulate --sync --seed N --trace`.
@Suite(.ci) struct SyncSeedTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...30, ci: 1...4, long: 1...300)

    @Test(arguments: Self.seeds)
    func `devices converge and lose no edit`(seed: UInt64) throws {
        #expect(try SyncSimulation(seed: seed).run().violations == [])
    }

    /// Each dictionary has its own order, so this also finds code that depends on one.
    @Test(.full, arguments: Tier.sample(UInt64(1)...4))
    func `a seed reproduces its run`(seed: UInt64) throws {
        let report = try SyncSimulation(seed: seed).run()
        #expect(report.editCount > 0)
        #expect(try SyncSimulation(seed: seed).run().line == report.line)
    }
}
