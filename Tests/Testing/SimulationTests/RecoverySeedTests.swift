import TestSupport
import Testing
import Workloads

/// Replay a failure with `holdfast-simulate --fault NAME --seed N --trace`.
@Suite(.ci) struct RecoverySeedTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...4, ci: 1...1, long: 1...40)

    @Test(arguments: RecoveryRun.Fault.allCases, Self.seeds)
    func `snapshots, clones and wrong clocks do no harm`(
        fault: RecoveryRun.Fault, seed: UInt64
    ) throws {
        #expect(try RecoveryRun(fault, seed: seed).run().violations == [])
    }

    @Test(.full) func `a seed reproduces its run`() throws {
        let line = try RecoveryRun(.restoreAll, seed: 1).run().line
        #expect(try RecoveryRun(.restoreAll, seed: 1).run().line == line)
    }
}
