import Catalog
import MetaNode
import Primitives
import TestSupport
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
        expectNil(rule.measured(freeBytes: 100))
        expectEqual(rule.space, .ample)
        expectEqual(rule.measured(freeBytes: 99), .releaseBallast)
        expectEqual(rule.space, .low, "said before the ballast is gone")
        expectEqual(rule.recoveryBytes, 175)
        rule.ballastReleased()
        // The ballast's own space does not count as recovery.
        expectNil(rule.measured(freeBytes: 149))
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 174))
        expectEqual(rule.measured(freeBytes: 175), .makeBallast)
        expectEqual(rule.space, .low)
        rule.ballastMade()
        expectEqual(rule.space, .ample)
        expectNil(rule.measured(freeBytes: 125))
        expectEqual(rule.space, .ample)
    }

    @Test func `a disk is exhausted below the floor and recovers with hysteresis`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: true)
        // It is not exhausted while it has a ballast to release.
        expectEqual(rule.measured(freeBytes: 3), .releaseBallast)
        expectEqual(rule.space, .low)
        rule.ballastReleased()
        expectNil(rule.measured(freeBytes: 24))
        expectEqual(rule.space, .exhausted)
        expectNil(rule.measured(freeBytes: 49))
        expectEqual(rule.space, .exhausted)
        expectNil(rule.measured(freeBytes: 50))
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 25))
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 1))
        expectEqual(rule.measured(freeBytes: 1000), .makeBallast)
        expectEqual(rule.space, .low)
    }

    @Test func `a node refuses growth until it has a ballast`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: false)
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 174))
        expectEqual(rule.measured(freeBytes: 175), .makeBallast)
        rule.ballastDidNotFit()
        expectEqual(rule.space, .low)
        expectEqual(rule.measured(freeBytes: 500), .makeBallast)
        rule.ballastMade()
        expectEqual(rule.space, .ample)
    }

    @Test func `if no ballast can be created, only the threshold applies`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: false)
        expectEqual(rule.measured(freeBytes: 200), .makeBallast)
        rule.ballastFailed()
        expectEqual(rule.space, .ample)
        expectNil(rule.measured(freeBytes: 99))
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 124))
        expectEqual(rule.space, .low)
        expectNil(rule.measured(freeBytes: 125))
        expectEqual(rule.space, .ample)
    }

    @Test func `a failed release of the ballast is retried`() {
        var rule = DiskSpaceRule(Self.settings, holdsBallast: true)
        expectEqual(rule.measured(freeBytes: 10), .releaseBallast)
        expectEqual(rule.measured(freeBytes: 10), .releaseBallast)
        expectEqual(rule.space, .low)
    }

    @Test func `the raw values are stable`() {
        expectEqual(DiskSpace.ample.rawValue, 1)
        expectEqual(DiskSpace.low.rawValue, 2)
        expectEqual(DiskSpace.exhausted.rawValue, 3)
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
