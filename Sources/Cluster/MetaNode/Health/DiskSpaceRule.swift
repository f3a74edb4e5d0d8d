import Primitives
import Wire

/// The state of the metadata disk. The raw values are part of the wire protocol.
package enum DiskSpace: UInt8, WireMessage, Hashable {
    /// All commands are accepted.
    case ample = 1
    /// Free space fell below `lowSpaceBytes`. Commands that grow the state are refused, and the
    /// ballast is deleted so that deletes, sessions and Raft can continue.
    case low = 2
    /// The ballast's space is nearly used up too. The node appends nothing to its log until space
    /// is freed, but still serves reads and votes.
    case exhausted = 3
}

/// Derives the disk's state and the ballast's lifecycle from free space measurements. Pure.
///
/// Once a RocksDB write has failed for lack of space, all later ones fail and the process must
/// exit. So commands are refused earlier, at a threshold that exceeds all writes in flight
/// (unflushed rows and the log's preallocation). For hysteresis, they are accepted again only when
/// there is space for the ballast and 125% of the threshold.
package struct DiskSpaceRule: Equatable, Sendable {
    package enum Action: Equatable, Sendable {
        case releaseBallast
        case makeBallast
    }

    package let settings: DiskSpaceSettings
    package private(set) var space: DiskSpace
    package private(set) var holdsBallast: Bool
    /// Whether the file system cannot preallocate, so that the node runs without ballast.
    package private(set) var isBallastImpossible = false
    package private(set) var freeBytes: UInt64 = 0

    /// - Parameter holdsBallast: Whether an earlier process left one. If not, the disk counts as
    ///   low until one is created.
    package init(_ settings: DiskSpaceSettings, holdsBallast: Bool) {
        self.settings = settings
        self.holdsBallast = holdsBallast
        self.space = holdsBallast || settings.ballastBytes == 0 ? .ample : .low
    }

    /// The time until the next measurement: short if the fastest disk could fill the free space
    /// soon, and at most 2 s.
    package var pause: Duration {
        let spareBytes = self.freeBytes - min(self.freeBytes, self.settings.lowSpaceBytes)
        let filling = Duration.milliseconds(Int64(spareBytes / Self.fastestBytesPerMillisecond))
        return max(self.settings.period, min(filling, Self.maxPause))
    }

    private static let fastestBytesPerMillisecond: UInt64 = 4 << 20
    private static let maxPause: Duration = .seconds(2)

    /// The free space at which the disk counts as ample again, including any new ballast.
    package var recoveryBytes: UInt64 {
        // On a low disk, an existing ballast is about to be deleted.
        let isNeeded = !(self.holdsBallast && self.space == .ample) && !self.isBallastImpossible
        let ballast = isNeeded ? self.settings.ballastBytes : 0
        return self.settings.lowSpaceBytes + self.settings.lowSpaceBytes / 4 + ballast
    }

    /// The free space below which the disk is exhausted.
    package var floorBytes: UInt64 { self.settings.lowSpaceBytes / 4 }

    /// Records a measurement. The caller must perform the returned action before the next one.
    package mutating func measured(freeBytes: UInt64) -> Action? {
        self.freeBytes = freeBytes
        if freeBytes < self.settings.lowSpaceBytes {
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

    /// Records that the ballast was created.
    package mutating func ballastMade() {
        self.holdsBallast = true
        self.space = .ample
    }

    /// Records that another writer took the space first.
    package mutating func ballastDidNotFit() { self.holdsBallast = false }

    /// Records that the file system does not support a ballast.
    package mutating func ballastFailed() {
        self.holdsBallast = false
        self.isBallastImpossible = true
        self.space = .ample
    }
}

/// The configuration of the metadata disk's monitoring.
package struct DiskSpaceSettings: Equatable, Sendable {
    /// The size of the ballast, or 0 for none.
    package var ballastBytes: UInt64 = 128 << 20
    /// The free space below which commands that grow the state are refused.
    package var lowSpaceBytes: UInt64 = 256 << 20
    /// How full any of the node's disks may be before a health check warns.
    package var warningPercent: UInt8 = 85
    /// The minimum time between periodic measurements. Writing an eighth of `lowSpaceBytes` also
    /// triggers one.
    package var period: Duration = .milliseconds(250)

    package init() {}

    /// The free space that chunks must leave, so that they cannot stall the metadata.
    package var minReserveBytes: UInt64 {
        self.ballastBytes + self.lowSpaceBytes + self.lowSpaceBytes / 4
    }
}
