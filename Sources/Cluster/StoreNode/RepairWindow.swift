import Primitives

/// Limits the bytes that repair has in flight, and their rate. Pure.
///
/// The window grows while copies are quick, and shrinks when they queue. So it fills fast disks,
/// but causes no timeouts on a slow network, and yields to clients.
package struct RepairWindow {
    private static let minBytes = 8 << 20
    private static let bytesPerDisk = 32 << 20
    private static let maxBytes = 256 << 20
    private static let targetLatency = Duration.milliseconds(750)

    private var bucket: TokenBucket
    private var size = Self.minBytes
    private var inFlight = 0
    private var disks = 1
    private var bytesPerSecond = 1

    package init(notBefore: Instant) {
        self.bucket = TokenBucket(capacity: Self.targetLatency, emptyAt: notBefore)
    }

    /// The time until which the finished copies have used up the rate.
    package var notBefore: Instant { self.bucket.repaidAt }

    package mutating func limit(disks: Int, bytesPerSecondEach rate: Int) {
        if disks > self.disks { self.size = min(disks * 2 * Self.minBytes, Self.maxBytes) }
        self.disks = max(1, disks)
        self.bytesPerSecond = self.disks * rate
    }

    /// Adds a batch if it fits. One always does.
    package mutating func admit(cost: Int) -> Bool {
        guard self.inFlight == 0 || self.inFlight + cost <= min(self.size, self.bytesPerSecond)
        else { return false }
        self.inFlight += cost
        return true
    }

    /// - Parameter bytes: What the batch has read or fetched, even in vain.
    package mutating func finished(cost: Int, bytes: Int, after latency: Duration, at now: Instant)
    {
        self.inFlight -= cost
        let size = self.size + (latency > Self.targetLatency ? -cost / 2 : bytes > 0 ? cost : 0)
        self.size = max(Self.minBytes, min(size, self.disks * Self.bytesPerDisk, Self.maxBytes))
        self.bucket.take(bytes, perSecond: self.bytesPerSecond, at: now)
    }
}
