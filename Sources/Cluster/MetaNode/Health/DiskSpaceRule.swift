import Primitives

/// How much room the disk of the metadata has. Raw values never change, because nodes send them to
/// each other.
package enum DiskSpace: UInt8, Hashable, Sendable {
    /// All commands are taken.
    case ample = 1
    /// Less is free than the mark. Commands that make the state grow are refused, and the ballast
    /// is deleted so that deletes, sessions and Raft itself can continue.
    case low = 2
    /// The space of the ballast is nearly used up as well, so no entry is added to the log. The
    /// node still answers and votes. It takes entries again once there is room.
    case exhausted = 3
}

/// Decides when a meta node deletes its ballast, when it makes it again, and which commands it
/// takes. It is a pure decision, fed with measurements.
///
/// Once a write of RocksDB has found no room, all later ones fail, and the process must end. So
/// commands are refused earlier: at the *mark*, which is more than all writes that can be under way
/// at that moment (unflushed rows of all groups, the log's preallocation). They are taken again
/// only when the ballast can be made and a quarter of the mark is free besides, so that the state
/// does not change back and forth.
package struct DiskSpaceRule: Equatable, Sendable {
    package enum Action: Equatable, Sendable {
        case releaseBallast
        case makeBallast
    }

    package let settings: DiskSpaceSettings
    package private(set) var space: DiskSpace
    package private(set) var holdsBallast: Bool
    /// The file system cannot reserve space, so there is no ballast to delete.
    package private(set) var isBallastImpossible = false
    package private(set) var freeBytes: UInt64 = 0

    /// - Parameter holdsBallast: whether an earlier process has left one. Otherwise the node needs
    ///   room for one first.
    package init(_ settings: DiskSpaceSettings, holdsBallast: Bool) {
        self.settings = settings
        self.holdsBallast = holdsBallast
        self.space = holdsBallast || settings.ballastBytes == 0 ? .ample : .low
    }

    /// When to measure again: soon while even the fastest disk could fill up meanwhile, and seldom
    /// while there is much room.
    package var pause: Duration {
        let spareBytes = self.freeBytes - min(self.freeBytes, self.settings.markBytes)
        let filling = Duration.milliseconds(Int64(spareBytes / Self.fastestBytesPerMillisecond))
        return max(self.settings.period, min(filling, Self.longestPause))
    }

    private static let fastestBytesPerMillisecond: UInt64 = 4 << 20
    private static let longestPause: Duration = .seconds(2)

    /// How much must be free before the disk counts as ample again: more than the mark, and the
    /// ballast if it has to be made.
    package var recoveryBytes: UInt64 {
        // On a low disk a ballast that still exists is about to be deleted.
        let isNeeded = !(self.holdsBallast && self.space == .ample) && !self.isBallastImpossible
        let ballast = isNeeded ? self.settings.ballastBytes : 0
        return self.settings.markBytes + self.settings.markBytes / 4 + ballast
    }

    /// With less free space no entry is added to the log.
    package var floorBytes: UInt64 { self.settings.markBytes / 4 }

    /// Takes a measurement. The caller carries out the action before the next one.
    package mutating func measured(freeBytes: UInt64) -> Action? {
        self.freeBytes = freeBytes
        if freeBytes < self.settings.markBytes {
            // An exhausted disk recovers at twice the floor.
            let floor = self.space == .exhausted ? 2 * self.floorBytes : self.floorBytes
            self.space = freeBytes < floor && !self.holdsBallast ? .exhausted : .low
            return self.holdsBallast ? .releaseBallast : nil
        }
        if self.space == .exhausted { self.space = .low }
        guard self.space == .low, freeBytes >= self.recoveryBytes else { return nil }
        if self.holdsBallast || self.isBallastImpossible || self.settings.ballastBytes == 0 {
            self.space = .ample
            return nil
        }
        return .makeBallast
    }

    package mutating func ballastReleased() { self.holdsBallast = false }

    /// The ballast exists, so the measured free space does not include it.
    package mutating func ballastMade() {
        self.holdsBallast = true
        self.space = .ample
    }

    /// The ballast did not fit: another writer took the space first.
    package mutating func ballastDidNotFit() { self.holdsBallast = false }

    /// The file system cannot make a ballast. The node continues without one.
    package mutating func ballastFailed() {
        self.holdsBallast = false
        self.isBallastImpossible = true
        self.space = .ample
    }
}

/// How the disk of the metadata is watched.
package struct DiskSpaceSettings: Equatable, Sendable {
    /// The size of the ballast. 0: none.
    package var ballastBytes: UInt64 = 128 << 20
    /// With less free space, commands that make the state grow are refused.
    package var markBytes: UInt64 = 256 << 20
    /// How often the free space is measured. It is also measured whenever an eighth of the mark was
    /// written.
    package var period: Duration = .milliseconds(250)

    package static let ballastRange: ClosedRange<UInt64> = 0...64 << 30
    package static let markRange: ClosedRange<UInt64> = 64 << 10...64 << 30

    package init() {}

    /// How much space chunks must leave free. Otherwise a disk full of chunks would stop the
    /// metadata as well.
    package var minReserveBytes: UInt64 {
        self.ballastBytes + self.markBytes + self.markBytes / 4
    }
}
