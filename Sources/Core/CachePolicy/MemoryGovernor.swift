import Primitives

/// Sizes a cache so that its process stays within a memory limit, like Ceph's `osd_memory_target`.
///
/// The cache gets what the rest of the process leaves free. Measuring that, instead of adding up
/// budgets, also accounts for libraries, connections and fragmentation.
public struct MemoryGovernor: Sendable {
    @Memberwise public struct Decision: Equatable, Sendable {
        /// The cache's new capacity, or `nil` to keep it.
        public var capacityBytes: Int?
        /// Whether the allocator should then return its free memory to the system.
        public var releasesFreeMemory: Bool
    }

    /// The time until the next measurement, which is shorter near the limit.
    public var period: Duration { .milliseconds(self.isShort ? 50 : 250) }

    /// The number of measurements between two releases, unless the cache shrinks. A release blocks
    /// the allocator for some milliseconds.
    private static let releaseInterval = 40
    /// Uploads of this size postpone the release by another interval.
    private static let busyBytes: UInt64 = 8 << 20

    /// The cache grows until the process has this size. The rest of the limit absorbs the buffers
    /// that fill between two measurements.
    private let targetBytes: Int
    /// The cache shrinks once the process exceeds this size.
    private let highBytes: Int
    private let minCapacityBytes: Int
    /// With no more than this beside the cache, there is too little to release.
    private let idleBytes: Int
    private var isShort = false
    private var samplesSinceRelease = 0
    private var samplesSinceBusy = 0
    private var uploadedBytesWhenBusy: UInt64 = 0

    public init(limitBytes: Int) {
        self.targetBytes = limitBytes / 16 * 13
        self.highBytes = limitBytes / 16 * 14
        self.minCapacityBytes = limitBytes / 32
        self.idleBytes = limitBytes / 8
    }

    /// - Parameters:
    ///   - residentBytes: The memory of the whole process.
    ///   - cachedBytes: The part of it that the cache uses.
    ///   - uploadedBytes: How much content the process has received since it started.
    public mutating func measured(
        residentBytes: Int, cachedBytes: Int, uploadedBytes: UInt64 = 0
    ) -> Decision {
        let capacity = max(self.minCapacityBytes, cachedBytes + self.targetBytes - residentBytes)
        self.samplesSinceRelease += 1
        self.samplesSinceBusy += 1
        if uploadedBytes >= self.uploadedBytesWhenBusy + Self.busyBytes {
            (self.samplesSinceBusy, self.uploadedBytesWhenBusy) = (0, uploadedBytes)
        }
        // Uploads reuse the free memory as buffers, and would fault it in again page by page.
        let isIdle = self.samplesSinceBusy >= Self.releaseInterval
        // Memory that a burst has freed stays resident, and would keep the cache from growing back.
        self.isShort = residentBytes > self.highBytes
        let isDue =
            self.samplesSinceRelease >= Self.releaseInterval
            && (residentBytes > self.targetBytes
                || isIdle && residentBytes - cachedBytes > self.idleBytes)
        let releases = self.isShort && capacity < cachedBytes || isDue
        if releases { self.samplesSinceRelease = 0 }
        let resizes = self.isShort || residentBytes <= self.targetBytes
        return Decision(capacityBytes: resizes ? capacity : nil, releasesFreeMemory: releases)
    }
}
