import Catalog
import MetaNode
import Primitives
import Testing

@Suite struct DiskSpaceRuleTests {
    /// Threshold 100, floor 25, ballast 50; recovery needs 125 plus the ballast.
    private static let settings: DiskSpaceSettings = {
        var settings = DiskSpaceSettings()
        settings.ballastBytes = 50
        settings.lowSpaceBytes = 100
        return settings
    }()

    @Test func `a disk fills, releases its ballast, and recovers`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: true)
        #expect(rule.measured(freeBytes: 100) == nil)
        #expect(rule.space == .ample)
        #expect(rule.measured(freeBytes: 99) == .releaseBallast)
        #expect(rule.space == .low, "said before the ballast is gone")
        #expect(rule.recoveryBytes == 175)
        rule.ballastReleased()
        // The ballast's own space does not count as recovery.
        #expect(rule.measured(freeBytes: 149) == nil)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 174) == nil)
        #expect(rule.measured(freeBytes: 175) == .makeBallast)
        #expect(rule.space == .low)
        rule.ballastMade()
        #expect(rule.space == .ample)
        #expect(rule.measured(freeBytes: 125) == nil)
        #expect(rule.space == .ample)
    }

    @Test func `a disk is exhausted below the floor and recovers with hysteresis`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: true)
        // It is not exhausted while it has a ballast to release.
        #expect(rule.measured(freeBytes: 3) == .releaseBallast)
        #expect(rule.space == .low)
        rule.ballastReleased()
        #expect(rule.measured(freeBytes: 24) == nil)
        #expect(rule.space == .exhausted)
        #expect(rule.measured(freeBytes: 49) == nil)
        #expect(rule.space == .exhausted)
        #expect(rule.measured(freeBytes: 50) == nil)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 25) == nil)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 1) == nil)
        #expect(rule.measured(freeBytes: 1000) == .makeBallast)
        #expect(rule.space == .low)
    }

    @Test func `a node refuses growth until it has a ballast`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: false)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 174) == nil)
        #expect(rule.measured(freeBytes: 175) == .makeBallast)
        rule.ballastDidNotFit()
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 500) == .makeBallast)
        rule.ballastMade()
        #expect(rule.space == .ample)
    }

    @Test func `if no ballast can be created, only the threshold applies`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: false)
        #expect(rule.measured(freeBytes: 200) == .makeBallast)
        rule.ballastFailed()
        #expect(rule.space == .ample)
        #expect(rule.measured(freeBytes: 99) == nil)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 124) == nil)
        #expect(rule.space == .low)
        #expect(rule.measured(freeBytes: 125) == nil)
        #expect(rule.space == .ample)
    }

    @Test func `a failed release of the ballast is retried`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: true)
        #expect(rule.measured(freeBytes: 10) == .releaseBallast)
        #expect(rule.measured(freeBytes: 10) == .releaseBallast)
        #expect(rule.space == .low)
    }

    @Test func `the raw values are stable`() {
        #expect(DiskSpace.ample.rawValue == 1)
        #expect(DiskSpace.low.rawValue == 2)
        #expect(DiskSpace.exhausted.rawValue == 3)
    }

    /// The rows of released slots must fit on the target, however full its disk is.
    @Test func `the reserve fits the final rows of all slot moves`() {
        let (moves, disk) = (SlotMoveSettings(), DiskSpaceSettings())
        let kept =
            disk.lowSpaceBytes - DiskSpaceRule(disk, holdsBallast: true).floorBytes
            + disk.ballastBytes
        // Once in the log and once in the state.
        let rows = 2 * CatalogLimits.slotMoves * (moves.gapBytes + moves.maxPieceBytes)
        #expect(UInt64(rows) < kept)
    }
}
